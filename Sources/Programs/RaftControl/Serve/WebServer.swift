internal import RaftControlKit
internal import RaftHTTP
internal import RaftHTTPSockets
internal import RaftPOSIX
internal import Raft
internal import RaftClient

/// The event loop of `raftctl serve`, which queries the peers and answers the HTTP clients on a
/// single thread.
///
/// The server has one `ClusterWebsite` for each cluster. With `--all`, a `StartPage` handles the
/// paths that cover all clusters. In each iteration, the server:
///
/// 1. lets the sites start the queries that the waiting requests need,
/// 2. waits for a reply from a peer, activity on a connection, or the next deadline,
/// 3. accepts connections and reads requests,
/// 4. lets the sites and the start page answer the requests whose results are ready, and
/// 5. sends the responses and events.
struct WebServer: ~Copyable {
    private let listener: TCPListener
    private var sockets: HTTPSockets
    private var server = HTTPServer()
    private let hosts: AllowedHostNames
    private let sites: [ClusterWebsite]
    /// The handler of the paths that cover all clusters.
    ///
    /// It is `nil` if the server has only one cluster, whose site then handles all paths.
    private var startPage: StartPage?

    /// Creates a server for a single cluster, which accepts the given host names and waits up to
    /// `timeout` for the peers.
    init(
        _ client: ClusterClient, _ listener: consuming TCPListener, hosts: AllowedHostNames,
        timeout: Duration, context: CommandContext? = nil
    ) throws(SystemError) {
        let site = ClusterWebsite(client, named: nil, hosts: hosts, timeout: timeout)
        site.context = context
        try self.init([site], startPage: nil, listener, hosts: hosts)
    }

    /// Creates a server for the given clusters, which must be in the same order as on the start
    /// page.
    init(
        _ sites: [ClusterWebsite], startPage: StartPage?, _ listener: consuming TCPListener,
        hosts: AllowedHostNames
    ) throws(SystemError) {
        let sockets = try HTTPSockets(
            listener: listener.descriptor, bytesPerRead: 4_096, acceptsPerIteration: 64)
        self.sites = sites
        self.startPage = startPage
        self.hosts = hosts
        self.listener = listener
        self.sockets = sockets
    }

    /// Serves HTTP clients until `isOver` returns `true`.
    ///
    /// The descriptor wakes the loop. It must become readable whenever the result of `isOver` may
    /// have changed.
    mutating func run(wakingOn descriptor: CInt, until isOver: () -> Bool) throws(SystemError) {
        var hasUnseenRequests = false
        while true {
            try queryPeers(waiting: !hasUnseenRequests, wakingOn: descriptor)
            if isOver() { return }
            server.date = WallClock.httpDate
            _ = try sockets.acceptAndReceive(into: &server, at: .now) { () throws(SystemError) in
                try listener.accept()
            }
            let now = Instant.now
            answerWaitingRequests(at: now)
            server.advance(to: now)
            let seen = Set(server.waitingConnections)
            for number in server.connectionNumbers {
                try sockets.sendOutput(to: number, from: &server, at: now)
            }
            // A second request in the same packet becomes visible only after the first one is
            // answered. The next iteration must then handle it without waiting.
            hasUnseenRequests = server.waitingConnections.contains { !seen.contains($0) }
        }
    }

    /// Sends the necessary queries to the peers, and waits for a peer, an HTTP client, the
    /// descriptor or a deadline.
    ///
    /// If `waiting` is false, it only collects the replies that have already arrived.
    private mutating func queryPeers(waiting: Bool, wakingOn descriptor: CInt) throws(SystemError) {
        let now = Instant.now
        let paths = startPageRequests.map(\.request.path)
        for (index, site) in sites.enumerated() {
            let others = startPage?.neededQueries(forClusterAt: index, paths: paths) ?? []
            site.startQueries(for: &server, and: others, at: now)
        }
        let limits =
            [server.deadline, sockets.deadline, waiting ? nil : now] + sites.map(\.deadline)
        // The first site waits on the descriptors of all sites. The other sites then only read what
        // has arrived.
        let others = sites.dropFirst()
        try sites[0].sendQueriesAndAwaitReply(
            until: limits.compactMap(\.self).min(),
            or: [sockets.descriptor, descriptor] + others.flatMap(\.client.descriptors))
        for site in others { try site.sendQueriesAndAwaitReply(until: now) }
    }

    private mutating func answerWaitingRequests(at now: Instant) {
        for (index, site) in sites.enumerated() {
            let results = site.answerHTTPRequests(&server, at: now)
            startPage?.storeQueryResults(results, forClusterAt: index)
        }
        for (number, request) in startPageRequests {
            guard let response = startPage?.response(for: request.path, at: now) else { continue }
            server.respond(response, to: number, at: now)
        }
        let paths = startPageRequests.map(\.request.path)
        startPage?.discardResults(exceptFor: paths)
    }

    /// The waiting HTTP requests that are not about one particular cluster.
    ///
    /// The start page answers them.
    private var startPageRequests: [(number: Int, request: Request)] {
        let hosts = hosts
        let sites = sites
        return server.waitingRequests.filter { _, request in
            hosts.allows(request.host)
                && sites.allSatisfy { $0.handler.relativePath(of: request) == nil }
        }
    }
}

internal import RaftHTTP
internal import RaftHTTPSockets
internal import RaftPOSIX
internal import Raft
internal import RaftClient

/// The loop of `raftctl serve`, which queries the peers and serves the clients.
struct WebServer: ~Copyable {
    private let listener: TCPListener
    private var sockets: HTTPSockets
    private var server = HTTPServer()
    private let hosts: HostNames
    private let sites: [ClusterSite]
    /// `nil` if there is only one cluster, whose site has all paths.
    private var startPage: StartPage?

    /// Makes a server for one cluster that answers under these names, and waits this long for the
    /// peers.
    init(
        _ client: ClusterClient, _ listener: consuming TCPListener, hosts: HostNames,
        timeout: Duration, context: CommandContext? = nil
    ) throws(SystemError) {
        let site = ClusterSite(client, named: nil, hosts: hosts, timeout: timeout)
        site.context = context
        try self.init([site], startPage: nil, listener, hosts: hosts)
    }

    /// Makes a server for these clusters, in the order of the start page.
    init(
        _ sites: [ClusterSite], startPage: StartPage?, _ listener: consuming TCPListener,
        hosts: HostNames
    ) throws(SystemError) {
        let sockets = try HTTPSockets(
            listener: listener.descriptor, readBytes: 4_096, acceptances: 64)
        self.sites = sites
        self.startPage = startPage
        self.hosts = hosts
        self.listener = listener
        self.sockets = sockets
    }

    /// Serves until `isOver` returns `true`; the descriptor becomes readable when it may be time to stop.
    mutating func run(wakingOn descriptor: CInt, until isOver: () -> Bool) throws(SystemError) {
        var hasUnseenRequests = false
        while true {
            try ask(waiting: !hasUnseenRequests, wakingOn: descriptor)
            if isOver() { return }
            server.date = WallClock.httpDate
            _ = try sockets.receive(into: &server, at: .now) { () throws(SystemError) in
                try listener.accept()
            }
            let now = Instant.now
            answer(at: now)
            server.advance(to: now)
            let seen = Set(server.waitingNumbers)
            for number in server.numbers { try sockets.send(to: number, from: &server, at: now) }
            // A second request in the same packet becomes visible only after the first one is
            // answered.
            hasUnseenRequests = server.waitingNumbers.contains { !seen.contains($0) }
        }
    }

    /// Sends the queries that are needed, and waits for peers, clients and the descriptor, unless
    /// there is something to do at once.
    private mutating func ask(waiting: Bool, wakingOn descriptor: CInt) throws(SystemError) {
        let now = Instant.now
        let paths = commonRequests.map(\.request.path)
        for (index, site) in sites.enumerated() {
            let others = startPage?.needs(of: index, for: paths) ?? []
            site.beginQuestions(for: &server, and: others, at: now)
        }
        let limits =
            [server.deadline, sockets.deadline, waiting ? nil : now] + sites.map(\.deadline)
        // The first site waits for all of them; the others only take what has come.
        let others = sites.dropFirst()
        try sites[0].advance(
            until: limits.compactMap(\.self).min(),
            or: [sockets.descriptor, descriptor] + others.flatMap(\.client.descriptors))
        for site in others { try site.advance(until: now) }
    }

    private mutating func answer(at now: Instant) {
        for (index, site) in sites.enumerated() {
            let findings = site.answer(&server, at: now)
            startPage?.take(findings, of: index)
        }
        for (number, request) in commonRequests {
            guard let response = startPage?.response(for: request.path, at: now) else { continue }
            server.respond(response, to: number, at: now)
        }
        let paths = commonRequests.map(\.request.path)
        startPage?.forget(keepingFor: paths)
    }

    /// The requests that are about no single cluster.
    private var commonRequests: [(number: Int, request: Request)] {
        let hosts = hosts
        let sites = sites
        return server.waiting.filter { _, request in
            hosts.contains(request.host)
                && sites.allSatisfy { $0.service.ownPath(of: request) == nil }
        }
    }
}

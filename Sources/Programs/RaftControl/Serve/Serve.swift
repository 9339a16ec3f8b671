package import RaftCommandLine
package import RaftControlKit
internal import RaftJSON
internal import RaftPOSIX
internal import RaftClient
internal import RaftConfiguration

extension Flag {
    fileprivate static let listen = Flag(
        "--listen", .required("HOST:PORT"), "where to listen (default 127.0.0.1:7080)")
    fileprivate static let here = Flag(
        "--here", .optional("ID"),
        "the peer that /leader, /health and /ready report on (default: this machine's)")
    package static let host = Flag(
        "--host", .required("NAME"),
        "another host name that clients may use; may be repeated")
}

extension Command {
    package static let serve = Command(
        syntax: CommandSyntax(
            "serve", "serve a live page, health checks and metrics over HTTP",
            explanation: """
                Runs a read-only web server for people, load balancers and Prometheus, until it gets
                SIGTERM or SIGINT. It answers GET, HEAD and OPTIONS on these paths:

                  /         a page that shows the cluster live
                  /leader   200 if this machine's peer leads and holds the lease, else 503
                  /health   200 if this machine's peer answers and hears a leader, else 503
                  /ready    200 if that peer also votes, is up to date and is warm, else 503
                  /metrics  the metrics of all peers, for Prometheus
                  /state    what raftctl state --json prints
                  /events   the same whenever it changes, as Server-Sent Events

                This machine's peer is the one that has an address of this machine, unless you give
                an ID with --here. All clients share the same queries to the peers. A silent peer
                delays only the first answer, because the server then keeps asking it, until two
                minutes after the last client. Otherwise it sends no queries without clients.

                With --all, / lists the services, and /metrics and /state cover all of them. Each
                cluster has /leader/NAME, /health/NAME and /ready/NAME, and you find all the paths
                of the table under /cluster/NAME/.

                Clients may reach the server by an IP address, or by one of these names: localhost,
                the host of --listen, this machine's own name, the names in cluster.json, and those
                given with --host. Any other name gets status 421, which keeps other web sites from
                reading the data through a visitor's browser.

                Under systemd, you can use Type=notify. If a .socket unit starts the server, it uses
                that socket and ignores --listen.
                """,
            flags: [.listen, .here, .host, .all],
            examples: [
                "raftctl serve", "raftctl serve --listen '[::]:7080' --here 2",
                "raftctl serve --host raft.example.com",
            ])
    ) { try serveOneCluster($0) }

    /// Runs `raftctl serve`, which first prints the text `beforeURL` and the server's URL.
    static func serveOneCluster(_ context: CommandContext, beforeURL: String = "serving ") throws
        -> ExitStatus
    {
        let client = try context.makeClient()
        let hosts = try allowedHostNames(context, [client.configuration])
        try findLocalPeer(client, context)
        let listener = try openListener(context)
        let address = listener.localAddress
        var server = try WebServer(
            client, listener, hosts: hosts, timeout: context.timeout,
            context: context)
        return try serveUntilSignalled(&server, at: address, context, beforeURL: beforeURL)
    }

    /// Runs `raftctl serve --all`, which serves every cluster on this machine.
    ///
    /// A cluster that the server cannot connect to is listed as a problem on the start page.
    static func serveAllClusters(_ directory: ClusterDirectory, _ context: CommandContext) throws
        -> ExitStatus
    {
        let hosts = try allowedHostNames(context, directory.clusters.map(\.configuration))
        var sites: [ClusterWebsite] = []
        var served: [ClusterDirectory.LoadedCluster] = []
        var problems: [String] = []
        for cluster in directory.clusters {
            var clusterContext = context
            clusterContext.configurationPath = cluster.path
            do {
                let client = try clusterContext.makeClient()
                try findLocalPeer(client, clusterContext)
                let site = ClusterWebsite(
                    client, named: cluster.name, hosts: hosts, timeout: clusterContext.timeout)
                site.context = clusterContext
                sites.append(site)
                served.append(cluster)
            } catch {
                problems.append("\(cluster.name): \("\(error)".printable)")
            }
        }
        _ = directory.exitStatus(printingErrors: problems)
        guard !sites.isEmpty else { return .badConfiguration }
        let listener = try openListener(context)
        let address = listener.localAddress
        let page = StartPage(served, problems: directory.problems + problems)
        var server = try WebServer(sites, startPage: page, listener, hosts: hosts)
        return try serveUntilSignalled(&server, at: address, context, beforeURL: "serving ")
    }

    /// Determines which peer runs on this machine, and stores the answer in `client`.
    ///
    /// `--here` can name the peer. Otherwise it is recognized by this machine's addresses.
    private static func findLocalPeer(_ client: ClusterClient, _ context: CommandContext) throws {
        if let id = try context.peerID(from: .here, client) {
            client.designateLocalPeer(id)
        } else {
            try client.resolveNames(until: context.deadline)
            try context.searchForLocalPeersIfNeeded(client)
        }
    }

    /// Prints the server's URL, tells systemd that the server is ready, and serves until SIGTERM or
    /// SIGINT arrives.
    private static func serveUntilSignalled(
        _ server: inout WebServer, at address: SocketAddress, _ context: CommandContext,
        beforeURL: String
    ) throws -> ExitStatus {
        let signals = try SignalPipe([.terminate, .interrupt], untilExit: true)
        let url = "http://\(address)/"
        try context.write(
            json: JSONWriter.objectLine { $0.write(url, "url") }, lines: [beforeURL + url])
        ServiceManager.notify("READY=1")
        try server.run(wakingOn: signals.descriptor) { signals.next() != nil }
        ServiceManager.notify("STOPPING=1")
        return .done
    }

    /// Returns the socket on which the server accepts HTTP connections.
    ///
    /// With socket activation, this is the socket from systemd. Otherwise a new socket is bound to
    /// the `--listen` address. If that host name has several addresses, the first is used.
    private static func openListener(_ context: CommandContext) throws -> TCPListener {
        if let inherited = try TCPListener.inherited() { return inherited }
        let address = try listenAddress(context)
        return try TCPListener(boundTo: try resolve(host: address.host, port: address.port)[0])
    }

    private static func listenAddress(_ context: CommandContext) throws(UsageError) -> PeerAddress {
        let text = context.arguments.value(.listen) ?? "127.0.0.1:7080"
        do {
            return try PeerAddress(listeningOn: text)
        } catch {
            throw context.arguments.invalidValueError(
                for: .listen, expected: error.expected, found: text)
        }
    }

    /// Returns the host names that the server accepts in requests.
    ///
    /// They are `localhost`, this machine's name, the hosts of the peers, and the names in `--host`
    /// and `--listen`.
    private static func allowedHostNames(
        _ context: CommandContext, _ configurations: [ClusterConfiguration]
    ) throws(UsageError) -> AllowedHostNames {
        let given = context.arguments.values(.host)
        for name in given where (try? PeerAddress(listeningOn: "\(name):0")) == nil {
            throw context.arguments.invalidValueError(
                for: .host, expected: "one name without a port (give it once for each name)",
                found: name)
        }
        let listen = try listenAddress(context).host
        let peers = configurations.flatMap(\.peers).map(\.address.host)
        return AllowedHostNames(
            given + peers + [listen, "localhost"] + [ThisProcess.hostName].compactMap(\.self))
    }

}

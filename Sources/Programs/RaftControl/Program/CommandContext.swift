internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict

/// The arguments of a command, and the console for its results.
struct CommandContext {
    let arguments: ParsedArguments
    var console: Console

    var configurationPath: String

    /// How long to wait for the peers.
    private(set) var timeout: Duration

    /// When to stop waiting for the peers.
    private(set) var deadline: Instant

    init(_ arguments: ParsedArguments, _ console: Console) throws(UsageError) {
        self.arguments = arguments
        self.console = console
        configurationPath = try arguments.configurationPath()
        timeout =
            try arguments.duration(
                .timeout, in: .milliseconds(1) ... .seconds(86_400), unit: .milliseconds)
            ?? .milliseconds(500)
        deadline = .now + timeout
    }

    /// The same context with another default for `--timeout`.
    func waitingByDefault(_ span: Duration) -> CommandContext {
        var context = self
        if !arguments.has(.timeout) {
            context.timeout = span
            context.deadline = .now + span
        }
        return context
    }

    /// The same context for a command that may have to wait for this many election timeouts.
    ///
    /// The default for `--timeout` suits the default timing, and grows with a longer one.
    func allowing(electionTimeouts count: Int, of timing: Timing) -> CommandContext {
        let excess = timing.electionTimeout.upperBound - Timing().electionTimeout.upperBound
        return waitingByDefault(timeout + max(.zero, excess) * count)
    }

    /// The same context with the whole timeout ahead of it.
    var restarted: CommandContext {
        var context = self
        context.deadline = .now + timeout
        return context
    }

    /// Whether to print JSON for programs instead of text for people.
    var isJSON: Bool { arguments.has(.json) }

    var elapsed: Duration { Instant.now - (deadline - timeout) }

    /// Reads the file; if none was named and the machine has several, the error lists them.
    func configuration() throws -> ClusterConfiguration {
        let isGuess =
            configurationPath == ClusterConfiguration.localPath
            && ClusterConfiguration.usualPath(given: arguments.value(.configuration)) == nil
        return try .load(
            isGuess ? ClusterConfiguration.fallbackPath(takesOnlyCluster: true) : configurationPath)
    }

    func connect() throws -> ClusterClient {
        let configuration = try configuration()
        return try ClusterClient(configuration, keys: keys(of: configuration))
    }

    /// The keys from the file that the flag names, otherwise from the configuration's key file.
    ///
    /// If the configuration's key file cannot be read, `raftctl` continues without keys. That is
    /// enough to read the state.
    func keys(of configuration: ClusterConfiguration) throws -> KeyRing? {
        if let path = arguments.value(.keyFile) { return try KeyFile.load(path) }
        return try configuration.keyFile.flatMap { try KeyFile.loadIfReadable($0) }
    }

    /// The peer that a flag names; an unknown one is an error.
    func id(_ flag: Flag, _ client: ClusterClient) throws -> NodeID? {
        guard let word = arguments.value(flag), !word.isEmpty else { return nil }
        return try id(word, client)
    }

    /// The peer with this id, or the only one on this host; an unknown one is an error.
    func id(_ word: String, _ client: ClusterClient) throws -> NodeID {
        var named: [NodeID] {
            client.configuration.peers.filter { peer in
                UInt64(word).map { $0 == peer.id.number }
                    ?? (peer.address.host.lowercased() == word.lowercased())
            }.map(\.id)
        }
        if named.isEmpty { try client.followSignposts() }
        // Asking the peers adds the members that the file omits.
        if named.isEmpty { _ = try? client.view(until: min(deadline, .now + .milliseconds(500))) }
        guard named.count < 2 else {
            throw arguments.mistake("\(named.asPeers) are on \(word.printable): name one by its id")
        }
        guard let id = named.first else {
            let ids = client.configuration.peers.map(\.id)
            let known =
                UInt64(word) == nil ? Machines(client.configuration).list(ids, "and") : ids.asPeers
            throw arguments.mistake(
                "there is no peer \(word.printable) in \(configurationPath.printable), only \(known)"
            )
        }
        return id
    }

    /// This machine's peers: the one that is named, or all those that have an address of this
    /// machine.
    ///
    /// If there is none, the error suggests naming one with `spelling`.
    func peersHere(
        _ client: ClusterClient, named id: NodeID?, by spelling: String
    ) throws -> [NodeID] {
        if let id {
            client.expectHere(id)
            return [id]
        }
        // If the name server is silent, keep half of the time to ask a peer that needs no name
        // server.
        try client.resolveNames(until: deadline - timeout / 2)
        try searchHere(client)
        if try client.peersHere().isEmpty { try client.resolveNames(until: deadline) }
        let ids = try client.peersHere().map { client.configuration.peers[$0].id }
        guard !ids.isEmpty else {
            throw CommandError(
                "no peer in \(configurationPath.printable) has an address of this machine; name the "
                    + "peer with \(spelling)")
        }
        return ids
    }

    /// Looks for this machine's members that the file omits or moves, if no peer of the file is here.
    ///
    /// A drain always looks, because its caller is about to stop all peers of this machine.
    func searchHere(_ client: ClusterClient) throws {
        let isDrain = arguments.command == "drain" || arguments.command == "undrain"
        if try isDrain || client.peersHere().isEmpty { try client.searchHere(until: deadline) }
    }

    /// The verdict on a view, which says how long the peers had to answer.
    func verdict(on view: ClusterView) -> String { annotated(view).verdict.description }

    /// The view with the timeout and the script, which its sentences mention.
    func annotated(_ view: ClusterView) -> ClusterView {
        var view = view
        view.patience = timeout
        view.script = ScriptCluster.find()?.script(ifItRuns: view.fileName)
        return view
    }

    /// Prints a result in the form that the command line asks for.
    func write(json: @autoclosure () -> String, lines: @autoclosure () -> [String]) throws {
        try isJSON ? console.write(json()) : console.write(lines: lines())
    }

    /// Prints a leader: a sentence or its id and address, or everything about it as JSON.
    func write(_ leadership: Leadership, _ client: ClusterClient, as sentence: String? = nil) throws
    {
        let address = client.configuration.peer(leadership.leader).map { "\($0.address)" } ?? "-"
        let json = JSONWriter.line { json in
            json.write(leadership.leader.number, "id")
            json.write(address, "address")
            json.write(leadership.term.number, "term")
        }
        try write(json: json, lines: [sentence ?? "\(leadership.leader) \(address)"])
    }
}

internal import Authentication
internal import CommandLine
internal import JSON
internal import POSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration

/// The arguments of a command, and the console for its results.
struct CommandContext {
    let arguments: ParsedArguments
    let console: Console

    /// The path of the configuration file.
    let configurationPath: String

    /// How long to wait for the peers.
    let timeout: Duration

    /// When to stop waiting for the peers.
    let deadline: Instant

    init(_ arguments: ParsedArguments, _ console: Console) throws(UsageError) {
        self.arguments = arguments
        self.console = console
        configurationPath = ClusterConfiguration.path(given: arguments.value(.configuration))
        timeout =
            try arguments.duration(
                .timeout, in: .milliseconds(1) ... .seconds(86_400), unit: .milliseconds)
            ?? .milliseconds(500)
        deadline = .now + timeout
    }

    /// Whether to print JSON for programs instead of text for people.
    var isJSON: Bool { arguments.has(.json) }

    /// How long the command has been running.
    var elapsed: Duration { Instant.now - (deadline - timeout) }

    func connect() throws -> ClusterClient {
        let configuration = try ClusterConfiguration.load(configurationPath)
        return try ClusterClient(configuration, keys: keys(of: configuration))
    }

    /// The keys from the file that the flag names, otherwise from the configuration's key file.
    ///
    /// If the configuration's key file cannot be read, `raftctl` continues without keys. That is
    /// enough to read the state.
    private func keys(of configuration: ClusterConfiguration) throws -> KeyRing? {
        if let path = arguments.value(.keyFile) { return try KeyFile.load(path) }
        return try configuration.keyFile.flatMap { try KeyFile.loadIfReadable($0) }
    }

    /// The peer id given with a flag; an unknown id is an error.
    func id(_ flag: Flag, in configuration: ClusterConfiguration) throws(UsageError) -> NodeID? {
        guard let number = try arguments.number(flag, in: 0...Term.last.number) else { return nil }
        return try checked(NodeID(number), in: configuration)
    }

    /// Parses a peer id; an unknown id is an error.
    func id(_ word: String, in configuration: ClusterConfiguration) throws(UsageError) -> NodeID {
        guard let number = UInt64(word), number <= Term.last.number else {
            throw UsageError(
                "the id of a peer is a whole number, not \(word.printable)",
                command: arguments.command)
        }
        return try checked(NodeID(number), in: configuration)
    }

    private func checked(
        _ id: NodeID, in configuration: ClusterConfiguration
    ) throws(UsageError) -> NodeID {
        guard configuration.peer(id) != nil else {
            let peers = configuration.peers.map(\.id).asPeers
            throw UsageError(
                "there is no peer \(id) in \(configurationPath.printable), only \(peers)",
                command: arguments.command)
        }
        return id
    }

    /// This machine's peers: the one that is named, or all those that have an address of this
    /// machine.
    ///
    /// - Parameters:
    ///   - client: The client, which knows the peers' addresses.
    ///   - id: The peer that is named.
    ///   - spelling: How to name one, for the error.
    /// - Returns: Their ids, at least one.
    /// - Throws: `NegativeOutcome` if no peer has such an address.
    func peersHere(
        _ client: inout ClusterClient, named id: NodeID?, by spelling: String
    ) throws -> [NodeID] {
        if let id {
            client.index(of: id).map { client.expectHere($0) }
            return [id]
        }
        // If the name server is silent, keep half of the time to ask a peer that needs no name
        // server.
        _ = try client.resolveNames(until: deadline - timeout / 2)
        var here = try client.peersHere()
        if here.isEmpty {
            _ = try client.resolveNames(until: deadline)
            here = try client.peersHere()
        }
        let ids = here.map { client.configuration.peers[$0].id }
        guard !ids.isEmpty else {
            throw NegativeOutcome(
                "no peer in \(configurationPath.printable) has an address of this machine; name the "
                    + "peer with \(spelling)")
        }
        return ids
    }

    /// Prints a leader: its id and address for people and scripts, or everything about it as JSON.
    func write(_ leadership: Leadership, of configuration: ClusterConfiguration) throws {
        let address = configuration.peer(leadership.leader).map { "\($0.address)" } ?? "-"
        guard isJSON else { return try console.write("\(leadership.leader) \(address)\n") }
        try console.write(
            JSONWriter.line { json in
                json.write(leadership.leader.number, "id")
                json.write(address, "address")
                json.write(leadership.term.number, "term")
            })
    }
}

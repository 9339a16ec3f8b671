package import RaftAuthentication
package import RaftCommandLine
internal import RaftJSON
package import RaftPOSIX
package import Raft
package import RaftClient
package import RaftConfiguration
internal import RaftStore
internal import RaftVerdict
internal import RaftWire

/// The parsed arguments, the console and the deadline that a `raftctl` command runs with.
///
/// `Raftctl` creates one context for each run, and passes it to the `Command` that the user has
/// named. Most commands begin with `makeClient()`, which loads the cluster file and the keys. The
/// helpers that commands share, and the longer steps of individual commands, are extensions of this
/// type.
///
/// The timeout is the value of `--timeout`, or 500 ms by default. A context is a value, so a
/// command that needs more time derives another context:
///
/// - `withDefaultTimeout(_:)` and `extendingDefaultTimeout(forElectionTimeouts:of:)` change the
///   default. They never override an explicit `--timeout`.
/// - `withFreshDeadline` gives the next step of a command the full timeout again.
package struct CommandContext {
    package let arguments: ParsedArguments

    /// The syntax with which `arguments` were parsed, which knows all commands of `raftctl`.
    package let program: ProgramSyntax
    package var console: Console

    /// The path of the cluster file that the command operates on.
    package var configurationPath: String

    /// How long the command waits for the peers.
    package private(set) var timeout: Duration

    /// The time at which the command stops waiting for the peers.
    package private(set) var deadline: Instant

    private static let defaultTimeout = Duration.milliseconds(500)

    package init(
        _ arguments: ParsedArguments, of program: ProgramSyntax, _ console: Console
    ) throws(UsageError) {
        self.arguments = arguments
        self.program = program
        self.console = console
        configurationPath = try arguments.configurationPath()
        timeout =
            try arguments.durationValue(
                .timeout, in: .milliseconds(1) ... .seconds(86_400), unit: .milliseconds)
            ?? Self.defaultTimeout
        deadline = .now + timeout
    }

    /// Returns a copy of this context that times out `defaultTimeout` from now.
    ///
    /// If the user has given `--timeout`, the copy is unchanged.
    package func withDefaultTimeout(_ defaultTimeout: Duration) -> CommandContext {
        var context = self
        if !arguments.has(.timeout) {
            context.timeout = defaultTimeout
            context.deadline = .now + defaultTimeout
        }
        return context
    }

    /// Returns a copy of this context with a longer default timeout if the cluster's elections are
    /// slower than usual.
    ///
    /// `count` is the number of election timeouts that the command may have to wait for. For
    /// example, if `count` is 2 and the cluster's election timeout is 1 s longer than the standard
    /// one, the command gets 2 s more. Without the fast failover, it gets two whole election
    /// timeouts more, because every failover then waits for one. An explicit `--timeout` is not
    /// changed.
    package func extendingDefaultTimeout(forElectionTimeouts count: Int, of timing: Timing)
        -> CommandContext
    {
        let usual = timing.failover == .timeoutOnly ? .zero : Timing().electionTimeout.upperBound
        let excess = timing.electionTimeout.upperBound - usual
        return withDefaultTimeout(timeout + max(.zero, excess) * count)
    }

    /// A copy of this context whose deadline is one full timeout from now.
    package var withFreshDeadline: CommandContext {
        var context = self
        context.deadline = .now + timeout
        return context
    }

    /// Returns a copy of this context with a fresh deadline, and a timeout of at most `limit`.
    package func withFreshDeadline(atMost limit: Duration) -> CommandContext {
        var context = self
        context.timeout = min(timeout, limit)
        return context.withFreshDeadline
    }

    /// Runs a command, and explains the unit of a number such as `--timeout 5` if that time runs out.
    package func explainingBareTimeout(_ run: () throws -> ExitStatus) throws -> ExitStatus {
        guard let number = arguments.value(.timeout), Double(number) != nil,
            timeout < Self.defaultTimeout, !isJSON
        else { return try run() }
        let hint = "--timeout \(number) means \(number) milliseconds; for seconds, write \(number)s"
        do {
            let status = try run()
            // These commands show missing replies in their output, instead of throwing an error.
            let isReport = arguments.command == "state" || arguments.command == "check"
            if isReport, status != .done, .now >= deadline { console.printNotice(hint) }
            return status
        } catch let error where (error is CommandError || error is StoreProblem) && .now >= deadline
        {
            throw CommandError("\(error) (\(hint))", status: ExitStatus(error))
        }
    }

    /// The options that a suggested command needs to act on the same cluster as this one.
    private var selectingOptions: [String] {
        let keyFile = arguments.value(.keyFile).map { [Flag.keyFile.name, $0] } ?? []
        let usualPath = ParsedArguments.configurationPath(given: nil)
        guard FileUtilities.realPath(usualPath) != FileUtilities.realPath(configurationPath) else {
            return keyFile
        }
        let name = SetupPaths(clusterFile: configurationPath)?.name
        return
            (name.map { [Flag.cluster.name, $0] } ?? [Flag.configuration.name, configurationPath])
            + keyFile
    }

    /// Whether to print JSON for programs instead of text for people.
    package var isJSON: Bool { arguments.has(.json) }

    /// The time that has passed since the current timeout began.
    package var elapsed: Duration { Instant.now - (deadline - timeout) }

    /// Loads the cluster file.
    ///
    /// If the user has not named a file and this machine has several, the error lists them.
    package func loadConfiguration() throws -> ClusterConfiguration {
        let isGuess =
            configurationPath == ClusterConfiguration.localPath
            && ClusterConfiguration.findClusterFile(given: arguments.value(.configuration)) == nil
        var configuration = try ClusterConfiguration.load(
            isGuess
                ? ClusterConfiguration.fallbackClusterFilePath(
                    acceptingSoleFile: true, optionsToChoose: optionsToChoose(among:))
                : configurationPath
        )
        configuration.selectingOptions = selectingOptions
        if let cluster = DevelopmentCluster.using(configuration.fileName) {
            configuration.script = cluster.script
            configuration.scriptCutFile = cluster.cutFile
            configuration.raftctlCommand = DevelopmentCluster.raftctlCommand
        }
        return configuration
    }

    /// Returns the options with which this command can choose among the cluster files in
    /// `/etc/raft`.
    private func optionsToChoose(among paths: [String]) -> [String] {
        let choices = paths.map { path in
            let name = String(path.lastPathComponent.dropLast(".json".count))
            return ClusterConfiguration.isValidClusterName(name)
                ? "--cluster \(name)" : "--config \(path.shellQuoted)"
        }
        let command = program.command(named: arguments.command)
        let acceptsAll = command?.flags.contains { $0.name == Flag.all.name } == true
        return choices + (acceptsAll ? [Flag.all.name] : [])
    }

    /// Loads the cluster file and the keys, and returns a client for querying the peers.
    package func makeClient() throws -> ClusterClient {
        let configuration = try loadConfiguration()
        let book = SetupPaths(clusterFile: configuration.fileName).map {
            AddressBook(in: $0.dataDirectory)
        }
        return try ClusterClient(
            configuration, keys: loadKeys(for: configuration), book: book ?? AddressBook())
    }

    /// Loads the authentication keys from `--key-file`, or by default from the path in the cluster
    /// file.
    ///
    /// Returns `nil` if the cluster file has no such path, or if the file at that path cannot be
    /// read. `raftctl` then continues without keys, which is enough to read the peers' state.
    package func loadKeys(for configuration: ClusterConfiguration) throws -> KeyRing? {
        if let path = arguments.value(.keyFile) { return try KeyFile.load(path) }
        return try configuration.keyFile.flatMap { try KeyFile.loadIfReadable($0) }
    }

    /// Returns the id of the peer given as a flag's value, or `nil` if the flag is absent or has no
    /// value.
    ///
    /// It is a usage error to name an unknown peer.
    package func peerID(from flag: Flag, _ client: ClusterClient) throws -> NodeID? {
        guard let word = arguments.value(flag), !word.isEmpty else { return nil }
        return try peerID(named: word, client)
    }

    /// Resolves a command-line argument, which is a peer id or a host, to a peer id.
    ///
    /// It is a usage error to name an unknown peer, or a host that has several peers.
    package func peerID(named argument: String, _ client: ClusterClient) throws -> NodeID {
        var matches: [NodeID] {
            client.configuration.peers.filter { peer in
                if let number = UInt64(argument) { return number == peer.id.number }
                return peer.address.host.lowercased() == argument.lowercased()
            }.map(\.id)
        }
        if matches.isEmpty { try client.followLocalRedirects() }
        // Querying the peers makes the client learn of members that the cluster file omits.
        if matches.isEmpty {
            _ = try? client.fetchClusterView(until: min(deadline, .now + .milliseconds(500)))
        }
        guard matches.count < 2 else {
            throw arguments.usageError(
                "\(matches.asPeers) are on \(argument.printable): name one by its id")
        }
        guard let id = matches.first else {
            let ids = client.configuration.peers.map(\.id)
            let known =
                UInt64(argument) == nil
                ? MachineNames(client.configuration).joinedNames(ids, conjunction: "and")
                : ids.asPeers
            throw arguments.usageError(
                "there is no peer \(argument.printable) in \(configurationPath.printable), only \(known)"
            )
        }
        return id
    }

    /// Returns the ids of the peers that run on this machine.
    ///
    /// If the user has named a peer, `id` is that peer and is the only result. Otherwise a peer
    /// counts as local if it has one of this machine's addresses.
    ///
    /// If no peer is local, the error tells the user to name one. `syntax` shows the user how, as
    /// in `--here ID`.
    package func localPeerIDs(
        _ client: ClusterClient, named id: NodeID?, suggesting syntax: String
    ) throws -> [NodeID] {
        if let id {
            client.designateLocalPeer(id)
            return [id]
        }
        // In case the name server does not respond, keep half of the time for querying a peer whose
        // address needs no lookup.
        try client.resolveNames(until: deadline - timeout / 2)
        try searchForLocalPeersIfNeeded(client)
        if try client.localPeerIndices().isEmpty { try client.resolveNames(until: deadline) }
        let ids = try client.localPeerIndices().map { client.configuration.peers[$0].id }
        guard !ids.isEmpty else {
            throw CommandError(
                "no peer in \(configurationPath.printable) has an address of this machine; name the "
                    + "peer with \(syntax)")
        }
        return ids
    }

    /// Searches this machine for running peers that the cluster file omits or lists under another
    /// address.
    ///
    /// Most commands search only if the cluster file lists no peer on this machine. `drain` and
    /// `undrain` always search. A user who drains is about to stop every peer on this machine, so
    /// none may be overlooked.
    package func searchForLocalPeersIfNeeded(_ client: ClusterClient) throws {
        let isDrain = arguments.command == "drain" || arguments.command == "undrain"
        if try isDrain || client.localPeerIndices().isEmpty {
            try client.searchForLocalPeers(until: deadline)
        }
    }

    /// Returns a one-line summary of the cluster's health, for use in an error message.
    ///
    /// If some peers have not replied, the summary can say how long the command waited for them.
    package func healthSummary(of view: ClusterView, _ client: ClusterClient) throws -> String {
        addingDiagnosticDetails(to: try client.addingPathChecks(to: view)).verdict.description
    }

    /// Returns a copy of the view with details that make error messages more helpful.
    ///
    /// One is the command's timeout, so that a message can say how long the command waited.
    /// Another is the path of `run-cluster.sh`, so that a message can suggest starting the peers.
    package func addingDiagnosticDetails(to view: ClusterView) -> ClusterView {
        var view = view
        view.replyTimeout = timeout
        view.launchScript = ClusterConfiguration.launchScript(forFile: view.fileName)
        if view.isInstalled, view.reports.isEmpty {
            view.hasLostOwnAddress = SetupPaths(name: view.cluster).hasLostAddress(in: view)
        }
        return view
    }

    /// Reads standard input to its end, but stops once more than `limit` bytes have arrived.
    ///
    /// The result is then longer than `limit`, so the caller can tell that the input is too long.
    package func readStandardInput(atMost limit: Int) throws -> [UInt8] {
        try FileDescriptor.standardInput().readToEnd(atMost: limit + 1)
    }

    /// Prints a command's result as JSON if `--json` was given, and as lines of text otherwise.
    package func write(json: @autoclosure () -> String, lines: @autoclosure () -> [String]) throws {
        try isJSON ? console.write(json()) : console.write(lines: lines())
    }

    /// Prints the leader's id and address, or `sentence` instead if it is given.
    ///
    /// With `--json`, the output is an object with the leader's id, address and term.
    package func printLeader(
        _ leadership: LeaderAndTerm, _ client: ClusterClient, as sentence: String? = nil
    )
        throws
    {
        let address = client.presentAddress(of: leadership.leader)?.description ?? "-"
        let json = JSONWriter.objectLine { json in
            json.write(leadership.leader.number, "id")
            json.write(address, "address")
            json.write(leadership.term.number, "term")
        }
        try write(json: json, lines: [sentence ?? "\(leadership.leader) \(address)"])
    }
}

extension ClusterClient {
    /// Returns a view as soon as the given peers have answered, or when the time is up.
    package func fetchClusterView(awaiting ids: [NodeID], until deadline: Instant) throws
        -> ClusterView
    {
        try fetchClusterView(until: deadline) { view in
            ids.allSatisfy { view.report(of: $0) != nil }
        }
    }

    /// Returns a view that shows cut paths, if the given one would lead to the advice to wait.
    ///
    /// The peers check their paths only on request. Without that check, a split network looks like
    /// an election that is about to end.
    package func addingPathChecks(to view: ClusterView) throws -> ClusterView {
        guard view.verdict.advisesWaitingForElection else { return view }
        let deadline = Instant.now + .milliseconds(500)
        let checked = try pollClusterHealth(until: deadline) { _ in true }.view
        return checked.verdict.worstFinding(among: [.noLeader]) == nil ? view : checked
    }
}

extension ClusterConfiguration {
    /// Returns a command line of `raftctl` that acts on this cluster, for use in a message.
    package func raftctl(_ arguments: String...) -> String {
        AdvisedCommand.raftctl(arguments).text(selecting: selectingOptions, raftctl: raftctlCommand)
    }

    package func transferCommand(to id: NodeID) -> String {
        raftctl("transfer", "--to", MachineNames(self).argument(for: id))
    }
}

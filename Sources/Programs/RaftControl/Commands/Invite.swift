internal import Raft
internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX

extension Command {
    /// The `raftctl invite` command, which prints the cluster file, the key and the service for
    /// `raftctl join` on another machine.
    static let invite = Command(
        syntax: CommandSyntax(
            "invite", "print an invitation for another machine",
            explanation: """
                Prints this machine's /etc/raft/NAME.json, its key file, and the flags and the command of
                the service, for raftctl join. Anybody who reads the invitation has the key, so it is
                never printed to a terminal.

                After raftctl update on one machine, invite all others again.
                """,
            operands: [.init("NAME")], excluding: Flag.foreignToSetup + [.timeout],
            examples: ["raftctl invite web | ssh db2 raftctl join"])
    ) { context in
        let name = try context.arguments.instanceName()
        guard !context.console.isTerminal else {
            throw CommandError(
                "an invitation has the cluster's key, so it is not printed to a terminal; type: "
                    + "raftctl invite \(name) | ssh MACHINE raftctl join")
        }
        let invitation = try Installation(name, for: "invite").invitation()
        try context.console.write(invitation.text)
        return .done
    }
}

extension Installation {
    /// Reads the cluster file, the key file and the service that are currently installed on this
    /// machine.
    func sharedFiles() throws -> SharedFiles {
        let traces = traces
        if let blocker = traces.reasonToRefuseInvite { throw CommandError(blocker) }
        let file = try ClusterConfiguration.load(paths.configuration)
        if let path = file.keyFile { _ = try KeyFile.load(path) }
        return SharedFiles(
            configuration: try text(of: paths.configuration), keys: try file.keyFile.map(text),
            service: try service(in: file, traces))
    }

    /// Creates an invitation from this machine's files.
    ///
    /// If the files have changed since the last invitation, this also records the time of that
    /// change, so that `join` can reject older invitations.
    fileprivate func invitation() throws -> Invitation {
        let files = try sharedFiles()
        let traces = traces
        var note = traces.note ?? SetupNote()
        let age = note.issue(files, at: WallClock.millisecondsSince1970)
        if note != traces.note { try write(note) }
        return Invitation(name: paths.name, files: files, clusterIDs: traces.clusterIDs, age: age)
    }

    /// Returns the service that this machine's `raftd` unit is configured to run.
    ///
    /// A witness votes but never runs the service, so its unit has none. On a witness, the result
    /// is the service from the invitation that it joined with.
    private func service(in file: ClusterConfiguration, _ traces: Traces) throws -> Service {
        let line = try checkedStartLine()
        let pathFlag = [Flag.configuration, .keyFile].first { flag in
            line.own.contains { $0.spelling.hasPrefix(flag.name) }
        }
        if let pathFlag {
            throw CommandError(
                "\(paths.unit) has \(pathFlag.name), but an invitation has only \(paths.configuration) "
                    + "and the key file that it names", status: .badConfiguration)
        }
        guard !line.service.isEmpty else { return try serviceOfWitness(in: file, traces) }
        do throws(UsageError) {
            return try Service(line)
        } catch {
            throw CommandError("ExecStart= of \(paths.unit): \(error)", status: .badConfiguration)
        }
    }

    /// Returns the service that was saved during setup, for a machine whose unit has no service.
    ///
    /// - Throws: `CommandError` if this machine has left the cluster, or is a witness that does not
    ///   know the service.
    private func serviceOfWitness(in file: ClusterConfiguration, _ traces: Traces) throws -> Service
    {
        let savedArguments = traces.note?.service ?? []
        let isWitness = traces.owner.flatMap(file.peer)?.priority == 0
        let mayHaveService = !savedArguments.isEmpty || isWitness
        guard !traces.hasDropIn, mayHaveService else { return try Service(savedArguments) }
        throw CommandError(
            "this machine has left \(paths.name), or is a witness that does not know the service; "
                + "type this on another machine")
    }
}

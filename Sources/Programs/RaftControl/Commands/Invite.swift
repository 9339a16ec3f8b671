internal import Raft
internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX

extension Command {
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
    /// The files and the service that this machine has at present.
    func sharedFiles() throws -> SharedFiles {
        let traces = traces
        if let objection = traces.objectionToInvite { throw CommandError(objection) }
        let file = try ClusterConfiguration.load(paths.configuration)
        if let path = file.keyFile { _ = try KeyFile.load(path) }
        return SharedFiles(
            configuration: try text(of: paths.configuration), keys: try file.keyFile.map(text),
            service: try service(in: file, traces))
    }

    fileprivate func invitation() throws -> Invitation {
        let files = try sharedFiles()
        let traces = traces
        var note = traces.note ?? SetupNote()
        let age = note.issue(files, at: WallClock.millisecondsSince1970)
        if note != traces.note { try write(note) }
        return Invitation(name: paths.name, files: files, histories: traces.histories, age: age)
    }

    /// The service of this machine's unit; a witness passes on the service of its own invitation.
    private func service(in file: ClusterConfiguration, _ traces: Traces) throws -> Service {
        let line = try checkedStartLine()
        let elsewhere = [Flag.configuration, .keyFile].first { flag in
            line.own.contains { $0.spelling.hasPrefix(flag.name) }
        }
        if let elsewhere {
            throw CommandError(
                "\(paths.unit) has \(elsewhere.name), but an invitation has only \(paths.configuration) "
                    + "and the key file that it names", status: .badConfiguration)
        }
        guard !line.service.isEmpty else { return try serviceOfWitness(in: file, traces) }
        do throws(UsageError) {
            return try Service(line)
        } catch {
            throw CommandError("ExecStart= of \(paths.unit): \(error)", status: .badConfiguration)
        }
    }

    private func serviceOfWitness(in file: ClusterConfiguration, _ traces: Traces) throws -> Service
    {
        let known = traces.note?.service ?? []
        guard !traces.hasDropIn, !known.isEmpty || traces.owner.flatMap(file.peer)?.priority == 0
        else { return try Service(known) }
        throw CommandError(
            "this machine has left \(paths.name), or is a witness that does not know the service; "
                + "type this on another machine")
    }
}

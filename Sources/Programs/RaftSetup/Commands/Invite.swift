internal import RaftAuthentication
internal import RaftCommandLine
internal import RaftConfiguration
package import RaftControlKit
internal import RaftPOSIX

extension Command {
    /// The `raftctl invite` command, which prints an invitation for `raftctl join` to read on
    /// another machine.
    ///
    /// The invitation contains the cluster file, the secret key and the definition of the service.
    package static let invite = Command(
        syntax: CommandSyntax(
            "invite", "print an invitation for another machine",
            explanation: """
                Prints an invitation, which raftctl join reads to set up another machine. It
                contains this machine's /etc/raft/NAME.json, the key file, and the options and the
                command of the service. Anybody who reads the invitation has the cluster's key, so
                it is never printed to a terminal. If it goes to a file that every user can read,
                invite makes that file private.

                After you have run raftctl update on one machine, invite all the others again.
                """,
            operands: [.init("NAME")], excluding: Flag.excludedFromSetup + [.timeout],
            examples: ["raftctl invite web | ssh db2 raftctl join"])
    ) { context in
        let name = try context.arguments.instanceName()
        guard !context.console.isTerminal else {
            throw CommandError(
                "an invitation has the cluster's key, so it is not printed to a terminal; run: "
                    + "raftctl invite \(name) | ssh MACHINE raftctl join")
        }
        let invitation = try Installation(name, for: "invite").makeInvitation()
        context.console.restrictOutputFile(.owner)
        try context.console.write(invitation.text)
        return .done
    }
}

extension Installation {
    /// Reads the cluster file, the key file and the service that are currently installed on this
    /// machine.
    func readSharedFiles() throws -> SharedClusterFiles {
        let installedState = installedState
        if let blocker = installedState.incompleteSetupProblem { throw CommandError(blocker) }
        let file = try ClusterConfiguration.load(paths.clusterFile)
        if let path = file.keyFile { _ = try KeyFile.load(path) }
        return SharedClusterFiles(
            clusterFileText: try readText(of: paths.clusterFile),
            keyFileText: try file.keyFile.map(readText),
            service: try readServiceDefinition(in: file, installedState))
    }

    /// Creates an invitation from this machine's files.
    ///
    /// If the files have changed since the last invitation, this also records the time of that
    /// change, so that `join` can reject older invitations.
    fileprivate func makeInvitation() throws -> Invitation {
        let files = try readSharedFiles()
        let installedState = installedState
        var note = installedState.note ?? SetupProgressNote()
        let version = note.issueInvitationVersion(for: files, at: WallClock.millisecondsSince1970)
        note.remember([files])
        if note != installedState.note { try write(note) }
        return Invitation(
            name: paths.name, files: files, clusterIDs: installedState.clusterIDs, version: version)
    }

    /// Reads the definition of the service from this machine's `raftd` systemd unit.
    ///
    /// A witness votes but never runs the service, so its unit does not define one. A witness
    /// instead uses the definition that it saved from its own invitation.
    private func readServiceDefinition(
        in file: ClusterConfiguration, _ installedState: InstalledClusterState
    )
        throws
        -> ServiceDefinition
    {
        let line = try validatedExecStartLine()
        let pathFlag = [Flag.configuration, .keyFile].first { flag in
            line.machineArguments.contains { $0.spelling.hasPrefix(flag.name) }
        }
        if let pathFlag {
            throw CommandError(
                "\(paths.peerUnit) has \(pathFlag.name), but an invitation has only \(paths.clusterFile) "
                    + "and the key file that it names", status: .badConfiguration)
        }
        guard !line.serviceArguments.isEmpty else {
            return try savedServiceDefinition(in: file, installedState)
        }
        do throws(UsageError) {
            return try ServiceDefinition(line)
        } catch {
            throw CommandError(
                "ExecStart= of \(paths.peerUnit): \(error)", status: .badConfiguration)
        }
    }

    /// Returns the service definition that was saved during setup.
    ///
    /// It is the fallback if this machine's `raftd` unit defines no service.
    ///
    /// - Throws: `CommandError` if this machine has left the cluster, or is a witness that does not
    ///   know the service.
    private func savedServiceDefinition(
        in file: ClusterConfiguration, _ installedState: InstalledClusterState
    )
        throws
        -> ServiceDefinition
    {
        let savedArguments = installedState.note?.serviceArguments ?? []
        let isWitness = installedState.owner.flatMap(file.peer)?.priority == 0
        let mayHaveService = !savedArguments.isEmpty || isWitness
        guard !installedState.hasDropIn, mayHaveService else {
            return try ServiceDefinition(savedArguments)
        }
        throw CommandError(
            "this machine has left \(paths.name), or is a witness that does not know the service; "
                + "run this on another machine")
    }
}

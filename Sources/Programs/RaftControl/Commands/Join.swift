internal import Raft
internal import RaftAuthentication
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

extension Command {
    static let join = Command(
        syntax: CommandSyntax(
            "join", "set up this machine from an invitation, or update it",
            explanation: """
                Reads the output of raftctl invite, and checks that this machine can run the service. Then
                it writes the file, the key and the drop-ins, and enables and starts raftd@NAME. It runs
                the invitation's command, so trust an invitation like a root shell.

                If this machine has the cluster already, it updates the files, reloads the peer, and says
                if a change needs a restart. It changes nothing if the invitation is cut, older than the
                last one, or from another history of the cluster.

                At the end it says what the cluster still waits for (default --timeout 10s).
                """,
            excluding: Flag.foreignToSetup, examples: ["raftctl invite web | ssh db2 raftctl join"])
    ) { given in
        guard !StandardStream.isInputTerminal else {
            throw given.arguments.mistake(
                "join reads an invitation from a pipe or a file: raftctl invite NAME | ssh MACHINE "
                    + "raftctl join")
        }
        let invitation = try Invitation(given.standardInput(atMost: Invitation.greatestBytes))
        try given.console.write(
            lines: Installation(invitation.name, for: "join").take(invitation).map(\.printable))
        var context = given.waitingByDefault(.seconds(10)).restarted
        context.configurationPath = SetupPaths(name: invitation.name).configuration
        let waits = try context.awaitCluster().map { "The cluster waits: \($0.printable)." }
        try context.console.write(lines: waits.isEmpty ? ["The cluster is ready."] : waits)
        return .done
    }
}

extension Installation {
    /// Installs an invitation, starts or reloads the peer, and returns what to tell the operator.
    fileprivate func take(_ invitation: Invitation) throws -> [String] {
        let (traces, files) = (traces, invitation.files)
        if let objection = traces.objection(to: invitation) { throw CommandError(objection) }
        let file = try ClusterConfiguration(
            json: files.configuration.systemBytes, fileName: paths.configuration)
        let old = try? ClusterConfiguration.load(paths.configuration)
        let id = try ownID(in: file, owner: traces.owner)
        // A peer that the file omits may still lead, and keeps its part until it has left.
        let priority = file.peer(id)?.priority ?? traces.record?[id]?.priority ?? 0
        let plan = try plan(files, file, running: files.service.part(ofPriority: priority))
        let process = try process()
        let running = process.flatMap(Service.init)?.withRealNames
        var note = SetupNote(taking: invitation)
        (note.digest, note.service) = (plan.files.digest, plan.files.service.words)
        try write(note)
        if let keys = files.keys, let path = file.keyFile {
            let isForRoot = plan.service.needsRoot && (process == nil || running?.needsRoot == true)
            try write(keys: keys, to: path, isForRoot: isForRoot)
        }
        try install(plan)
        // The peer of a witness has no unit, so it ends no copy that runs already.
        let blocked =
            plan.service.needsRoot || running?.needsRoot == true
            ? [] : plan.units.map(\.description)
        for unit in blocked { try systemctl("stop", unit) }
        // `systemctl reload` would run as the new drop-in's user, who may not signal the old process.
        if (try? process?.send(.hangUp)) == nil { try restart() }
        note.unfinished = nil
        try write(note)
        var outcome = JoinOutcome(paths: paths, id: id, isListed: file.peer(id) != nil)
        outcome.hasReloaded = process != nil
        outcome.restartKeys = old?.keysToRestart(id, for: file) ?? []
        outcome.isServiceOutdated = running != plan.service
        outcome.isOverridden = (try? Service(startLine())) != plan.service
        outcome.formerGates = formerGates(after: plan)
        outcome.blockedUnits = blocked
        return outcome.sentences
    }
}

extension Service {
    /// The service that a `raftd` was started with; `nil` if that process is gone.
    fileprivate init?(_ process: ProcessID) {
        guard let bytes = try? WholeFile.read("/proc/\(process)/cmdline", atMost: .max) else {
            return nil
        }
        let words = bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast()
        let line = StartLine(arguments: words.map { String(systemBytes: $0) })
        guard let service = try? line.map({ try Service($0) }) else { return nil }
        self = service
    }
}

extension CommandContext {
    /// What the cluster still waits for, once the steps that need no operator are over.
    fileprivate func awaitCluster() throws -> [String] {
        let client = try connect()
        var status = try client.membersStatus(within: .milliseconds(500))
        let reloaded = Instant.now + .milliseconds(500)
        while !status.waitingFor.isEmpty, .now < deadline, status.isUnanimous || .now < reloaded {
            Poll.pause(for: .milliseconds(50))
            status = try client.membersStatus(within: .milliseconds(500))
        }
        guard status.waitingFor.isEmpty else { return status.waitingFor }
        let limit = max(min(deadline, .now + .seconds(2)), .now + .milliseconds(500))
        let verdict = try client.examine(
            until: limit, patience: .seconds(1), isGood: \.verdict.isReady
        ).view.verdict
        return verdict.obstaclesToRollout.map(verdict.text)
    }
}

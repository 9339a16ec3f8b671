internal import Raft
internal import RaftAuthentication
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftJSON
internal import RaftPOSIX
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
                what it adds and removes, and if that needs a restart. With --json, it prints changed
                and needsRestart. It changes nothing if the invitation is cut, older than the last one,
                or from another history of the cluster.

                At the end it says which machines are still to be invited, or why the cluster is
                stuck (default --timeout 10s).
                """,
            excluding: Flag.foreignToChange, examples: ["raftctl invite web | ssh db2 raftctl join"]
        )
    ) { given in
        guard !StandardStream.isInputTerminal else {
            throw given.arguments.mistake(
                "join reads an invitation from a pipe or a file: raftctl invite NAME | ssh MACHINE "
                    + "raftctl join")
        }
        let invitation = try Invitation(given.standardInput(atMost: Invitation.greatestBytes))
        var context = given.waitingByDefault(.seconds(10))
        context.configurationPath = SetupPaths(name: invitation.name).configuration
        let view = try? context.connect().view(until: .now + .milliseconds(300))
        let outcome = try Installation(invitation.name, for: "join")
            .take(invitation, view, context.console)
        let done = outcome.sentences.map(\.printable)
        if !context.isJSON { try context.console.write(lines: done) }
        let rest = try context.restarted.awaitCluster(after: outcome).map(\.printable)
        return try context.report(
            outcome, (context.isJSON ? done : []) + (rest.isEmpty ? [outcome.readiness] : rest))
    }
}

extension Installation {
    /// Installs an invitation, and starts or reloads the peer.
    fileprivate func take(_ invitation: Invitation, _ view: ClusterView?, _ console: Console) throws
        -> JoinOutcome
    {
        if let objection = traces.objection(to: invitation) { throw CommandError(objection) }
        let plan = try plan(invitation.files)
        var note = SetupNote(taking: invitation)
        (note.digest, note.service) = (plan.files.digest, plan.files.service.words)
        var outcome = try apply(plan, note, view)
        if !outcome.hasReloaded {
            try restart(plan, console)
            outcome.isChanged = true
        }
        note.unfinished = nil
        try write(note)
        return outcome
    }
}

extension CommandContext {
    /// Prints the result of `join` or `update`.
    func report(_ outcome: JoinOutcome, _ lines: [String]) throws -> ExitStatus {
        let json = JSONWriter.line { json in
            json.write(outcome.isChanged, "changed")
            json.write(outcome.needsRestart, "needsRestart")
            json.write(texts: lines, "lines")
        }
        try write(json: json, lines: lines)
        return .done
    }

    /// What is left to do, once the steps that need no operator are over; empty if nothing is.
    fileprivate func awaitCluster(after outcome: JoinOutcome) throws -> [String] {
        let client = try connect()
        func ask() throws -> JoinProgress {
            let status = try client.membersStatus(within: .milliseconds(500))
            return JoinProgress(cluster: outcome.paths.name, own: outcome.id, members: status)
        }
        var progress = try ask()
        let start = Instant.now
        while !progress.members.waitingFor.isEmpty, .now < deadline,
            progress.members.isUnanimous || .now < start + progress.gracePeriod
        {
            Poll.pause(for: .milliseconds(50))
            progress = try ask()
        }
        guard progress.members.waitingFor.isEmpty else { return progress.linesAboutMembers }
        let limit = max(min(deadline, .now + .seconds(2)), .now + .milliseconds(500))
        let view = try client.examine(
            until: limit, patience: .seconds(1), isGood: \.verdict.isReady
        ).view
        return progress.lines(about: view.verdict)
    }
}

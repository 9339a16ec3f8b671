internal import RaftCommandLine
package import RaftControlKit
package import RaftPOSIX
internal import RaftVerdict

extension Rollout {
    /// Runs `init --everywhere`, which creates the cluster on this machine and then adds the others.
    func initialize() throws {
        let (commands, isRepeated) = try createClusterHere()
        try run(commands.filter { !(isRepeated && isNeedlessInvitation($0)) })
        report(try closingLines())
    }

    /// Returns the commands that add the other machines, and whether the cluster existed before.
    private func createClusterHere() throws -> (commands: [RolloutCommand], isRepeated: Bool) {
        var initialization = try Initialization(context, within: self)
        let request = initialization.request
        let commands = request.nextCommands(ownID: try initialization.ownID())
        let others = commands.compactMap(\.host)
        let isRepeated = try initialization.isRepeated()
        if isRepeated { try rejectPause(in: context.fetchViewForUpdate()) }
        try connect(to: others)
        if !isRepeated { try rejectOtherClusters(on: others, than: []) }
        if context.arguments.has(.fromKeepalived) {
            try takeOverFromKeepalived(&initialization, on: others, isRepeated: isRepeated)
        } else if !isRepeated {
            _ = try initialization.run()
        }
        return (commands, isRepeated)
    }

    /// Stops keepalived on the other machines, which could otherwise take the addresses too, and
    /// brings it back there if the takeover fails.
    private func takeOverFromKeepalived(
        _ initialization: inout Initialization, on others: [String], isRepeated: Bool
    ) throws {
        try examineKeepalived(on: others, for: initialization)
        let restorations = try others.flatMap { try commandsToRestore(Keepalived.unit, on: $0) }
        var note = RolloutNote(goal: "init")
        // A rollout that was killed may have stopped keepalived on some machines.
        var hasStopped = false
        if let saved = savedNote, saved.goal == note.goal {
            note = saved
            hasStopped = true
        }
        note.restorations += restorations.filter { !note.restorations.contains($0) }
        let stops = restorations.compactMap(\.host).distinct.map {
            RolloutCommand(host: $0, text: "systemctl disable --now keepalived")
        }
        do {
            _ = try initialization.run {
                try save(note)
                hasStopped = true
                try run(stops)
            }
        } catch {
            guard hasStopped, !isRepeated, !isDryRun else {
                throw error
            }
            let problems = attempt(note.restorations.filter { others.contains($0.host ?? "") })
            if problems.isEmpty { try removeNote() }
            let failure = (error as? Failure).map { CommandError($0.reason, details: $0.output) }
            let cause = failure ?? error as? CommandError ?? CommandError("\(error)")
            let outcome = problems.isEmpty ? ["The other machines are as they were."] : problems
            throw CommandError(
                cause.description, details: cause.details + outcome,
                status: ExitStatus(failure ?? error))
        }
        try removeNote()
    }

    /// Throws one error for all machines, if keepalived could not be replaced on another one.
    private func examineKeepalived(on others: [String], for initialization: Initialization) throws {
        let service = initialization.request.service
        let words = ["raftctl", Keepalived.examinationCommand, name] + service.raftdArguments
        let text = words.map(\.shellQuoted).joined(separator: " ")
        var problems: [String] = []
        for host in others {
            let result = try query(RolloutCommand(host: host, text: text))
            passOnWarnings(of: result, on: host)
            if !result.hasSucceeded {
                problems += ["On \(host):"] + result.outputLines.map { "  \($0)" }
            }
        }
        guard !problems.isEmpty else { return }
        do {
            try initialization.examineKeepalived()
        } catch let own as CommandError {
            problems += ["On this machine:"] + ([own.description] + own.details).map { "  \($0)" }
        }
        throw CommandError("keepalived cannot be replaced yet", details: problems)
    }
}

extension Keepalived {
    /// The hidden command with which `init --everywhere` examines keepalived on another machine.
    ///
    /// Its arguments are the cluster's name and the arguments of its service.
    package static let examinationCommand = "examine-keepalived"

    package static func examine(_ arguments: [String], _ console: Console) throws -> ExitStatus {
        let installation = try Installation(arguments.first ?? "", for: "init", isDryRun: true)
        let service = try ServiceDefinition(Array(arguments.dropFirst()))
        try Keepalived(installation: installation).confirmCanBeReplaced(by: service, console)
        return .done
    }
}

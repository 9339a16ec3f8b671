internal import Raft
internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftResources
internal import RaftVerdict
internal import RaftWire

extension Rollout {
    private var isToKeepalived: Bool { context.arguments.has(.toKeepalived) }

    /// Runs `leave --undo --everywhere`.
    ///
    /// The cluster first shrinks to this machine, so that the service ends up here and nowhere else.
    /// This machine leaves last, because it may start the service without the cluster.
    func leave() throws {
        let (note, ownHost) = try inspectThisMachine()
        guard var note else {
            return report(["\(name) is removed from all machines."])
        }
        if let ownHost {
            try shrink(to: ownHost, note)
            note.removedHosts = (note.removedHosts + (savedNote?.removedHosts ?? [])).distinct
        } else {
            try connect(to: [], optionally: note.removedHosts)
            try save(note)
        }
        do {
            try removeFromAllMachines(note.removedHosts.filter(canReach))
        } catch let failure as Failure {
            throw failure.error
        }
        try save(RolloutNote(goal: note.goal, removedHosts: unreachable.map(\.host)))
        let enabling = isToKeepalived ? " && systemctl enable --now keepalived" : ""
        try rejectUnreachableMachines(needing: "raftctl leave \(name) --undo --force\(enabling)")
        guard !isDryRun else { return report([CommandContext.endOfDryRun]) }
        try FileUtilities.makeReadableDirectory(paths.everywhereMarker.parentDirectory)
        try FileUtilities.installFile([], at: paths.everywhereMarker, permissions: 0o600)
        try removeNote()
        report(["\(name) is removed from all machines."])
    }

    /// Throws if this machine cannot be the last member.
    ///
    /// - Returns: The rollout's note, which is `nil` if an earlier rollout has finished, and this
    ///   machine's host if the cluster still has to shrink.
    private func inspectThisMachine() throws -> (note: RolloutNote?, ownHost: String?) {
        let installation = try Installation(name, for: "leave", isDryRun: isDryRun)
        let state = installation.installedState
        let prefix = "leave "
        let saved = savedNote.flatMap { $0.goal.hasPrefix(prefix) ? $0 : nil }
        guard let clusterID = state.clusterIDs.first, let owner = state.owner,
            state.hasConfiguration
        else {
            if saved != nil { return (saved, nil) }
            if !state.hasConfiguration, FileUtilities.exists(paths.everywhereMarker) {
                return (nil, nil)
            }
            throw CommandError(
                "this machine is no member of a cluster \(name); run this on a member")
        }
        let view = try context.fetchViewForUpdate()
        try rejectPause(in: view)
        let members = state.currentMembers(consulting: view)
        guard members.contains(owner), let ownHost = view.address(of: owner)?.host else {
            throw CommandError("this machine is no member of \(name); run this on a member")
        }
        if isToKeepalived { try installation.confirmKeepalivedCouldTakeOver() }
        // The id keeps a note from acting on a later cluster with the same name.
        let goal = "\(prefix)\(clusterID)"
        var note = saved.flatMap { $0.goal == goal ? $0 : nil } ?? RolloutNote(goal: goal)
        let others = view.peers.filter { $0.id != owner }.map(\.peer.address.host)
        note.removedHosts = (note.removedHosts + others).distinct
        // A drained peer would not take the service over.
        if view.report(of: owner)?.isDrained == true { note.drainedPeers = [owner] }
        return (note, members == [owner] ? nil : ownHost)
    }

    private func shrink(to ownHost: String, _ note: RolloutNote) throws {
        let words = ["update", name, ownHost] + (isDryRun ? [Flag.dryRun.name] : [])
        guard case .run(let arguments) = try Raftctl.syntax.parse(words) else { return }
        var shrinking = try CommandContext(arguments, context.console)
        shrinking.configurationPath = paths.clusterFile
        try UpdateRollout(self, shrinking, within: note).run()
    }

    private func removeFromAllMachines(_ others: [String]) throws {
        let hasCluster = "test -e \(paths.clusterFile) || test -e \(paths.note)"
        let undo = "raftctl leave \(name) --undo"
        // A machine that was down may not have learned that it is no member.
        var commands = try others.filter { try test(hasCluster, on: $0) }.map {
            RolloutCommand(host: $0, text: "\(undo) --force")
        }
        if try isToKeepalived || test(hasCluster, on: nil) {
            let flags = context.arguments.reconstructedArguments(for: [.toKeepalived, .forceLeave])
            commands.append(
                RolloutCommand(text: ([undo] + flags).joined(separator: " "), showsOutput: true))
        }
        if isToKeepalived {
            let isConfigured = "test -s /etc/keepalived/keepalived.conf && command -v keepalived"
            // keepalived finds some mistakes in its file only after it has started.
            let start =
                "systemctl enable --now keepalived && sleep 1 && systemctl is-active keepalived"
            commands += try others.filter { try test(isConfigured, on: $0) }.map {
                RolloutCommand(host: $0, text: start)
            }
        }
        try run(commands)
    }
}

extension Installation {
    /// Throws if it is clear before the cluster shrinks that keepalived could not take over.
    fileprivate func confirmKeepalivedCouldTakeOver() throws {
        guard try !serviceToRestore().options.addresses.isEmpty else {
            throw CommandError("\(paths.name) has no floating address that keepalived could take")
        }
        guard try unitFileKind(of: Keepalived.unit) != .unavailable else {
            throw CommandError(Keepalived.missingUnitProblem)
        }
    }
}

extension SetupPaths {
    /// An empty file that lets a repeated `leave --everywhere` tell its own success from a mistyped
    /// name.
    var everywhereMarker: String { "\(dataDirectory).undone/everywhere" }
}

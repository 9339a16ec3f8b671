internal import RaftClient
internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftControlKit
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
            note = try shrink(to: ownHost, note)
        } else {
            try connect(to: [], optionally: note.removedHosts)
        }
        note.removedHosts += try earlierMembers(besides: note)
        try save(note)
        try removeFromAllMachines(note)
        if !isDryRun, unreachable.isEmpty {
            try Installation.writeFile(
                "", to: paths.everywhereMarker, permissions: 0o600, keepsAccess: false)
        }
        let enabling = isToKeepalived ? " && systemctl enable --now keepalived" : ""
        try finish(note, needing: "raftctl leave \(name) --undo --force\(enabling)")
        guard !isDryRun else { return report([CommandContext.endOfDryRun]) }
        report(["\(name) is removed from all machines."])
    }

    /// Throws if this machine cannot be the last member.
    ///
    /// - Returns: The rollout's note, which is `nil` if an earlier rollout has finished, and this
    ///   machine's host if the cluster still has to shrink.
    private func inspectThisMachine() throws -> (note: RolloutNote?, ownHost: String?) {
        let installation = try Installation(name, for: "leave", isDryRun: isDryRun)
        let state = installation.installedState
        let goal = "leave"
        guard !state.clusterIDs.isEmpty, let owner = state.owner, state.hasConfiguration else {
            if let saved = savedNote, saved.goal == goal { return (saved, nil) }
            let markers =
                [paths.everywhereMarker] + (isToKeepalived ? [paths.keepalivedMarker] : [])
            if !state.hasConfiguration, markers.allSatisfy(FileUtilities.exists) {
                return (nil, nil)
            }
            throw CommandError("this machine has no cluster \(name); run this on a member")
        }
        let view = try context.fetchViewForUpdate()
        try rejectPause(in: view)
        let members = state.currentMembers(consulting: view)
        guard members.contains(owner), let ownHost = view.address(of: owner)?.host else {
            throw CommandError("this machine is no member of \(name); run this on a member")
        }
        if isToKeepalived { try confirmKeepalivedCouldTakeOver(installation) }
        var note = RolloutNote(goal: goal, state)
        // An unfinished update may also know of machines that still have the cluster.
        let earlier = savedNote(of: state)?.removedHosts ?? []
        let others = view.peers.filter { $0.id != owner }.map(\.peer.address.host)
        note.removedHosts = (earlier + others).distinct
        // A drained peer would not take the service over.
        if view.report(of: owner)?.isDrained == true { note.drainedPeers = [owner] }
        return (note, members == [owner] ? nil : ownHost)
    }

    private func shrink(to ownHost: String, _ note: RolloutNote) throws -> RolloutNote {
        let words = ["update", name, ownHost] + (isDryRun ? [Flag.dryRun.name] : [])
        guard case .run(let arguments) = try context.program.parse(words) else { return note }
        var shrinking = try CommandContext(arguments, of: context.program, context.console)
        shrinking.configurationPath = paths.clusterFile
        var steps = try beginUpdate(shrinking, within: note)
        report(["The cluster first shrinks to \(ownHost)."])
        try steps.run()
        return steps.note
    }

    /// Returns the machines that earlier updates have removed, and that still have the cluster's files.
    ///
    /// One that does not answer may be gone for good, so it is no reason to fail.
    private func earlierMembers(besides note: RolloutNote) throws -> [String] {
        let file = ClusterFileEditor((try? FileUtilities.text(of: paths.clusterFile)) ?? "")
        return try file.formerPeers.compactMap(\.address?.host).distinct.filter { host in
            guard !note.removedHosts.contains(host) else { return false }
            if connectIfPossible(to: host) { return try hasCluster(note.clusterIDs, on: host) }
            report(["\(host) was a member earlier, and is left out because it cannot be reached."])
            return false
        }
    }

    private func removeFromAllMachines(_ note: RolloutNote) throws {
        let others = note.removedHosts.filter(canReach)
        let hadUnits =
            try Installation(name, for: "leave", isDryRun: true).configuredService?.needsRoot
            == true
        let undo = "raftctl leave \(name) --undo"
        // A machine that was down may not have learned that it is no member.
        var commands = try others.filter { try hasCluster(note.clusterIDs, on: $0) }.map {
            RolloutCommand(host: $0, text: "\(undo) --force")
        }
        if isToKeepalived || [paths.clusterFile, paths.note].contains(where: FileUtilities.exists) {
            let flags = context.arguments.reconstructedArguments(for: [.toKeepalived, .forceLeave])
            commands.append(
                RolloutCommand(text: ([undo] + flags).joined(separator: " "), showsOutput: true))
        }
        let spares = isToKeepalived ? try others.filter(hasKeepalived) : []
        // keepalived finds some mistakes in its file only after it has started.
        let start = "systemctl enable --now keepalived && sleep 1 && systemctl is-active keepalived"
        try run(commands + spares.map { RolloutCommand(host: $0, text: start) })
        if hadUnits, !others.isEmpty, !isDryRun {
            report([
                "On \(others.joinedAsList(with: "and")), the service stays stopped and disabled."
            ])
        }
        for host in others where isToKeepalived && !spares.contains(host) {
            report([
                "\(host) has no keepalived with \(Self.keepalivedFile), so none is started there."
            ])
        }
    }

    private static let keepalivedFile = "/etc/keepalived/keepalived.conf"

    private func hasKeepalived(on host: String) throws -> Bool {
        try test("test -s \(Self.keepalivedFile) && command -v keepalived", on: host)
    }

    /// Throws if it is clear before the cluster shrinks that keepalived could not take over.
    private func confirmKeepalivedCouldTakeOver(_ installation: Installation) throws {
        guard try !installation.serviceToRestore().options.addresses.isEmpty else {
            throw CommandError("\(name) has no floating address that keepalived could take")
        }
        guard try installation.unitFileKind(of: Keepalived.unit) != .unavailable else {
            throw CommandError(Keepalived.missingUnitProblem)
        }
        guard try test("test -s \(Self.keepalivedFile)", on: nil) else {
            throw CommandError("\(Self.keepalivedFile) is missing or empty, so raft stays")
        }
    }
}

extension SetupPaths {
    /// An empty file that lets a repeated `leave --everywhere` tell its own success from a mistyped
    /// name.
    var everywhereMarker: String { "\(dataDirectory).undone/everywhere" }
}

internal import RaftClient
internal import RaftCommandLine
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftVerdict
internal import RaftWire

// What a rollout observes of the cluster and of its files on the machines.
extension Rollout {
    /// Returns the first view that satisfies a condition, or the last one when the time is up.
    func awaitView(upTo limit: Duration, where isGood: (ClusterView) -> Bool) throws -> ClusterView
    {
        var view = try context.fetchViewForUpdate()
        _ = try Poll.wait(upTo: limit) {
            if isGood(view) || interruptions.isInterrupted { return true }
            view = try context.fetchViewForUpdate()
            return false
        }
        return view
    }

    /// Returns the reason to stop if the leader is paused, as a restart or a move would start its service.
    func pauseProblem(in view: ClusterView) -> String? {
        guard let leader = view.leaderReport, leader.isPaused else { return nil }
        return
            "\(view.machines.namesJoinedByAnd([leader.id])) is paused; when the work there is done, "
            + "run raftctl --cluster \(name) resume, and try again"
    }

    func rejectPause(in view: ClusterView) throws {
        if let problem = pauseProblem(in: view) { throw CommandError(problem) }
    }

    /// Returns whether a machine has files of the cluster with these ids, and not of a namesake.
    ///
    /// A cluster that was set up by hand has no ids in its `SetupProgressNote`, or lacks that file.
    func hasCluster(_ ids: [UInt64], on host: String?) throws -> Bool {
        let note = try query(RolloutCommand(host: host, text: "cat \(paths.note)"))
        let known = note.outputLines.compactMap { SetupProgressNote($0.systemBytes) }.first
        guard let known, !known.clusterIDs.isEmpty else {
            return try !ids.isEmpty && test("test -e \(paths.clusterFile)", on: host)
        }
        return known.clusterIDs.contains(where: ids.contains)
    }

    /// Throws if a new machine has another cluster of this name, for which `join` would refuse it.
    func rejectOtherClusters(on hosts: [String], than ids: [UInt64]) throws {
        for host in hosts
        where try test("test -e \(paths.clusterFile)", on: host) && !hasCluster(ids, on: host) {
            throw CommandError(
                "nothing has changed, because \(host) has another cluster \(name) already; if you "
                    + "no longer need that one, run there: raftctl leave \(name) --undo")
        }
    }

    /// Returns the lines with which a successful `init` or `update` ends.
    func closingLines() throws -> [String] {
        guard !isDryRun else { return [CommandContext.endOfDryRun] }
        let verdict = try context.fetchViewForUpdate().withoutFormerMembers.verdict
        return [
            verdict.summaryWithCause.printable,
            "\(name) is ready, and every machine has the change.",
        ]
    }
}

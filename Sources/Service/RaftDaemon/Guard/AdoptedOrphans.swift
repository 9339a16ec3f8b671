internal import RaftPOSIX
internal import RaftGuard

/// The orphaned processes that `raftd` has adopted as a subreaper.
///
/// They were left behind by the `--on-change` hook, or by a guard process (the supervisor of the
/// service) that has died.
struct AdoptedOrphans {
    private let spared: [ProcessID]

    /// Treats all descendants of `raftd` as orphans, except for the given children and their
    /// descendants.
    init(sparing spared: [ProcessID]) { self.spared = spared }

    /// Kills all orphans, and reaps those that have exited.
    ///
    /// - Returns: An empty array if a killed process may still be exiting. Otherwise, the array
    ///   ends with `leftoversGone`. Before that, it has a report for each process that `raftd` has
    ///   no permission to kill.
    func killAll() -> [GuardSupervisor.Input] {
        reap()
        // Without children, no search is needed.
        if (try? ChildReaper.findEndedChild()) == ChildReaper.ChildSearchResult.none {
            return [.leftoversGone]
        }
        var killer = DescendantKiller(below: .current, except: spared)
        killer.suspend(foundBy: DescendantSearch(below: .current, except: spared))
        let refusals = killer.killSuspended()
        let remaining = killer.suspended
        for process in remaining { ChildReaper.reap(process) }
        guard refusals.count == remaining.count else { return [] }
        return refusals.map { .report(.cannotEnd(process: UInt32($0.rawValue), errno: $1)) }
            + [.leftoversGone]
    }

    /// Reaps orphans that have exited.
    ///
    /// The kernel reports exited children one at a time, and the children in `spared` must not be
    /// reaped here. So the loop stops when the kernel reports one of those, and a later call reaps
    /// the remaining orphans.
    func reap() {
        while case .ended(let process, _)? = try? ChildReaper.findEndedChild(),
            !spared.contains(process)
        {
            ChildReaper.reap(process)
        }
    }
}

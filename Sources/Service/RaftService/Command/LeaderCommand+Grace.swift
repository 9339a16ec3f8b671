internal import Raft
internal import RaftGuard
internal import RaftServer

extension LeaderCommand {
    /// Tells the guard process whether the health check's grace period must last its full time,
    /// instead of ending at the first pass.
    ///
    /// Suppose that a server answers one check, and then stalls for 30 s while it loads its data.
    /// Peer 1 stops it after three failures, and is then marked as failing. If the first pass ended
    /// the grace period on the next leader too, the server would never finish loading anywhere. So
    /// the grace period lasts its full time whenever the service has failed on this peer or on a
    /// follower.
    mutating func updateHealthCheckGracePolicy(_ node: RaftNode, _ step: inout ServiceStep) {
        guard settings.plan.check != nil, settings.checkScope == .leader, guardState == .ready
        else {
            return
        }
        // With `--on-exit exit`, a failing peer hands over and exits, so it can no longer report
        // its failure.
        let mayHaveMissedFailure =
            settings.exitPolicy == .exit && node.isLeader && node.cause == .leadershipTransfer
        let keepsGrace =
            exitTracker.failures.last != nil || node.hasFailingFollower || mayHaveMissedFailure
        guard keepsGrace != isFullGracePeriodOrdered else { return }
        isFullGracePeriodOrdered = keepsGrace
        step.actions.guardOrders.append(.keepFullGracePeriod(keepsGrace))
    }
}

extension RaftNode {
    /// Whether this peer leads, and has a follower on which the service has failed.
    ///
    /// A witness (a peer with priority 0) does not count. Neither does a failure in term zero,
    /// which stands for a missing program or unit that was never started.
    fileprivate var hasFailingFollower: Bool {
        guard isLeader else { return false }
        return others.contains { peer in
            switch fitness(of: peer).rank {
            case .failed(.zero): false
            case .failed, .failing: membership.priority(of: peer) > 0
            case .healthy, .lastResort: false
            }
        }
    }
}

internal import Raft
internal import RaftGuard

extension LeaderCommand {
    /// Tells the guard process whether a passing health check may end the service's start-up grace
    /// period early.
    ///
    /// Failed checks do not count during the grace period, and normally the first pass ends it. But
    /// once the service has failed on this peer or on a follower, the grace period lasts its full
    /// time.
    ///
    /// Suppose that a server runs with `--check-grace 1m` and passes one check. It then stalls for
    /// 30 s while it loads its data, so peer 1 stops it after three failed checks. If the next
    /// leader did the same, the server would never finish loading anywhere.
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
            hasFailure || node.hasFailingFollower || mayHaveMissedFailure
        guard keepsGrace != isFullGracePeriodOrdered else { return }
        isFullGracePeriodOrdered = keepsGrace
        step.actions.guardOrders.append(.keepFullGracePeriod(keepsGrace))
    }
}

extension RaftNode {
    /// Whether this peer is the leader, and the service has failed on one of its followers.
    ///
    /// Failures on a witness (a peer with priority 0) are ignored. So is a program or unit
    /// that is merely missing.
    fileprivate var hasFailingFollower: Bool {
        guard isLeader else { return false }
        return others.contains { peer in
            switch fitness(of: peer).rank {
            case .failed, .failing: membership.priority(of: peer) > 0
            case .healthy, .programMissing, .lastResort: false
            }
        }
    }
}

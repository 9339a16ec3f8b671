internal import Raft
internal import RaftGuard
internal import RaftServer

extension LeaderCommand {
    /// Tells the guard whether the first pass of the check may end the grace period.
    ///
    /// Suppose that a server answers one check, and then stalls for 30 s while it loads its data.
    /// Peer 1 stops it after three failures, and is then marked as failing. If the first pass ended
    /// the grace period on the next leader too, the server would never finish loading anywhere.
    mutating func updateGracePolicy(_ node: RaftNode, _ turn: inout ServiceTurn) {
        guard settings.plan.check != nil, settings.checkScope == .leader, guarding == .ready else {
            return
        }
        // With `--on-exit exit`, a failing peer hands over and exits, and its mark is lost with it.
        let mayHaveLostMark =
            settings.exitPolicy == .exit && node.isLeader && node.cause == .leadershipTransfer
        let keepsGrace = attempts.failures.last != nil || node.hasFailingFollower || mayHaveLostMark
        guard keepsGrace != doesGuardKeepGrace else { return }
        doesGuardKeepGrace = keepsGrace
        turn.actions.guardOrders.append(.keepGrace(keepsGrace))
    }
}

extension RaftNode {
    /// Whether this peer leads, and a follower reports that the service has failed there.
    ///
    /// A witness does not count. Nor does a failure in the term zero, which stands for a missing
    /// program or unit that was never started.
    fileprivate var hasFailingFollower: Bool {
        guard isLeader else { return false }
        return others.contains { peer in
            switch fitness(of: peer).rank {
            case .failed(.zero): false
            case .failed, .failing: membership.priority(of: peer) > 0
            case .sound, .last: false
            }
        }
    }
}

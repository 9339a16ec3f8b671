package import Raft
package import RaftClient
package import RaftWire

// Decides whether it is safe to stop the machine of some drained peers. The operator drains a peer
// to make it give up the leadership and not seek it again.
extension ClusterView {
    /// Explains why the cluster cannot do without the given peers, or returns `nil` if it can.
    ///
    /// The cluster can do without them if another peer leads and the remaining peers form a working
    /// majority.
    package func reasonNotToStop(_ ids: [NodeID]) -> String? {
        guard let leader = agreement.agreedLeader?.leader else { return "there is \(verdict)" }
        guard !ids.contains(leader) else { return "this machine still leads; see raftctl state" }
        let otherPeers = peers.filter { !ids.contains($0.id) }
        let problems = otherPeers.compactMap { peer in
            reasonNotInQuorum(peer).map {
                " (\(machines.namesJoinedByAnd([peer.id])): \($0.sentence))"
            }
        }
        let workingPeerCount = otherPeers.count - problems.count
        guard workingPeerCount < quorum else { return nil }
        return "the cluster has no majority without this machine" + problems.joined()
    }

    /// Explains why the service does not yet count as moved away from the given peers.
    ///
    /// The result is `nil` once another peer leads and the service has run there without problems
    /// for a short while.
    package func reasonServiceMoveIsUnconfirmed(awayFrom ids: [NodeID]) -> String? {
        guard let leader = leaderReport, !ids.contains(leader.id) else {
            return reasonNotToStop(ids)
        }
        let problemCodes: [Finding.Code] = [
            .leaderLacksCommand, .serviceFails, .leaderWarming, .serviceNotRunning, .unchecked,
            .replyShortened, .stateMachineBlocked, .stateMachineWarming,
        ]
        if let problem = verdict.worstFinding(among: problemCodes, about: leader.id) {
            return verdict.sentence(for: problem).cause
        }
        guard let command = leader.command,
            command.timeInState < CommandReport.probationPeriod || command.failing != nil
        else { return nil }
        return "the service has only just started on \(machines.namesJoinedByAnd([leader.id]))"
    }
}

extension CommandReport {
    /// How long a service must have run before `raftctl` relies on it.
    ///
    /// A broken service starts too, and fails only a moment later.
    package static let probationPeriod = Duration.seconds(2)
}

package import Raft
package import RaftClient
package import RaftWire

// Whether the machine of some drained peers may be stopped.
extension ClusterView {
    /// Why the cluster cannot do without these peers; `nil` if it can.
    package func obstacle(toLosing ids: [NodeID]) -> String? {
        guard let leader = agreement.leadership?.leader else { return "there is \(verdict)" }
        guard !ids.contains(leader) else { return "this machine still leads; see raftctl state" }
        let others = peers.filter { !ids.contains($0.id) }.map { peer in
            obstacleToVoting(of: peer).map { " (\(machines.names([peer.id])): \($0))" }
        }
        guard others.count(where: { $0 == nil }) < quorum else { return nil }
        return "the cluster has no majority without this machine"
            + others.compactMap(\.self).joined()
    }

    /// Why the service has not shown that it works without these peers; `nil` if it has.
    package func obstacleToService(without ids: [NodeID]) -> String? {
        guard let leader = leaderReport, !ids.contains(leader.id) else {
            return obstacle(toLosing: ids)
        }
        let doubts: [Finding.Code] = [
            .leaderLacksCommand, .serviceFails, .leaderWarming, .serviceNotRunning, .unchecked,
            .replyShortened, .stateMachineBlocked, .stateMachineWarming,
        ]
        if let doubt = verdict.first(of: doubts, about: leader.id) {
            return verdict.sentence(for: doubt).cause
        }
        guard let command = leader.command,
            command.since < CommandReport.trial || command.failing != nil
        else { return nil }
        return "the service has only just started on \(machines.names([leader.id]))"
    }
}

extension CommandReport {
    /// How long a service must run before a machine may rely on it, because a broken one starts too.
    package static let trial = Duration.seconds(2)
}

internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

extension ClusterView {
    /// The codes with which the peers explain their leader, or their lack of one.
    var electionCauses: Set<String> { Set(reports.compactMap(\.currentCause)) }

    /// The line of `raftctl state` that says why the leader was elected, or why there is no leader.
    ///
    /// It is `nil` if the peers report different causes. It is also `nil` if the reported cause
    /// does not explain why there is no leader now, for example because it dates from an earlier
    /// election.
    var sharedCauseDescription: String? {
        guard electionCauses.count == 1, let cause = electionCauses.first else { return nil }
        // A peer that has restarted since the election does not know that a leader gave way.
        let hasGivenWay = reports.contains { $0.hasLeaderGivenWay && !$0.hasGivenUpOnLeader }
        let reason = describe(cause, hasGivenWay: hasGivenWay)
        if let leader = agreement.agreedLeader?.leader {
            return "\(machines.name(of: leader)) was elected because \(reason)"
        }
        guard reports.allSatisfy({ $0.trustedLeader == nil }),
            cause != ElectionCause.firstStart.rawValue
        else { return nil }
        return "without a leader because \(reason)"
    }
}

extension StateReport {
    /// The leader that the peer names, unless the peer has given up on it.
    var trustedLeader: NodeID? { hasGivenUpOnLeader ? nil : leader }

    /// Why the peer's leader was elected or why it has none, or `nil` if the peer does not know.
    var causeDescription: String? {
        currentCause.map { describe($0, hasGivenWay: hasLeaderGivenWay) }
    }

    /// The peer's `cause`, unless that explains the election of a leader that is lost by now.
    fileprivate var currentCause: String? { hasGivenUpOnLeader ? nil : cause }
}

private func describe(_ cause: String, hasGivenWay: Bool) -> String {
    hasGivenWay ? LeaseRelease.explanation : cause.leaderChangeCauseDescription
}

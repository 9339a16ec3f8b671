internal import Raft
internal import RaftClient
internal import RaftVerdict
internal import RaftWire

extension ClusterView {
    /// Whether the peers give different reasons for their leader, or for their lack of one.
    var haveDifferentCauses: Bool { reports.compactMap(\.currentCause).distinct.count > 1 }

    /// The codes with which the leader and its followers explain the election, or with which all
    /// peers explain that they have no leader.
    var electionCauses: Set<String> { Set(reportsOnElection.compactMap(\.currentCause)) }

    /// The reports without those of peers that do not follow the leader, such as one that is cut
    /// off and has missed the election.
    private var reportsOnElection: [StateReport] {
        guard let leader = agreement.agreedLeader?.leader else { return reports }
        return reports.filter { $0.trustedLeader == leader }
    }

    /// The line of `raftctl state` that says why the leader was elected, or why there is no leader.
    ///
    /// It is `nil` if there are several ``electionCauses``. It is also `nil` if the reported cause
    /// does not explain why there is no leader now, for example because it dates from an earlier
    /// election.
    var sharedCauseDescription: String? {
        guard electionCauses.count == 1, let cause = electionCauses.first else { return nil }
        // A peer that has restarted since the election does not know that a leader gave way.
        let hasGivenWay = reportsOnElection.contains {
            $0.hasLeaderGivenWay && !$0.hasGivenUpOnLeader
        }
        let reason = describe(cause, hasGivenWay: hasGivenWay)
        if let leader = agreement.agreedLeader?.leader {
            return "\(machines.name(of: leader)) was elected because \(reason)"
        }
        guard reports.allSatisfy({ $0.trustedLeader == nil }),
            cause != ElectionCause.firstStart.rawValue
        else { return nil }
        return "without a leader because \(reason)"
    }

    /// Says why a peer's leader was elected or why it has none, unless the peer does not know.
    func causeDescription(of peer: StateReport) -> String? {
        guard let cause = peer.currentCause else { return nil }
        let reason = describe(cause, hasGivenWay: peer.hasLeaderGivenWay)
        if let leader = peer.trustedLeader {
            return "\(machines.name(of: leader)) was elected because \(reason)"
        }
        // This peer knows of no later leader, and may itself be the one that gave way.
        return peer.hasLeaderGivenWay ? "no majority answered the leader in time" : reason
    }
}

extension StateReport {
    /// The leader that the peer names, unless the peer has given up on it.
    var trustedLeader: NodeID? { hasGivenUpOnLeader ? nil : leader }

    /// The peer's `cause`, unless that explains the election of a leader that is lost by now.
    fileprivate var currentCause: String? { hasGivenUpOnLeader ? nil : cause }
}

private func describe(_ cause: String, hasGivenWay: Bool) -> String {
    hasGivenWay ? LeaseRelease.explanation : cause.leaderChangeCauseDescription
}

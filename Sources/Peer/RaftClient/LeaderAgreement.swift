package import Raft
package import RaftWire

/// The leader that the peers' replies agree on, or the reason why they do not agree on one.
///
/// A client accepts a leader only if a majority of the members name it in the same term, and the
/// leader itself is part of that majority. Suppose that a cluster has the peers 1 to 5:
///
/// - Peer 1 led term 4, and is now cut off together with peer 2. Both still name peer 1, but two
///   peers are not a majority. Peers 3, 4 and 5 name peer 3 in term 5, so peer 3 is the leader. A
///   client that believed the first peer to claim leadership could have picked peer 1.
/// - If the client reaches only peers 1 and 2, the result is ``tooFewReplies(_:)``. The majority is
///   counted among all members, and not just among those that reply.
/// - Now the partition heals, and peer 3 crashes. The other four peers name it until they notice.
///   The result is ``leaderSilent(_:)``, because a majority alone would point to a dead leader.
package enum LeaderAgreement: Hashable, Sendable {
    /// A majority of the members, including the leader itself, agree on this leader and term.
    ///
    /// `peers` is the number of members that agree, without those that have given up on the leader.
    case leader(LeaderAndTerm, peers: Int)

    /// Fewer than a majority of the members replied.
    ///
    /// The value is the number that did.
    case tooFewReplies(Int)
    /// None of the members that replied knows a leader, other than one that it has given up on.
    case noLeaderKnown
    /// A majority names a leader, but that leader did not reply.
    case leaderSilent(LeaderAndTerm)
    /// A majority names a leader, but that peer does not confirm it.
    ///
    /// The last two values are the role and the term that the peer reports instead.
    case leaderDenies(LeaderAndTerm, StateReport.Role, Term)
    /// No majority names the same leader in the same term.
    ///
    /// The value lists the different leaders that were named.
    case divided([LeaderAndTerm])
    /// Several peers claim to lead the same term, which no Raft election can cause.
    case multipleLeaders([NodeID], Term)

    package var agreedLeader: LeaderAndTerm? {
        if case .leader(let agreed, _) = self { agreed } else { nil }
    }
}

extension ClusterView {
    /// The leader that a majority of the members agree on, or why there is none.
    package var agreement: LeaderAgreement {
        let members = members
        let reports = reports.filter { members.contains($0.id) }
        let quorum = members.count / 2 + 1
        guard reports.count >= quorum else { return .tooFewReplies(reports.count) }
        if let conflict = multipleLeadersInOneTerm { return conflict }
        if let agreed = reports.agreedLeader(quorum: quorum) {
            let count = reports.count { $0.leaderAndTerm == agreed && !$0.hasGivenUpOnLeader }
            return .leader(agreed, peers: count)
        }
        let named = reports.filter { !$0.hasGivenUpOnLeader }.compactMap(\.leaderAndTerm)
        guard !named.isEmpty else { return .noLeaderKnown }
        let majority = named.first { candidate in named.count { $0 == candidate } >= quorum }
        guard let majority else {
            var seen = Set<LeaderAndTerm>()
            return .divided(named.filter { seen.insert($0).inserted })
        }
        guard let leader = report(of: majority.leader) else { return .leaderSilent(majority) }
        return .leaderDenies(majority, leader.role, leader.term)
    }

    private var multipleLeadersInOneTerm: LeaderAgreement? {
        let leaders = reports.filter { $0.role == .leader }
        let conflicting = leaders.filter { leader in leaders.count { $0.term == leader.term } > 1 }
        guard let term = conflicting.map(\.term).max() else { return nil }
        return .multipleLeaders(conflicting.filter { $0.term == term }.map(\.id), term)
    }
}

/// The id of a leader, together with the term that it leads.
package struct LeaderAndTerm: Hashable, Sendable, CustomStringConvertible {
    package let leader: NodeID
    package let term: Term

    package init(leader: NodeID, term: Term) {
        self.leader = leader
        self.term = term
    }

    package var description: String { "peer \(leader) leads term \(term)" }
}

extension StateReport {
    /// The leader that the reporting peer knows, together with the current term.
    ///
    /// It is `nil` if the peer knows no leader.
    package var leaderAndTerm: LeaderAndTerm? {
        leader.map { LeaderAndTerm(leader: $0, term: term) }
    }
}

extension Sequence<StateReport> {
    /// Returns the leader that at least `count` of these reports agree on.
    ///
    /// The reports must name the same term, and one of them must come from the leader itself. This
    /// is the one rule by which clients decide who leads. If several leaders satisfy it, the one
    /// with the newest term wins.
    ///
    /// - Parameter count: A majority of all members, and not just of those that replied, so that
    ///   the smaller side of a partition never agrees on a leader.
    /// - Returns: The leader, or `nil` if the reports do not agree on one.
    package func agreedLeader(quorum count: Int) -> LeaderAndTerm? {
        filter(\.isLeader).compactMap(\.leaderAndTerm)
            .filter { candidate in self.count { $0.leaderAndTerm == candidate } >= count }
            .max { $0.term < $1.term }
    }
}

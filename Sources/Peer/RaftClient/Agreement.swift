package import Raft
package import RaftWire

/// The leader of the cluster, or why there is none, as far as the replies of its peers show.
package enum Agreement: Hashable, Sendable {
    /// This many of the members, a majority, name this leader in this term, and so does
    /// the leader itself.
    case leader(Leadership, peers: Int)

    /// Too few peers answer to make a majority.
    case tooFewAnswer(Int)
    /// No peer that answers knows a leader.
    case nobodyNamed
    /// A majority names a leader that does not answer.
    case leaderSilent(Leadership)
    /// A majority names a leader that sees itself as something else.
    case leaderDenies(Leadership, StateReport.Role, Term)
    /// No leader is named by a majority in one term.
    case divided([Leadership])
    /// Several peers lead in the same term, which no election can cause.
    case doubled([NodeID], Term)

    package var leadership: Leadership? {
        if case .leader(let leadership, _) = self { leadership } else { nil }
    }
}

extension ClusterView {
    /// The leader that a majority of the members agree on, or why there is none.
    package var agreement: Agreement {
        let members = members
        let reports = reports.filter { members.contains($0.id) }
        let quorum = members.count / 2 + 1
        guard reports.count >= quorum else { return .tooFewAnswer(reports.count) }
        if let doubled { return doubled }
        let named = reports.compactMap(\.leadership)
        if let agreed = reports.leadership(namedBy: quorum) {
            return .leader(agreed, peers: named.count { $0 == agreed })
        }
        guard !named.isEmpty else { return .nobodyNamed }
        let majority = named.first { one in named.count { $0 == one } >= quorum }
        guard let majority else {
            var seen = Set<Leadership>()
            return .divided(named.filter { seen.insert($0).inserted })
        }
        guard let leader = report(of: majority.leader) else { return .leaderSilent(majority) }
        return .leaderDenies(majority, leader.role, leader.term)
    }

    private var doubled: Agreement? {
        let leaders = reports.filter { $0.role == .leader }
        let rivals = leaders.filter { one in leaders.count { $0.term == one.term } > 1 }
        guard let term = rivals.map(\.term).max() else { return nil }
        return .doubled(rivals.filter { $0.term == term }.map(\.id), term)
    }
}

/// A leader and its term.
package struct Leadership: Hashable, Sendable, CustomStringConvertible {
    package let leader: NodeID
    package let term: Term

    package init(leader: NodeID, term: Term) {
        self.leader = leader
        self.term = term
    }

    package var description: String { "peer \(leader) leads term \(term)" }
}

extension StateReport {
    /// The leader that the peer knows, and its term; `nil` if it knows no leader.
    package var leadership: Leadership? {
        leader.map { Leadership(leader: $0, term: term) }
    }
}

extension Sequence<StateReport> {
    /// The leader that is agreed on: this many peers name it in one term, and so does the leader
    /// itself.
    ///
    /// This is the only rule for who leads. If it fits several leaders, the newest term counts.
    ///
    /// - Parameter count: A majority of the *configured* peers, so that the smaller side of a
    ///   partition never agrees on a leader.
    /// - Returns: The leader; `nil` if there is none.
    package func leadership(namedBy count: Int) -> Leadership? {
        filter(\.isLeader).compactMap(\.leadership)
            .filter { candidate in self.count { $0.leadership == candidate } >= count }
            .max { $0.term < $1.term }
    }
}

package import Raft

/// Records votes, leaders and each peer's term, and reports contradictions.
///
/// It works both for the simulator and for an observer of real processes. Each check returns its
/// violations.
package struct ElectionChecker: Sendable {
    private var votes: [Ballot: NodeID] = [:]
    private var leaders: [Term: NodeID] = [:]
    private var terms: [NodeID: Term] = [:]

    /// The candidacies that were over before they were saved.
    private var unsaved: Set<Ballot> = []

    /// The votes that were lost with their voter's disk but still count.
    private var forgotten: Set<Ballot> = []

    private struct Ballot: Hashable {
        let voter: NodeID
        let term: Term
    }

    package init() {}

    /// How many votes were seen, those of candidates for themselves included.
    package var voteCount: Int { votes.count }

    /// The latest term in which anybody voted.
    package var lastTerm: Term { votes.keys.map(\.term).max() ?? .zero }

    /// The number of terms that had a leader.
    package var leaderCount: Int { leaders.count }

    package func vote(of voter: NodeID, in term: Term) -> NodeID? {
        votes[Ballot(voter: voter, term: term)]
    }

    /// Records a vote that counts: one that was sent, or a candidate's own.
    ///
    /// "Each server will vote for at most one candidate in a given term" (§5.2).
    package mutating func note(vote candidate: NodeID, of voter: NodeID, in term: Term) -> [String]
    {
        terms[voter] = max(terms[voter] ?? .zero, term)
        let ballot = Ballot(voter: voter, term: term)
        if candidate == voter { unsaved.remove(ballot) }
        guard let other = votes[ballot] else {
            votes[ballot] = candidate
            return []
        }
        guard other != candidate else { return [] }
        return [
            "peer \(voter) votes twice in term \(term): for peer \(other) and for peer \(candidate)"
        ]
    }

    /// Notes who leads a term.
    ///
    /// Election Safety: "at most one leader can be elected in a given term" (Figure 3).
    package mutating func note(leader: NodeID, in term: Term) -> [String] {
        guard let other = leaders.updateValue(leader, forKey: term), other != leader else {
            return []
        }
        return ["two leaders in term \(term): peers \(other) and \(leader)"]
    }

    /// Records a peer's reported term, which must never decrease (§5.1).
    package mutating func note(term: Term, of peer: NodeID) -> [String] {
        let before = terms[peer] ?? .zero
        terms[peer] = max(before, term)
        return term < before ? ["peer \(peer)'s term decreases from \(before) to \(term)"] : []
    }

    /// Records that a candidate died before saving its candidacy, so votes for it do not count.
    package mutating func noteUnsavedCandidacy(of peer: NodeID, in term: Term) {
        unsaved.insert(Ballot(voter: peer, term: term))
        for ballot in forgotten where ballot.term == term && votes[ballot] == peer {
            votes[ballot] = nil
        }
    }

    /// Records that a peer has lost its disk.
    ///
    /// Its vote for itself ends with its candidacy, so it may vote again in that term. A vote for
    /// another peer stands, unless that peer's candidacy ended before it was saved.
    package mutating func noteWipe(of peer: NodeID) {
        terms[peer] = .zero
        votes = votes.filter { ballot, candidate in
            ballot.voter != peer
                || candidate != peer
                    && !unsaved.contains(Ballot(voter: candidate, term: ballot.term))
        }
        forgotten.formUnion(votes.keys.filter { $0.voter == peer })
    }

    /// Records that a peer has another disk, which the members know as another voter.
    package mutating func noteNewVoter(_ peer: NodeID) {
        terms[peer] = .zero
        votes = votes.filter { $0.key.voter != peer }
    }
}

package import Raft

/// Checks the safety of elections by comparing each observed vote, leader and term with everything
/// that was observed before.
///
/// The checker enforces three rules of Raft. A peer votes for at most one candidate in a term, a
/// term has at most one leader, and a peer's term never decreases.
///
/// It knows nothing about nodes or messages. It can therefore serve both the simulator and
/// `TrafficChecker`, which observes real processes. The caller reports each vote, leader and term
/// as soon as it sees one. The methods that check a rule return one sentence for each violation,
/// and an empty array if all is well.
///
/// The caller must also report lost disks, because a peer that has lost its disk may vote again in
/// some terms.
package struct ElectionChecker: Sendable {
    private var votes: [VoterAndTerm: NodeID] = [:]
    private var leaders: [Term: NodeID] = [:]
    private var terms: [NodeID: Term] = [:]

    /// The candidates that crashed before saving their own vote, each with the term of its
    /// election.
    private var unsavedCandidacies: Set<VoterAndTerm> = []

    /// The votes that still count even though the voter has since lost its disk.
    private var forgottenVotes: Set<VoterAndTerm> = []

    /// A voter and a term, which together identify at most one legitimate vote.
    private struct VoterAndTerm: Hashable {
        let voter: NodeID
        let term: Term
    }

    package init() {}

    /// The number of votes that have been recorded, including the votes of candidates for
    /// themselves.
    package var voteCount: Int { votes.count }

    /// The highest term in which any peer has voted, or zero if no vote has been recorded.
    package var lastTerm: Term { votes.keys.map(\.term).max() ?? .zero }

    /// The number of terms in which a leader was observed.
    package var leaderCount: Int { leaders.count }

    /// Returns the candidate that a peer voted for in a term, or `nil` if no such vote is recorded.
    package func vote(of voter: NodeID, in term: Term) -> NodeID? {
        votes[VoterAndTerm(voter: voter, term: term)]
    }

    /// Records a vote, and returns a violation if the voter has already voted for another candidate
    /// in that term.
    ///
    /// Report a vote for another peer only once the voter has sent it. Also report each candidate's
    /// vote for itself.
    ///
    /// "Each server will vote for at most one candidate in a given term" (§5.2).
    package mutating func recordVote(for candidate: NodeID, by voter: NodeID, in term: Term)
        -> [String]
    {
        terms[voter] = max(terms[voter] ?? .zero, term)
        let ballot = VoterAndTerm(voter: voter, term: term)
        if candidate == voter { unsavedCandidacies.remove(ballot) }
        guard let other = votes[ballot] else {
            votes[ballot] = candidate
            return []
        }
        guard other != candidate else { return [] }
        return [
            "peer \(voter) votes twice in term \(term): for peer \(other) and for peer \(candidate)"
        ]
    }

    /// Records the leader of a term, and returns a violation if another peer has led the same term.
    ///
    /// Election Safety: "at most one leader can be elected in a given term" (Figure 3).
    package mutating func recordLeader(_ leader: NodeID, in term: Term) -> [String] {
        guard let other = leaders.updateValue(leader, forKey: term), other != leader else {
            return []
        }
        return ["two leaders in term \(term): peers \(other) and \(leader)"]
    }

    /// Records a peer's current term, and returns a violation if the peer was in a higher term
    /// before (§5.1).
    package mutating func recordTerm(_ term: Term, of peer: NodeID) -> [String] {
        let before = terms[peer] ?? .zero
        terms[peer] = max(before, term)
        return term < before ? ["peer \(peer)'s term decreases from \(before) to \(term)"] : []
    }

    /// Records that a candidate crashed before saving its own vote.
    ///
    /// The votes that it received in that term can no longer elect it.
    package mutating func recordCrashBeforeSavingOwnVote(of peer: NodeID, in term: Term) {
        unsavedCandidacies.insert(VoterAndTerm(voter: peer, term: term))
        for ballot in forgottenVotes where ballot.term == term && votes[ballot] == peer {
            votes[ballot] = nil
        }
    }

    /// Records that a peer has lost its disk, and discards those of its votes that can no longer
    /// elect anybody.
    ///
    /// A vote for another peer normally still counts. Suppose that peer 2 votes for peer 1 in term
    /// 5, and then loses its disk. If it now votes for peer 3 in term 5, peers 1 and 3 each have
    /// two of three votes, so the checker must report the second vote.
    ///
    /// Two kinds of vote are discarded, so that the peer may vote again in their terms. One is the
    /// peer's vote for itself, because its candidacy ended when it lost the disk. The other is a
    /// vote for a candidate that crashed before saving its own vote.
    package mutating func recordLostDisk(of peer: NodeID) {
        terms[peer] = .zero
        votes = votes.filter { ballot, candidate in
            guard ballot.voter == peer else { return true }
            let candidacy = VoterAndTerm(voter: candidate, term: ballot.term)
            return candidate != peer && !unsavedCandidacies.contains(candidacy)
        }
        forgottenVotes.formUnion(votes.keys.filter { $0.voter == peer })
    }

    /// Records that a peer has a new disk and therefore counts as a new voter.
    ///
    /// Call this only for clusters that identify their voters by disk id. The checker forgets all
    /// earlier votes and terms of the peer.
    package mutating func recordNewVoter(_ peer: NodeID) {
        terms[peer] = .zero
        votes = votes.filter { $0.key.voter != peer }
    }
}

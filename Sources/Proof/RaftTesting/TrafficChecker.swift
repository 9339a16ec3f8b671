internal import RaftPOSIX
package import Raft
internal import RaftClient
package import RaftWire
internal import RaftSafetyChecker

/// Collects all that a cluster does, and finds the contradictions in it.
///
/// It gets the datagrams at the proxy and the reports of the peers, across all their restarts. It
/// checks that "at most one leader can be elected in a given term" (Figure 3), that "each server
/// will vote for at most one candidate in a given term" (§5.2), where a candidate votes for itself,
/// and that no peer goes back to an earlier term (§5.1).
package struct TrafficChecker: Sendable {
    /// The rules that were broken, a sentence each.
    package private(set) var violations: [String] = []

    /// The peers that may go back to an earlier term, because their disk was wiped.
    package var mayForgetTerms: Set<NodeID> = []

    private var elections = ElectionChecker()

    /// When each vote was first seen; the voter must remember it from then on.
    private var seen: [Ballot: Instant] = [:]
    private var sent: [Route: Term] = [:]
    private var told: [NodeID: Term] = [:]

    private struct Ballot: Hashable {
        let voter: NodeID
        let term: Term
    }

    package init() {}

    /// The number of votes that were seen, including those of candidates for themselves.
    package var voteCount: Int { elections.voteCount }

    /// The latest term in which a vote was seen.
    package var lastTerm: Term { elections.lastTerm }

    /// The number of terms that had a leader.
    package var leaderCount: Int { elections.leaderCount }

    /// The vote of a peer in a term, if it was seen.
    package func vote(of voter: NodeID, in term: Term) -> NodeID? {
        elections.vote(of: voter, in: term)
    }

    /// Records a datagram.
    package mutating func note(_ datagram: CapturedDatagram) {
        let from = datagram.route.from
        let to = datagram.route.to
        // A request may be sent before its term and vote are saved; if the process then dies, it
        // forgets them.
        guard let message = datagram.message, message.kind != .request else { return }
        if case .requestVoteReply(let reply) = message, reply.isGranted, !reply.isPreVote {
            note(vote: to, of: from, in: reply.term, at: datagram.at)
        }
        if case .appendEntries(let request) = message {
            note(vote: from, of: from, in: request.term, at: datagram.at)
            note(leader: from, in: request.term)
        }
        note(message.term, on: datagram.route)
    }

    /// Records the report of a peer that was asked at this instant.
    package mutating func note(_ report: StateReport, askedAt asked: Instant) {
        if let vote = report.votedFor {
            note(vote: vote, of: report.id, in: report.term, at: .now)
        } else if let vote = elections.vote(of: report.id, in: report.term),
            let seen = seen[Ballot(voter: report.id, term: report.term)], seen < asked
        {
            blame("peer \(report.id) forgot its vote for \(vote) in term \(report.term)")
        }
        if report.isLeader { note(leader: report.id, in: report.term) }
        if let before = told[report.id], before > report.term,
            !mayForgetTerms.contains(report.id)
        {
            blame("peer \(report.id) told term \(report.term) after \(before)")
        }
        told[report.id] = report.term
    }

    private mutating func note(
        vote candidate: NodeID, of voter: NodeID, in term: Term, at seen: Instant
    ) {
        let ballot = Ballot(voter: voter, term: term)
        if self.seen[ballot] == nil { self.seen[ballot] = seen }
        for violation in elections.note(vote: candidate, of: voter, in: term) { blame(violation) }
    }

    private mutating func note(leader: NodeID, in term: Term) {
        for violation in elections.note(leader: leader, in: term) { blame(violation) }
    }

    /// Records each violation once, however often it is seen.
    private mutating func blame(_ violation: String) {
        if !violations.contains(violation) { violations.append(violation) }
    }

    /// Checks the terms of each route by itself: the order of datagrams on different routes is not
    /// known.
    private mutating func note(_ term: Term, on route: Route) {
        if let before = sent[route], before > term, !mayForgetTerms.contains(route.from) {
            blame("peer \(route.from) sent term \(term) after \(before)")
        }
        sent[route] = term
    }
}

internal import RaftPOSIX
package import Raft
package import RaftWire
internal import RaftSafetyChecker

/// Checks the safety of elections in a cluster of real processes, using only what can be observed
/// from outside.
///
/// A test passes in the datagrams that the ``DatagramProxy`` has captured and the states that the
/// peers report, across all of their restarts. At the end, it expects ``violations`` to be empty.
/// The checker enforces these rules:
///
/// - "At most one leader can be elected in a given term" (Figure 3).
/// - "Each server will vote for at most one candidate in a given term" (§5.2), where a candidate
///   votes for itself.
/// - No peer goes back to an earlier term (§5.1).
package struct TrafficChecker: Sendable {
    /// One sentence for each distinct violation that has been found.
    package private(set) var violations: [String] = []

    /// The peers whose disks the test has wiped, and which are therefore allowed to go back to an
    /// earlier term.
    package var peersWithWipedDisks: Set<NodeID> = []

    private var elections = ElectionChecker()

    private var inputs: [Input] = []

    /// The time at which each vote was first observed.
    ///
    /// From then on, the voter must remember the vote.
    private var voteFirstSeenTimes: [VoterAndTerm: Instant] = [:]
    /// The term of the latest message that was checked on each route.
    private var lastSentTerms: [Route: Term] = [:]
    /// The term in the latest state report of each peer.
    private var lastReportedTerms: [NodeID: Term] = [:]

    /// Something that the test has passed to the checker.
    private enum Input {
        case datagram(CapturedDatagram)
        case report(StateReport, requestTime: Instant)

        var traceLine: String {
            switch self {
            case .datagram(let datagram):
                "\(datagram.arrivalTime.microseconds) µs: peer \(datagram.route.from) sends peer "
                    + "\(datagram.route.to) \(datagram.message, default: "another datagram")"
                    + (datagram.isForwarded ? "" : ", which is dropped")
            case .report(let report, let requestTime):
                "\(requestTime.microseconds) µs: peer \(report.id) is asked, and reports the role "
                    + "\(report.role) in term \(report.term) with a vote for "
                    + "\(report.votedFor, default: "nobody")"
            }
        }
    }

    /// A voter and a term, which together identify at most one legitimate vote.
    private struct VoterAndTerm: Hashable {
        let voter: NodeID
        let term: Term
    }

    package init() {}

    /// All datagrams and reports that have been recorded.
    package var trace: JudgedTrace { JudgedTrace(inputs.map(\.traceLine)) }

    /// The number of votes that have been observed, including the votes of candidates for
    /// themselves.
    package var voteCount: Int { elections.voteCount }

    /// The highest term in which a vote has been observed.
    package var lastTerm: Term { elections.lastTerm }

    /// The number of terms in which a leader was observed.
    package var leaderCount: Int { elections.leaderCount }

    /// Returns the candidate that a peer voted for in a term, or `nil` if no such vote was
    /// observed.
    package func vote(of voter: NodeID, in term: Term) -> NodeID? {
        elections.vote(of: voter, in: term)
    }

    /// Records the vote, leader and term that a captured datagram reveals, and checks them against
    /// earlier observations.
    package mutating func record(_ datagram: CapturedDatagram) {
        inputs.append(.datagram(datagram))
        let from = datagram.route.from
        let to = datagram.route.to
        // A vote request or a probe may be sent before the sender has saved its term and vote. If
        // the process then dies, it is allowed to forget them.
        guard let message = datagram.message, message.kind != .request else { return }
        // A granted pre-vote is also sent at once, so it can overtake a reply of an earlier term.
        if message.grantsPreVote { return }
        if case .requestVoteReply(let reply) = message, reply.isGranted, !reply.isPreVote {
            recordVote(for: to, by: from, in: reply.term, at: datagram.arrivalTime)
        }
        if case .appendEntries(let request) = message {
            recordVote(for: from, by: from, in: request.term, at: datagram.arrivalTime)
            recordLeader(from, in: request.term)
        }
        recordSentTerm(message.term, on: datagram.route)
    }

    /// Records the state that a peer has reported, and checks it against earlier observations.
    ///
    /// `requestTime` is when the query for this report was sent. The report must show any vote in
    /// its term that was observed before that time. A later vote may be missing. For example, peer
    /// 2 may answer the query first and vote just afterwards, and the test may see the vote before
    /// it reads the report.
    package mutating func record(_ report: StateReport, requestedAt requestTime: Instant) {
        inputs.append(.report(report, requestTime: requestTime))
        if let vote = report.votedFor {
            recordVote(for: vote, by: report.id, in: report.term, at: .now)
        } else if let vote = elections.vote(of: report.id, in: report.term),
            let firstSeen = voteFirstSeenTimes[VoterAndTerm(voter: report.id, term: report.term)],
            firstSeen < requestTime
        {
            addViolation("peer \(report.id) forgot its vote for \(vote) in term \(report.term)")
        }
        if report.isLeader { recordLeader(report.id, in: report.term) }
        if let before = lastReportedTerms[report.id], before > report.term,
            !peersWithWipedDisks.contains(report.id)
        {
            addViolation("peer \(report.id) told term \(report.term) after \(before)")
        }
        lastReportedTerms[report.id] = report.term
    }

    private mutating func recordVote(
        for candidate: NodeID, by voter: NodeID, in term: Term, at time: Instant
    ) {
        let ballot = VoterAndTerm(voter: voter, term: term)
        if voteFirstSeenTimes[ballot] == nil { voteFirstSeenTimes[ballot] = time }
        for violation in elections.recordVote(for: candidate, by: voter, in: term) {
            addViolation(violation)
        }
    }

    private mutating func recordLeader(_ leader: NodeID, in term: Term) {
        for violation in elections.recordLeader(leader, in: term) { addViolation(violation) }
    }

    /// Adds a violation to the list, unless the same violation is already there.
    private mutating func addViolation(_ violation: String) {
        if !violations.contains(violation) { violations.append(violation) }
    }

    /// Checks that the terms of the messages on a route never decrease.
    ///
    /// Each route is checked separately, because the order in which datagrams on different routes
    /// were sent is unknown.
    private mutating func recordSentTerm(_ term: Term, on route: Route) {
        if let before = lastSentTerms[route], before > term,
            !peersWithWipedDisks.contains(route.from)
        {
            addViolation("peer \(route.from) sent term \(term) after \(before)")
        }
        lastSentTerms[route] = term
    }
}

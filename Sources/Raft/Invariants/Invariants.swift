/// Checks the rules that must hold for every state of a peer, every step that it takes, and every
/// message that it sends.
///
/// The tests, the simulator and the state-space explorer run these checks on each step of a
/// ``RaftNode``. There are three kinds of check:
///
/// - A check of one state, for example that the commit index is not beyond the end of the log.
/// - A check of a transition, for example that the term never decreases.
/// - A check of an outgoing message, for example that a vote is granted only to the candidate that
///   the peer has voted for.
///
/// Each rule is stated as one sentence, which is added to ``broken`` when the rule is violated. The
/// rules concern a single peer, so a violation is always a bug in the node, no matter what the
/// network, the disks and the clocks did.
public struct Invariants: Sendable {
    /// The descriptions of the rules that were violated, in the order in which the violations were
    /// found.
    public private(set) var broken: [String] = []

    /// Creates a checker that has found no violations yet.
    public init() {}

    mutating func expect(_ isTrue: Bool, _ sentence: StaticString) {
        if !isTrue { broken.append("\(sentence)") }
    }
}

extension Invariants {
    /// Checks a single state of a peer.
    public mutating func check(_ node: RaftNode) {
        let state = node.durable
        expect(state.term > .zero || state.vote == nil, "nobody votes in term zero (§5.1)")
        expect(node.log.last.term <= state.term, "no entry is of a later term than its log's peer")
        expect(node.commitIndex <= node.log.last.index, "what is committed is in the log (§5.3)")
        expect(
            state.votingRights == nil || node.recovery == nil || node.mayHaveOutdatedMembers,
            "a peer asks what it may vote for only until it knows")
        if state.vote != nil {
            expect(
                state.votingRights.map { state.term > $0.floor } ?? false,
                "a vote is cast only where the peer has the right to vote")
        }
        switch node.role {
        case .follower(let follower): check(follower, of: node)
        case .candidate(let candidate): check(candidate, of: node)
        case .leader(let leader): check(leader, of: node)
        }
    }

    private mutating func check(_ follower: Follower, of node: RaftNode) {
        expect(follower.leader != node.id, "a follower follows somebody else (§5.1)")
        guard let preVote = follower.preVote else { return }
        expect(preVote.granted.contains(node.id), "a pre-vote begins with the peer's own")
        expect(
            preVote.electionResult(in: node.membership) != .won || follower.isVerifyingRefusal
                || preVote.isDelayed,
            "a pre-vote that is won is an election, unless the leader may yet contradict")
        expect(node.mayStartElection, "only a peer that may vote asks for votes")
    }

    private mutating func check(_ candidate: Candidate, of node: RaftNode) {
        let campaign = candidate.campaign
        expect(node.durable.vote == node.id, "a candidate voted for itself (§5.2)")
        expect(campaign.granted.contains(node.id), "a candidate counts its own vote (§5.2)")
        expect(campaign.granted.allSatisfy(node.membership.contains), "only members vote (§5.2)")
        expect(
            campaign.granted.isDisjoint(with: campaign.refused),
            "no voter both grants and refuses a vote")
        let result = campaign.electionResult(in: node.membership)
        let awaitsOwnVote = result == .won && !candidate.hasSavedVote
        expect(
            result == .pending || awaitsOwnVote,
            "an election that is decided is over, unless its candidate's own vote is not saved")
    }

    private mutating func check(_ leader: Leader, of node: RaftNode) {
        let last = node.log.last.index
        expect(node.durable.vote == node.id, "a leader voted for itself (§5.2)")
        expect(
            leader.followers.count == node.others.count + node.learners.count,
            "a leader tracks every other peer")
        for follower in leader.followers {
            expect(follower.match <= last, "no follower has more of the log than its leader (§5.3)")
            expect(follower.next <= last.next, "nextIndex is in the log, or one beyond (Figure 2)")
        }
        expect(node.persistedIndex <= last, "no more of a log is saved than exists")
        expect(
            leader.leaseFreeFrom >= leader.electionTime,
            "a lease begins with the leadership or later")
        guard let transfer = leader.transfer else { return }
        expect(node.others.contains(transfer.target), "a leader hands over to another member")
        expect(transfer.request.term == node.durable.term, "a transfer is of the current term")
    }
}

extension Invariants {
    /// Checks an outgoing message against the sender's current state, whether or not that state has
    /// been saved yet.
    public mutating func check(_ envelope: Envelope, from node: RaftNode) {
        let state = node.durable
        switch envelope.message.kind {
        case .reply:
            expect(envelope.message.term == state.term, "a reply carries the sender's term (§5.1)")
        case .leaderRequest:
            expect(
                node.isLeader && envelope.message.term == state.term,
                "only the leader of a term appends entries in it, or hands it over (§5.3)")
        case .request: break
        }
        checkRelease(in: envelope.message, from: node)
        switch envelope.message {
        case .requestVote(let request): check(request, from: node)
        case .requestVoteReply(let reply):
            expect(
                reply.isPreVote || !reply.isGranted || state.vote == envelope.to,
                "a vote is granted only to its candidate (§5.2)")
        case .appendEntries(let request): check(request, from: node)
        case .probe(let probe):
            expect(probe.term == state.term, "a probe carries the sender's term")
        case .appendEntriesReply(let reply):
            expect(
                !reply.isSuccess || node.votingRights != nil,
                "only a peer that may vote acknowledges entries: it could prolong a lease")
        case .probeReply, .timeoutNow, .timeoutNowReply: break
        }
    }

    private mutating func check(_ request: RequestVote, from node: RaftNode) {
        let state = node.durable
        expect(
            request.term == (request.isPreVote ? state.term.next : state.term),
            "a candidate asks for its own term, and for a pre-vote for the next (§5.2)")
        expect(
            request.isPreVote || state.vote == node.id, "a candidate has voted for itself (§5.2)")
        expect(
            state.votingRights.map { $0.log <= node.log.last } ?? true,
            "a candidate has all that it may have acknowledged and forgotten")
        expect(
            request.lastLog == node.log.last, "a candidate reports the end of its own log (§5.4.1)")
    }

    private mutating func check(_ request: AppendEntries, from node: RaftNode) {
        expect(request.commit <= node.commitIndex, "a leader reports no more than it knows (§5.3)")
        expect(
            node.log.contains(request.previous), "entries are sent with the one before them (§5.3)")
    }
}

extension Follower {
    /// Whether this follower is waiting briefly to confirm that its leader is down, after the
    /// leader's machine refused a connection.
    fileprivate var isVerifyingRefusal: Bool {
        if case .connectionRefused = failureDetector { true } else { false }
    }
}

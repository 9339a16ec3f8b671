// The box "RequestVote RPC" in Figure 2 of the Raft paper. `RulesForServers.swift` continues with
// the rest of the election. `dispatch` calls `handleRequestVote` when a request arrives. Most calls
// that go beyond the paper lead into `Extensions`, and the rest into `Lease`, `Node` or `Recovery`.

/// The RequestVote RPC, which is "invoked by candidates to gather votes (§5.2)" (Figure 2).
public struct RequestVote: Hashable, Sendable {
    /// The candidate's term.
    ///
    /// In a pre-vote, it is the term that the candidate would start.
    public let term: Term

    /// The "candidate requesting vote".
    public let candidate: NodeID

    /// The "index and term of candidate's last log entry (§5.4)".
    public let lastLog: LogPosition

    /// Whether the candidate only asks if it could win, before it starts an election (dissertation
    /// §9.6).
    public let isPreVote: Bool

    /// How well the candidate could run the service, which is reported only in a pre-vote.
    package var fitness = Fitness()

    /// Whether the leader asked for this election, which gives the candidate "permission to disrupt
    /// the leader" (dissertation §4.2.3).
    public let isLeadershipTransfer: Bool

    /// The time left on earlier leaders' leases, as reported in the hand-over that started this
    /// election, or `nil` if unknown.
    public let lease: Duration?

    /// Creates a request for a vote or a pre-vote.
    public init(
        term: Term, candidate: NodeID, lastLog: LogPosition, isPreVote: Bool = false,
        isLeadershipTransfer: Bool = false, lease: Duration? = nil
    ) {
        self.lease = lease
        self.term = term
        self.candidate = candidate
        self.lastLog = lastLog
        self.isPreVote = isPreVote
        self.isLeadershipTransfer = isLeadershipTransfer
    }

    /// A voter's reply to a request for a vote or a pre-vote.
    public struct Reply: Hashable, Sendable {
        /// The voter's "currentTerm, for candidate to update itself".
        public let term: Term

        /// Whether the "candidate received vote".
        public let isGranted: Bool

        /// Whether this reply answers a request for a pre-vote.
        public let isPreVote: Bool

        /// Whether the voter is the leader of its term, which is reported only in a pre-vote.
        public let isLeader: Bool

        /// How much longer an earlier leader's lease may last, as far as this voter knows, or `nil`
        /// if it does not say.
        public let lease: Duration?

        /// Creates a reply to a request for a vote or a pre-vote.
        public init(
            term: Term, isGranted: Bool, isPreVote: Bool = false, lease: Duration? = nil,
            isLeader: Bool = false
        ) {
            self.isLeader = isLeader
            self.term = term
            self.isGranted = isGranted
            self.isPreVote = isPreVote
            self.lease = lease
        }
    }
}

// MARK: - Receiver implementation

extension RaftNode {
    /// Grants or refuses a candidate's request for this peer's vote.
    ///
    /// `dispatch` has already adopted any higher term, unless this peer protects a live leader and
    /// therefore refuses. The reply is held back until the term and the vote are on the disk
    /// (`Output` shows what would go wrong otherwise).
    mutating func handleRequestVote(_ request: RequestVote, from peer: NodeID, _ step: inout Step) {
        let refusal = voteRefusal(of: request, at: step.now)
        if let refusal {
            step.observe(.voteRefused(peer, request.term, refusal))
            probeLeaderOrScheduleElection(after: refusal, of: request, &step)
        } else {
            grantVote(to: peer, &step)
        }
        let reply = RequestVote.Reply(
            term: durable.term, isGranted: refusal == nil,
            lease: refusal == nil ? leasePromise.remainingTime(at: step.now, timing) : nil)
        step.sendReply(.requestVoteReply(reply), to: peer)
    }

    /// Returns the reason to refuse a vote request, or `nil` if this peer grants its vote.
    private func voteRefusal(of request: RequestVote, at now: Instant) -> VoteRefusal? {
        // "1. Reply false if term < currentTerm (§5.1)"
        guard request.term >= durable.term else { return .staleTerm(durable.term) }
        if let refusal = leaderStickinessRefusal(of: request, at: now) { return refusal }
        // "2. If votedFor is null or candidateId, ..."
        // `hasAlreadyGranted` covers "or candidateId". After a restart or a membership change, that
        // id may belong to a new disk, so even the same id can be refused (`isVoteRepeatable`).
        if hasAlreadyGranted(request) { return nil }
        if let vote = durable.vote { return .alreadyVoted(for: vote) }
        return refusalDueToLogOrVotingRights(of: request)
    }

    /// Returns a refusal if the candidate's log is out of date or this peer has no right to vote,
    /// and `nil` otherwise.
    ///
    /// `LogPosition` defines "up-to-date" and gives an example. The voting rights add a restriction
    /// only in special cases, such as after the loss of a disk.
    func refusalDueToLogOrVotingRights(of request: RequestVote) -> VoteRefusal? {
        guard let rights = rightsToVote(in: request.term) else { return .noVotingRights }
        // "... and candidate's log is at least as up-to-date as receiver's log, ..."
        let needed = max(log.last, rights.log)
        return request.lastLog >= needed ? nil : .logBehind(needed)
    }

    /// Records the vote and resets the election timer, unless the request is a repetition.
    private mutating func grantVote(to candidate: NodeID, _ step: inout Step) {
        precondition(role.follower != nil, "only a follower has a vote to give")
        guard durable.vote == nil else { return }
        // "... grant vote (§5.2, §5.4)"
        step.observe(.voteGranted(candidate, durable.term))
        durable.cast(voteFor: candidate)
        // If the reply is lost, the candidate asks again and may get the same vote.
        isVoteRepeatable = true
        role.follower?.resetElectionTimer(timing, &step)
        // Do not start a competing election when the former leader confirms that it stepped down.
        role.follower?.formerLeaders.unheard = nil
    }
}

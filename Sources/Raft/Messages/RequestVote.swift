/// "Invoked by candidates to gather votes (§5.2)" (Figure 2).
public struct RequestVote: Hashable, Sendable {
    /// "Candidate's term"; for a pre-vote, the term of the election that it would start.
    public let term: Term

    /// "Candidate requesting vote".
    public let candidate: NodeID

    /// The "index and term of candidate's last log entry (§5.4)".
    public let lastLog: LogPosition

    /// Whether this request only asks if the candidate could win an election (dissertation §9.6).
    public let isPreVote: Bool

    /// The fitness that the candidate claims; only a request for a pre-vote has one.
    package var fitness = Fitness()

    /// Whether the leader ordered this election, so that no voter protects the leader (dissertation
    /// §4.2.3: "permission to disrupt the leader").
    public let isLeadershipTransfer: Bool

    /// How long an earlier lease may still run, as that leader said; `nil` if it did not.
    public let lease: Duration?

    /// A request with these arguments.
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

    /// The reply.
    public struct Reply: Hashable, Sendable {
        /// "currentTerm, for candidate to update itself".
        public let term: Term

        /// "True means candidate received vote".
        public let isGranted: Bool

        /// Whether the request was for a pre-vote.
        public let isPreVote: Bool

        /// Whether the voter leads this term.
        public let isLeader: Bool

        /// How long a lease that the voter acknowledged may still run; `nil` if it does not say.
        public let lease: Duration?

        /// A reply with these results.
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

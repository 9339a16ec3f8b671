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

    /// How long an earlier lease may still last according to the leader that handed over, or `nil`
    /// if no leader has reported that.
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

        /// How long an earlier leader's lease may still rely on this voter, or `nil` if the voter
        /// does not report it.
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

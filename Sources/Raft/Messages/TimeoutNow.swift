/// A request from the leader that makes a follower start an election at once, without a pre-vote
/// (dissertation §3.10).
public struct TimeoutNow: Hashable, Sendable {
    /// The leader's term.
    ///
    /// A follower obeys the request only if it is in exactly this term.
    public let term: Term

    /// The leader that is handing over.
    public let leader: NodeID

    /// The maximum time left on this leader's lease or an earlier one, counted from when this
    /// request was sent.
    ///
    /// It is `nil` if the leader does not report it.
    public let lease: Duration?

    /// Whether the leases of this leader and of all earlier leaders have ended.
    public var isLeaseFree: Bool { lease == .zero }

    /// Whether the leader's process has died.
    ///
    /// If so, this request was sent on the leader's behalf by its companion process (the guard).
    public let isLeaderDead: Bool

    /// Whether the leader is handing over because it receives no messages from any other peer.
    package var isLeaderDeaf = false

    /// Where the service has last worked and failed.
    package var recentRuns: RecentRuns?

    /// The cause of the election that this request triggers.
    ///
    /// Only a voluntary hand-over counts as a leadership transfer.
    var cause: ElectionCause {
        if isLeaderDead { return .refused }
        return isLeaderDeaf ? .deposed : .leadershipTransfer
    }

    /// Creates a request to take over from `leader`.
    ///
    /// `lease` is rounded up to whole milliseconds, so that the successor never claims its own
    /// lease too early.
    public init(term: Term, leader: NodeID, lease: Duration?, isLeaderDead: Bool = false) {
        self.term = term
        self.leader = leader
        self.isLeaderDead = isLeaderDead
        self.lease = lease.map { .milliseconds(max(0, ($0.microseconds + 999) / 1_000)) }
    }

    /// A follower's reply to a TimeoutNow request.
    public struct Reply: Hashable, Sendable {
        /// The follower's current term, which is the term after the leader's if the follower has
        /// started an election.
        public let term: Term

        /// Creates a reply from a follower that is in the given term.
        public init(term: Term) { self.term = term }
    }
}

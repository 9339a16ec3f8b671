/// Orders a follower to stand for election at once, without a pre-vote (dissertation §3.10).
public struct TimeoutNow: Hashable, Sendable {
    /// The leader's term; a follower obeys only in exactly this term.
    public let term: Term

    /// The leader that hands over.
    public let leader: NodeID

    /// How long an earlier lease may run after the sending; `nil` if the leader does not say.
    public let lease: Duration?

    /// Whether no lease of this leader or an earlier one can still be running.
    public var isLeaseFree: Bool { lease == .zero }

    /// Whether the leader's process died, and its guard sent this order instead.
    public let isLeaderDead: Bool

    /// Whether the leader hands over because it hears no other peer.
    package var isLeaderDeaf = false

    /// Why the follower stands for election; only a hand-over by choice counts as planned.
    var cause: ElectionCause {
        isLeaderDead ? .refused : isLeaderDeaf ? .deposed : .leadershipTransfer
    }

    /// A request; its lease is rounded up to whole milliseconds, so that nobody claims one too
    /// early.
    public init(term: Term, leader: NodeID, lease: Duration?, isLeaderDead: Bool = false) {
        self.term = term
        self.leader = leader
        self.isLeaderDead = isLeaderDead
        self.lease = lease.map { .milliseconds(max(0, ($0.microseconds + 999) / 1_000)) }
    }

    /// The reply.
    public struct Reply: Hashable, Sendable {
        /// The term of the peer that replies: the next one, if it obeyed.
        public let term: Term

        /// A reply with this result.
        public init(term: Term) { self.term = term }
    }
}

/// Asks a peer whether it leads, in which term, and what it remembers.
///
/// A probe is not a heartbeat and promises nothing (see <doc:Algorithm>).
public struct Probe: Hashable, Sendable {
    /// The sender's term.
    public let term: Term

    /// Whether the sender misses a heartbeat of the leader of that term.
    public let isLeaderLate: Bool

    /// Whether the sender's log is damaged, so that it asks for ``Reply/hasWholeLog``.
    public var isLogDamaged = false

    /// The latest term in which the receiver answered the sender, as in ``Reply/rememberedTerm``.
    ///
    /// A reply would tell that too late, because the receiver answers this probe in the new term.
    package var rememberedTerm: Term?

    /// Whether the sender runs a command when it leads.
    package var hasCommand = false

    /// A probe by a peer in this term.
    public init(term: Term, isLeaderLate: Bool = false) {
        self.term = term
        self.isLeaderLate = isLeaderLate
    }

    /// The reply.
    public struct Reply: Hashable, Sendable {
        /// The term of the peer that replies.
        public let term: Term

        /// Whether that peer leads this term.
        public let isLeader: Bool

        /// Whether that peer has no saved state: it never voted, or has forgotten its votes.
        public let isEmpty: Bool

        /// The end of its log.
        public let lastLog: LogPosition

        /// Whether that peer neither leads nor hears a leader.
        public let isLeaderless: Bool

        /// The latest term in which the sender of the probe answered this peer, if this peer says
        /// so.
        ///
        /// If the sender's disk was behind that when the sender started, the disk went back.
        public var rememberedTerm: Term?

        /// The least time since the sender first answered in that term, by this peer's clock.
        public var rememberedSpan = Duration.zero

        /// Whether that peer may vote, and its disk has every entry that it may have acknowledged.
        ///
        /// `nil` from an earlier version, and unless the sender's log is damaged or a recovery may
        /// depend on the answer.
        public var hasWholeLog: Bool?

        /// Whether that peer hears a missing member from an unknown address, or has not listened for long.
        package var opposesRecovery = false

        /// Whether that peer runs a command when it leads.
        package var hasCommand = false

        /// The latest term that the process of that peer has led; `nil` unless the sender's log is
        /// damaged.
        package var ledTerm: Term?

        /// A reply with these results.
        public init(
            term: Term, isLeader: Bool, isEmpty: Bool, lastLog: LogPosition,
            isLeaderless: Bool = false
        ) {
            self.isLeaderless = isLeaderless
            self.term = term
            self.isLeader = isLeader
            self.isEmpty = isEmpty
            self.lastLog = lastLog
        }
    }
}

/// "Invoked by leader to replicate log entries (§5.3); also used as heartbeat (§5.2)" (Figure 2).
public struct AppendEntries: Hashable, Sendable {
    /// "Leader's term".
    public let term: Term

    /// "So follower can redirect clients".
    public let leader: NodeID

    /// The "index of log entry immediately preceding new ones" and its term.
    public let previous: LogPosition

    /// "Log entries to store (empty for heartbeat)".
    public internal(set) var entries: [LogEntry]

    /// "Leader's commitIndex".
    public let commit: LogIndex

    /// Why the leader was elected; `nil` if the leader does not say.
    public let cause: ElectionCause?

    /// The slowest recent round trip between the leader and this follower; `nil` before the first
    /// reply, or if the leader does not say.
    public let roundTrip: Duration?

    /// A piece of the snapshot that ends with the entry ``previous``.
    ///
    /// The leader sends it if it has discarded entries that the follower lacks (Figure 13).
    public let snapshot: SnapshotPiece?

    /// A request with these arguments.
    public init(
        term: Term, leader: NodeID, previous: LogPosition, entries: [LogEntry] = [],
        commit: LogIndex, cause: ElectionCause? = nil, roundTrip: Duration? = nil,
        snapshot: SnapshotPiece? = nil
    ) {
        self.term = term
        self.leader = leader
        self.previous = previous
        self.entries = entries
        self.commit = commit
        self.cause = cause
        self.roundTrip = roundTrip
        self.snapshot = snapshot
    }

    /// The index of the last entry, or of ``previous`` if there are no entries.
    var last: LogIndex { entries.last?.index ?? previous.index }

    /// The reply.
    public struct Reply: Hashable, Sendable {
        /// "currentTerm, for leader to update itself".
        public let term: Term

        /// "True if follower contained entry matching prevLogIndex and prevLogTerm".
        public let isSuccess: Bool

        /// Where the leader should continue if the follower lacks the entry before the new ones.
        public let conflict: LogIndex?

        /// Whether the follower would lead if the leader handed over to it.
        public let isWilling: Bool

        /// Whether the follower's service failed recently, so that it should not be preferred.
        public var hasFailedLately: Bool {
            get { fitness.hasFailedLately }
            set { fitness.hasFailedLately = newValue }
        }

        /// How well the follower's service would work if it led.
        package var fitness = Fitness()

        /// The last entry up to which the follower's disk matches the request; `nil` if its log
        /// does not match, or if the follower does not say.
        public let match: LogIndex?

        /// How many bytes of the snapshot the follower has, if it needs one.
        public let received: Int?

        /// Whether the leader's log is empty, and the follower has or acknowledged entries.
        public let isAhead: Bool

        /// How long the follower held this reply, for example to wait for its disk.
        ///
        /// The leader does not take that time for a queue in the network. Less than a millisecond
        /// counts as zero.
        public var held = Duration.zero

        /// A reply with these results.
        public init(
            term: Term, isSuccess: Bool, conflict: LogIndex? = nil, isWilling: Bool = true,
            match: LogIndex? = nil, received: Int? = nil, isAhead: Bool = false
        ) {
            self.match = match
            self.received = received
            self.isAhead = isAhead
            self.term = term
            self.conflict = conflict
            self.isSuccess = isSuccess
            self.isWilling = isWilling
        }
    }
}

/// A piece of a snapshot that fits into a datagram (Figure 13, "offset" and "data[]").
public struct SnapshotPiece: Hashable, Sendable {
    /// The position of the piece in the snapshot, in bytes.
    public let offset: Int

    /// The size of the whole snapshot, in bytes.
    public let total: Int

    /// The bytes.
    public let bytes: [UInt8]

    /// A piece at this offset.
    public init(offset: Int, total: Int, bytes: [UInt8]) {
        self.offset = offset
        self.total = total
        self.bytes = bytes
    }
}

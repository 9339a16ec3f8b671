/// A request that asks a peer for its term, the end of its log, and whether it is the leader.
///
/// Probes are not part of the Raft paper. A follower uses them to check on a late leader, and a
/// peer that has just started uses them to learn the state of the cluster. Unlike a heartbeat, a
/// probe promises nothing (see <doc:Algorithm>).
public struct Probe: Hashable, Sendable {
    /// The sender's term.
    public let term: Term

    /// Whether the sender has missed a heartbeat from the leader of its term, which prompts the
    /// receiver to check on the leader too.
    public let isLeaderLate: Bool

    /// Whether the sender's log is damaged, in which case the receiver fills in
    /// ``Reply/hasWholeLog``.
    public var isLogDamaged = false

    /// The latest term in which the sender has received a reply from the probed peer, or `nil` if
    /// the sender does not report it.
    ///
    /// As with ``Reply/rememberedTerm``, the probed peer uses it to detect that its disk was rolled
    /// back. Learning the term from a later reply would be too late, because the probed peer
    /// already answers this probe in the new term.
    package var rememberedTerm: Term?

    /// Whether the sender is configured to run a service when it is the leader.
    package var hasCommand = false

    /// Creates a probe from a peer that is in the given term.
    public init(term: Term, isLeaderLate: Bool = false) {
        self.term = term
        self.isLeaderLate = isLeaderLate
    }

    /// A peer's reply to a probe.
    public struct Reply: Hashable, Sendable {
        /// The current term of the replying peer.
        public let term: Term

        /// Whether the replying peer is the leader of its term.
        public let isLeader: Bool

        /// Whether the replying peer has no saved state, because it has never voted or has lost its
        /// disk.
        public let isEmpty: Bool

        /// The position of the last entry in the replying peer's log.
        public let lastLog: LogPosition

        /// Whether the replying peer is not the leader and has not heard from a leader recently.
        public let isLeaderless: Bool

        /// The latest term in which the replying peer has received a reply from the probing peer,
        /// or `nil` if it does not report one.
        ///
        /// If the probing peer started with an earlier term than this on its disk, then its disk
        /// was rolled back.
        public var rememberedTerm: Term?

        /// The minimum time that has passed since the probing peer first replied in
        /// ``rememberedTerm``.
        ///
        /// It is measured on the clock of the peer that sends this reply.
        public var rememberedSpan = Duration.zero

        /// Whether the replying peer has the right to vote, and has lost none of the entries that
        /// it has acknowledged.
        ///
        /// It is `nil` unless the probing peer's log is damaged or a recovery may depend on the
        /// answer. Earlier releases always leave it `nil`.
        public var hasWholeLog: Bool?

        /// Whether the replying peer opposes recovering the cluster from a lost majority.
        ///
        /// A peer opposes a recovery if it hears a missing member at an unknown address, or if it
        /// has not been listening for long enough to rule that out.
        package var opposesRecovery = false

        /// Whether the replying peer is configured to run a service when it is the leader.
        package var hasCommand = false

        /// The latest term in which the replying peer's current process was the leader.
        ///
        /// It is `nil` unless the probing peer's log is damaged.
        package var ledTerm: Term?

        /// Creates a reply to a probe.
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

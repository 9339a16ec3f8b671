/// The result of one step of a ``RaftNode``: the state to save, the messages to send, and the
/// observations to log.
///
/// Figure 2 requires that persistent state is "updated on stable storage before responding to
/// RPCs". The only way to get the replies is therefore ``release(afterSavingWith:)``, which first
/// passes the state to the caller for saving. `raftd` merely queues the change at that point, and
/// its `GroupCommit` holds the replies back until the change is on the disk.
///
/// Suppose that peer 2 votes for peer 1 in term 5, sends its reply, and crashes before the vote
/// reaches the disk. After its restart, peer 2 does not remember the vote, and votes for peer 3 in
/// the same term. Peers 1 and 3 now each have two of three votes, so term 5 has two leaders. If the
/// vote is saved first, a crash can at worst cost peer 1 this vote, and peer 2 can never give a
/// second one to peer 3.
public struct Output: Hashable, Sendable {
    var durableChange: DurableChange?
    var promises = Promises()

    /// The requests to other peers, which may be sent before the state is saved (dissertation
    /// §10.2.1).
    public internal(set) var requests: [Envelope] = []

    /// The observations of the step, in order.
    ///
    /// They may be logged before the state is saved.
    public internal(set) var observations: [Observation] = []

    /// The outcome of the proposed commands, or `nil` if the event was not a proposal.
    public internal(set) var proposal: ProposalOutcome?

    /// Saves the step's changes by calling `save`, and then returns the replies and the committed
    /// entries.
    ///
    /// Once the change is on the disk, report it to the node with ``Event/persisted(_:)``. All
    /// earlier changes are on the disk by then, unless the caller delivers events during a flush.
    ///
    /// - Throws: The error that `save` throws. The replies and entries are then discarded, because
    ///   they must never be used without the saved state.
    public consuming func release<Failure: Error>(
        afterSavingWith save: (DurableChange) throws(Failure) -> Void
    ) throws(Failure) -> Promises {
        if let durableChange { try save(durableChange) }
        return promises
    }

    /// The replies and committed entries of a step, which may be used only after the step's state
    /// has been saved to disk.
    public struct Promises: Hashable, Sendable {
        /// The replies to other peers.
        public internal(set) var replies: [Envelope] = []

        /// A snapshot that the step has installed, or `nil` if there is none.
        ///
        /// The state machine must be restored from it before ``committed`` is applied.
        public internal(set) var snapshot: Snapshot?

        /// The newly committed entries, in order.
        ///
        /// A node returns each entry only once.
        public internal(set) var committed: [LogEntry] = []
    }
}

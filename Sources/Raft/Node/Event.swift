/// An input to a ``RaftNode``, such as a message, the passing of time or a client's command.
public enum Event: Hashable, Sendable {
    /// Time has passed.
    ///
    /// The caller sends this event when its clock reaches ``RaftNode/deadline``.
    case clockAdvanced

    /// A message has arrived from a configured peer, with the sequence number from its
    /// ``Envelope``.
    case received(Message, from: NodeID, sequence: UInt64)

    /// A peer's machine refused a datagram because no process listens on the port.
    ///
    /// This suggests that the peer's process has died. It is not a proof, because a refusal is easy
    /// to forge.
    case connectionRefused(by: NodeID)

    /// The leader should transfer its leadership to the given peer.
    ///
    /// If the peer is `nil`, the leader chooses the best follower.
    case transferRequested(to: NodeID?)

    /// The peer should not start an election for the given duration, unless a leader hands over to
    /// it.
    case electionCooldown(for: Duration)

    /// Sets whether the peer wants to lead.
    ///
    /// A peer that does not want to lead is called *drained*.
    ///
    /// A drained peer still votes, but it does not take over from a leader. It starts an election
    /// only if it has entries that a candidate lacks, or if it was the leader of the current term.
    /// A drained leader keeps leading until it is asked to hand over (see
    /// ``RaftNode/preferredSuccession(at:isPreempting:)``).
    case willingness(Bool)

    /// The operator guarantees that this peer has not forgotten any vote or acknowledgement, so the
    /// peer may vote at once.
    ///
    /// The operator can be sure of this in two cases (see <doc:Safety>). Either no process has ever
    /// run under this peer's id, or the peer's list of members is the current one.
    case firstRunVouched

    /// The peer's disk was rolled back to an earlier state, so the peer may have forgotten a vote.
    ///
    /// For example, this peer starts with term 5 on its disk, but another peer remembers a reply
    /// from it in term 7. This peer then continues as if its disk were empty. A leader ignores this
    /// event, so it has to hand over first.
    case promisesForgotten

    /// The disk has saved the given change and the changes of all earlier steps.
    ///
    /// Only after this event does a candidate count its own vote, a leader count its own entries
    /// (dissertation §10.2.1), and a follower acknowledge entries.
    ///
    /// The caller may deliver other events while a slow flush is in progress, provided that it
    /// follows two rules:
    ///
    /// - It saves the changes in the order of their steps.
    /// - While it is saving a term or a vote, it holds back the ``Output/Promises`` of later steps.
    ///   It sends or applies them in order afterwards.
    case persisted(DurableChange)

    /// A client proposes a command for the log (§5.3).
    ///
    /// The result is in ``Output/proposal``.
    case proposed(command: [UInt8])

    /// A client proposes several commands that must be adjacent in the log.
    ///
    /// ``Output/proposal`` has the position of the last command.
    case proposedTogether([[UInt8]])

    /// The caller has taken a snapshot of the state machine after applying a committed entry (§7).
    case snapshotTaken(Snapshot)
}

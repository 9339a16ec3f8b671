/// Everything that can happen to a peer.
public enum Event: Hashable, Sendable {
    /// Time has passed; the shell sends this event at the node's ``RaftNode/deadline``.
    case clockAdvanced

    /// A message arrived from a configured peer.
    case received(Message, from: NodeID, sequence: UInt64)

    /// A peer's host refused a datagram, because no process listens there: a hint, no proof.
    case connectionRefused(by: NodeID)

    /// The leader should hand over: to this peer, or to the best follower if `nil`.
    case transferRequested(to: NodeID?)

    /// The peer should not stand for election for a while, unless a leader hands over to it.
    case electionCooldown(for: Duration)

    /// Whether the peer wants to lead, until the next such event; if not, it is drained.
    ///
    /// A drained peer votes, but it does not take over from a leader. It stands for election only
    /// if a candidate lacks entries that it has, or if it has led the present term. A drained leader
    /// leads on until it is asked to hand over (see ``RaftNode/preferredSuccession(at:isPreempting:)``).
    case willingness(Bool)

    /// The operator vouches that this peer has forgotten no promise, so it may vote at once.
    ///
    /// Either no process has ever run under its id, or its set of peers is the current one (see
    /// <doc:Safety>).
    case firstRunVouched

    /// Another peer remembers a later term of this peer than this peer's disk had at the start.
    ///
    /// So the disk went back to an earlier state, and the peer continues as if the disk were empty.
    /// A leader has to hand over first.
    case promisesForgotten

    /// The disk has saved the change of a step, and those of all earlier steps.
    ///
    /// Only then does a candidate count its own vote, a leader count its own entries (dissertation
    /// §10.2.1), and a follower acknowledge entries.
    ///
    /// The shell may handle other events during a slow flush. It must then save the changes in the
    /// order of the steps. While it saves a term or a vote, it must hold back the promises of later
    /// steps, and release them in order.
    case persisted(DurableChange)

    /// A client proposes a command for the log (§5.3); ``Output/proposal`` has the outcome.
    case proposed(command: [UInt8])

    /// A client proposes adjacent commands; the outcome has the position of the last one.
    case proposedTogether([[UInt8]])

    /// The shell took a snapshot of the state machine after a committed entry (§7).
    case snapshotTaken(Snapshot)
}

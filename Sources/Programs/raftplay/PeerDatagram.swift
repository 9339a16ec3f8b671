import Raft

/// A datagram that one peer has sent to another, and what the ``Relay`` has done with it.
struct PeerDatagram {
    /// The reason why a datagram does not arrive.
    ///
    /// The raw values appear in the records that the page reads.
    enum Loss: String {
        case senderCutOff, receiverCutOff, receiverDown

        /// The two peers are on different sides of a split network.
        case split

        /// A ``TieArrangement`` has dropped the datagram.
        case tie
    }

    let sender: NodeID
    let receiver: NodeID
    let bytes: [UInt8]

    /// The Raft message in the datagram, or `nil` if it has something else.
    var message: Message?

    /// The number that a request has and its reply repeats, which grows with the requester's clock.
    var sequence: UInt64 = 0

    var loss: Loss?

    /// Whether a ``TieArrangement`` has delayed the datagram.
    var wasHeld = false

    /// The peer near which the datagram is lost, or `nil` if it is delivered.
    ///
    /// The page reads ``loss`` instead, but other readers of the records may rely on this field.
    var blockedBy: NodeID? { loss.map { $0 == .senderCutOff ? sender : receiver } }
}

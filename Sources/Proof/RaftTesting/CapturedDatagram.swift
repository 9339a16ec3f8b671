package import Raft

/// A datagram between two peers, as recorded by the ``DatagramProxy``.
package struct CapturedDatagram: Hashable, Sendable {
    /// The time at which the datagram reached the proxy.
    package let arrivalTime: Instant

    /// The sender and the intended receiver of the datagram.
    package let route: Route

    package let bytes: [UInt8]

    /// The sequence number that pairs a request with its reply, or `nil` if the datagram cannot be
    /// decoded as a Raft message.
    package let sequence: UInt64?

    /// The Raft message in the datagram, or `nil` if the datagram cannot be decoded as one.
    package let message: Message?

    /// Whether the proxy forwarded the datagram, possibly after a delay, instead of dropping it.
    package let isForwarded: Bool
}

/// The one-way network path from one peer to another.
package struct Route: Hashable, Sendable {
    package let from: NodeID

    package let to: NodeID

    package init(from: NodeID, to: NodeID) {
        self.from = from
        self.to = to
    }
}

/// The packet loss and delay that the proxy applies to the datagrams on a route.
package struct LinkQuality: Hashable, Sendable {
    /// The probability that a datagram is lost, from 0 to 1.
    package var loss: Double

    /// The range from which each datagram's delay is drawn at random, so that datagrams can
    /// overtake each other.
    package var delay: ClosedRange<Duration>

    package init(loss: Double = 0, delay: ClosedRange<Duration> = .zero ... .zero) {
        self.loss = loss
        self.delay = delay
    }

    /// A link that delivers every datagram without delay.
    package static let perfect = LinkQuality()

    /// A link that drops every datagram.
    package static let cut = LinkQuality(loss: 1)
}

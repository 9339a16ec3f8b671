package import Raft

/// A datagram from one peer to another that has passed the proxy.
package struct CapturedDatagram: Hashable, Sendable {
    /// When it reached the proxy.
    package let at: Instant

    /// Its sender and its receiver.
    package let route: Route

    package let bytes: [UInt8]

    /// The number of the request; `nil` if the datagram cannot be decoded.
    package let sequence: UInt64?

    /// The message; `nil` if the datagram cannot be decoded.
    package let message: Message?

    /// Whether it was forwarded, perhaps with a delay; false if it was lost.
    package let isForwarded: Bool
}

/// The path from one peer to another.
package struct Route: Hashable, Sendable {
    package let from: NodeID

    package let to: NodeID

    package init(from: NodeID, to: NodeID) {
        self.from = from
        self.to = to
    }
}

/// The quality of a route.
package struct LinkQuality: Hashable, Sendable {
    /// The probability that a datagram is lost, from 0 to 1.
    package var loss: Double

    /// How long a datagram takes; random for each, so that datagrams overtake each other.
    package var delay: ClosedRange<Duration>

    package init(loss: Double = 0, delay: ClosedRange<Duration> = .zero ... .zero) {
        self.loss = loss
        self.delay = delay
    }

    /// Everything arrives at once.
    package static let perfect = LinkQuality()

    /// Nothing arrives.
    package static let cut = LinkQuality(loss: 1)
}

/// The link through which a host sends to all other peers, with a limited bandwidth and a queue.
struct Uplink: Hashable, Sendable {
    let kilobitsPerSecond: Int64

    /// The longest time that a datagram may wait in the queue, in microseconds.
    ///
    /// A datagram that would have to wait longer is dropped.
    let longestQueue: Int64

    /// The time at which the last datagram in the queue will have been sent.
    private var busyUntil = TrueTime.zero

    /// The combined size of the Ethernet, IPv4 and UDP headers, in bytes.
    private static let headerBytes = 42

    init(kilobitsPerSecond: Int64, longestQueue: Int64) {
        self.kilobitsPerSecond = kilobitsPerSecond
        self.longestQueue = longestQueue
    }

    /// Queues a datagram of this size, and returns the time at which it will have been sent.
    ///
    /// The result is `nil` if the queue is full, so that the datagram is dropped.
    mutating func scheduleDeparture(ofBytes bytes: Int, at now: TrueTime) -> TrueTime? {
        let start = max(now, busyUntil)
        guard start - now <= longestQueue else { return nil }
        busyUntil = start + Int64(bytes + Self.headerBytes) * 8_000 / kilobitsPerSecond
        return busyUntil
    }
}

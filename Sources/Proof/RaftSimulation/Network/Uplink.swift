/// The link through which a host sends to all other peers: it has a bandwidth and a queue.
struct Uplink: Hashable, Sendable {
    let kilobitsPerSecond: Int64

    /// A datagram that would wait longer than this is dropped, in microseconds.
    let longestQueue: Int64

    /// When the last datagram in the queue has left.
    private var freeFrom = TrueTime.zero

    /// The headers of Ethernet, IPv4 and UDP, in bytes.
    private static let headerBytes = 42

    init(kilobitsPerSecond: Int64, longestQueue: Int64) {
        self.kilobitsPerSecond = kilobitsPerSecond
        self.longestQueue = longestQueue
    }

    /// Queues a datagram, and returns when it has left; `nil` if the queue is full.
    mutating func departure(of bytes: Int, at now: TrueTime) -> TrueTime? {
        let start = max(now, freeFrom)
        guard start - now <= longestQueue else { return nil }
        freeFrom = start + Int64(bytes + Self.headerBytes) * 8_000 / kilobitsPerSecond
        return freeFrom
    }
}

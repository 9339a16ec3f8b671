internal import Raft

/// Finds the peers that keep signing with counters that they have already used.
///
/// Suppose that peer 3 is at counter 900 when its machine is saved, and at 5,000 when the machine is
/// reverted. Its next 4,100 datagrams are dropped as replays, although the path works. This type only
/// lets the operator know why. Nothing here makes such a datagram count.
struct RepeatedCounters: Hashable, Sendable {
    private struct Series: Hashable {
        var count: Int
        var last: Instant
    }

    /// The repeats of each peer since its last accepted datagram.
    private var series: [NodeID: Series] = [:]

    /// How long a peer must have been silent before a repeat counts.
    ///
    /// A network that duplicates a datagram delivers the copy right after the original.
    static let silence = Duration.milliseconds(500)

    /// How many repeats make a peer suspect.
    private static let threshold = 3

    /// Counts a repeat, and returns whether the peer is suspect now.
    mutating func count(_ peer: NodeID, at now: Instant) -> Bool {
        let count = min(Self.threshold, (series[peer]?.count ?? 0) + 1)
        series[peer] = Series(count: count, last: now)
        return count == Self.threshold
    }

    /// Forgets the repeats of a peer, because one of its datagrams was accepted.
    mutating func reset(_ peer: NodeID) {
        if !series.isEmpty { series[peer] = nil }
    }

    /// The suspect peers whose repeats still arrive.
    func suspects(_ timing: Timing, at now: Instant) -> [NodeID] {
        let limit = max(.seconds(2), timing.heartbeatInterval * 3)
        return series.filter { $1.count == Self.threshold && now < $1.last + limit }.keys.sorted()
    }
}

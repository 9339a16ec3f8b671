internal import Raft

/// Finds the peers that keep signing datagrams with counters that they have already used.
///
/// Suppose that peer 3 is at counter 900 when a snapshot of its virtual machine is taken, and at
/// 5,000 when the machine is reverted to that snapshot. Its next 4,100 datagrams are dropped as
/// replays, although the network works. This type only lets the operator know why. It never causes
/// such a datagram to be accepted.
struct ReusedCounterDetector: Hashable, Sendable {
    private struct ReuseStreak: Hashable {
        var count: Int
        var last: Instant
    }

    /// For each peer, a count of the datagrams with reused counters since its last accepted
    /// datagram.
    private var streaks: [NodeID: ReuseStreak] = [:]

    /// How long a peer must have been silent before a reused counter is counted.
    ///
    /// This excludes datagrams that the network has duplicated, because such a copy arrives right
    /// after the original.
    static let minimumSilence = Duration.milliseconds(500)

    /// The number of reused counters after which a peer is suspected of having been reverted to a
    /// VM snapshot.
    private static let threshold = 3

    /// Counts a datagram with a reused counter.
    ///
    /// Returns whether its sender is now suspected of having been reverted to a VM snapshot.
    mutating func recordReusedCounter(from peer: NodeID, at now: Instant) -> Bool {
        let count = min(Self.threshold, (streaks[peer]?.count ?? 0) + 1)
        streaks[peer] = ReuseStreak(count: count, last: now)
        return count == Self.threshold
    }

    /// Resets the count for a peer, because one of its datagrams was accepted.
    mutating func resetStreak(of peer: NodeID) {
        if !streaks.isEmpty { streaks[peer] = nil }
    }

    /// Returns the peers that keep sending reused counters, which suggests that they were reverted
    /// to a VM snapshot.
    func peersReusingCounters(_ timing: Timing, at now: Instant) -> [NodeID] {
        let limit = max(.seconds(2), timing.heartbeatInterval * 3)
        return streaks.filter { $1.count == Self.threshold && now < $1.last + limit }.keys.sorted()
    }
}

/// Decides when a leader sends its next heartbeats.
///
/// The followers are divided into two groups, and each group has its own round of heartbeats. The
/// two rounds are half a period apart, which makes a failure of the leader visible sooner. The
/// first follower whose heartbeat is late notices the failure. On average, that takes half a period
/// with a single round, but only a quarter of a period with two rounds.
///
/// Both rounds start at the same time, because a new leader announces itself to all followers at
/// once. One round then drifts away from the other by using slightly longer intervals, which every
/// follower tolerates.
struct HeartbeatSchedule: Hashable, Sendable {
    /// The earliest time at which each round may send its next heartbeats.
    ///
    /// These times ensure that no follower receives more than ten heartbeats a second, even if the
    /// leader restarts or immediately wins another election.
    var next: [Instant]

    /// The most that one heartbeat is delayed in order to stagger the heartbeats to different
    /// followers.
    static let longestDrift = Duration.milliseconds(4)

    /// Creates a schedule whose first heartbeats are all due at `instant`.
    ///
    /// The followers normally get their heartbeats in two staggered rounds, so that they notice a
    /// failed leader sooner. One round is enough if there is only one follower. It is also enough
    /// if probing is off, because followers then do not react to a late heartbeat.
    init(from instant: Instant, followers: Int, _ timing: Timing) {
        next = Array(repeating: instant, count: timing.isProbing && followers > 1 ? 2 : 1)
    }

    /// Switches between one and two staggered rounds of heartbeats, depending on the number of
    /// followers and the timing.
    ///
    /// No heartbeat is moved to an earlier time.
    mutating func updateRoundCount(followers: Int, _ timing: Timing) {
        let wanted = HeartbeatSchedule(from: next.max() ?? .zero, followers: followers, timing)
        if wanted.next.count != next.count { self = wanted }
    }

    /// Makes both groups of followers due for a heartbeat at the same time, by postponing the
    /// earlier group.
    ///
    /// Call this when followers may have changed groups. Otherwise a follower that moved to the
    /// earlier group would receive its next heartbeat too soon.
    mutating func postponeEarlierRound() { postpone(until: next.max() ?? .zero) }

    var rounds: Range<Int> { next.indices }

    /// The time at which the earliest round is due.
    var deadline: Instant { min(next[0], next[next.count - 1]) }

    func isDue(_ round: Int, at now: Instant) -> Bool { now >= next[round] }

    /// Returns which round of heartbeats goes to the follower at `index` in the leader's list.
    func round(forFollowerAt index: Int) -> Int { index % next.count }

    /// Schedules the next heartbeats of a round that was sent just now.
    mutating func scheduleNextHeartbeats(_ round: Int, at now: Instant, _ period: Duration) {
        let other = next[next.count - 1 - round]
        let excess = max(other - now - period.half, .zero)
        let drift = next.count == 1 ? .zero : min(excess, HeartbeatSchedule.longestDrift)
        next[round] = now + period + drift
    }

    /// Postpones every round that is due before `instant` until then.
    mutating func postpone(until instant: Instant) { next = next.map { max($0, instant) } }
}

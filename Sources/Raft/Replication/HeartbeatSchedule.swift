/// When a leader sends its next heartbeats: in two rounds, half a period apart, each to half of the
/// followers.
///
/// The first follower whose heartbeat is late notices that the leader has died. With a single
/// round, that takes half a period on average, and with two rounds a quarter.
///
/// The rounds begin together, because a new leader tells everybody at once. Then they drift apart
/// through gaps that are a little longer than usual, which every follower tolerates.
struct HeartbeatSchedule: Hashable, Sendable {
    /// When the next heartbeats of each round may leave.
    ///
    /// A peer gets at most ten a second, even if this peer restarts, or wins another election at
    /// once.
    var next: [Instant]

    /// How much longer than usual a gap between two heartbeats may be.
    static let longestDrift = Duration.milliseconds(4)

    /// If the followers do not notice a late heartbeat anyway, one round is enough.
    init(from instant: Instant, followers: Int, _ timing: Timing) {
        next = Array(repeating: instant, count: timing.isProbing && followers > 1 ? 2 : 1)
    }

    /// Adds or drops the second round, and sends no heartbeat earlier than planned.
    mutating func adapt(followers: Int, _ timing: Timing) {
        let wanted = HeartbeatSchedule(from: next.max() ?? .zero, followers: followers, timing)
        if wanted.next.count != next.count { self = wanted }
    }

    /// Lets both rounds begin together again, because followers may move to the earlier one.
    mutating func align() { hold(until: next.max() ?? .zero) }

    var rounds: Range<Int> { next.indices }

    /// When the first round is due.
    var deadline: Instant { min(next[0], next[next.count - 1]) }

    func isDue(_ round: Int, at now: Instant) -> Bool { now >= next[round] }

    /// The round of the follower with this index among the others.
    func round(of index: Int) -> Int { index % next.count }

    /// Notes that a round was sent, and schedules the next one.
    mutating func noteSent(_ round: Int, at now: Instant, _ period: Duration) {
        let other = next[next.count - 1 - round]
        let excess = max(other - now - period.half, .zero)
        let drift = next.count == 1 ? .zero : min(excess, HeartbeatSchedule.longestDrift)
        next[round] = now + period + drift
    }

    /// Sends nothing before this instant.
    mutating func hold(until instant: Instant) { next = next.map { max($0, instant) } }
}

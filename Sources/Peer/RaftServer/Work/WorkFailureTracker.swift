package import Raft

/// Tracks the failures of the leader's work on this peer, and the backoff that follows them.
///
/// A failure has three consequences:
///
/// - The work is not started again before `backoffEnd`.
/// - If the peer hands over, its priority does not win it the leadership back before
///   `unpreferredUntil`.
/// - The *streak* of consecutive failures grows. Clients see a streak as a crash loop.
///
/// The two delays double with each failure, and are reset by a run that lasts a minute. The streak
/// ends when a run lasts twice as long as the last failed run. That required length is called the
/// *probation*.
package struct WorkFailureTracker: Hashable, Sendable {
    /// The earliest time at which the work may be started again after a failure.
    package var backoffEnd = Instant.zero

    /// Until this time, a leader should not hand over to this peer merely because this peer has a
    /// higher priority.
    package private(set) var unpreferredUntil = Instant.zero

    /// The backoff after the next failure.
    ///
    /// It doubles each time, until a run lasts long enough to count as healthy.
    private var nextBackoff = WorkFailureTracker.backoffRange.lowerBound

    /// How long this peer will wait before it takes the leadership back, the next time that it
    /// hands over after a failure.
    ///
    /// The delay doubles with each failure, and only a long run on this peer resets it. Otherwise,
    /// a broken machine with a high priority would take the work away from a healthy machine every
    /// minute.
    private var nextPreemptionDelay = WorkFailureTracker.preemptionDelayRange.lowerBound

    /// The latest term that was passed to `recordBadLinks(in:at:)`.
    private var lastTermWithBadLinks = Term.zero

    /// Whether this peer has had bad links since its last run of a minute.
    private var hasHadBadLinks = false

    /// When the streak of failures was last extended.
    ///
    /// The value is `nil` if there is no streak that could expire.
    private var streakUpdateTime: Instant?

    /// The hand-overs that this peer has seen since its own last failure.
    private var handOvers = HandOverTracker()

    /// How many runs in a row have failed.
    private var streakLength: UInt64 = 0
    /// How long a run must last to end the streak of failures.
    private var probation = Duration.zero

    /// The shortest and the longest backoff before the work is restarted or a failed cleanup is
    /// retried.
    package static let backoffRange = Duration.milliseconds(100)...Duration.seconds(10)

    private static let preemptionDelayRange = Duration.seconds(10)...Duration.seconds(1_000)

    /// How long a streak of failures is remembered after it was last extended.
    private static let streakLifetime = Duration.seconds(60)

    /// The bounds of the probation, which is how long a run must last to end a streak of failures.
    ///
    /// Within these bounds, the probation is twice the length of the last failed run.
    package static let probationRange = Duration.seconds(5)...Duration.seconds(60)

    package init() {}

    /// Resets the failure streak and the backoff if the work has run for at least a minute.
    package mutating func resetIfHealthy(afterRunOf length: Duration) {
        if length >= Self.probationRange.upperBound {
            streakLength = 0
            resetBackoff()
        }
    }

    /// Records the end of a run of the leader's work.
    ///
    /// A failure extends the streak of failures. A run that did not fail ends the streak, if it
    /// lasted at least as long as `probation`.
    package mutating func recordRun(lasting length: Duration, hasFailed: Bool) {
        if hasFailed {
            streakLength += 1
            probation = min(
                max(length * 2, Self.probationRange.lowerBound), Self.probationRange.upperBound)
        } else if length >= probation {
            streakLength = 0
        }
    }

    /// Counts a crash without starting a backoff, because something else, such as systemd, restarts
    /// the work.
    package mutating func countCrash(after length: Duration, at now: Instant) {
        resetIfHealthy(afterRunOf: length)
        recordRun(lasting: length, hasFailed: true)
        streakUpdateTime = now
        handOvers = HandOverTracker()
    }

    /// Returns how many times in a row the work has failed, or `nil` if it is not in a crash loop.
    ///
    /// `length` is how long the current run has lasted. Once that reaches `probation`, the crash
    /// loop is over.
    package func consecutiveFailures(currentRun length: Duration, at now: Instant) -> UInt64? {
        streakLength > 1 && length < probation && !hasStreakExpired(at: now) ? streakLength : nil
    }

    private func hasStreakExpired(at now: Instant) -> Bool {
        guard let lastUpdate = streakUpdateTime else { return true }
        return now - lastUpdate >= Self.streakLifetime
    }

    /// Forgets the streak of failures and its backoff once they are outdated.
    ///
    /// Call this in every step.
    ///
    /// A streak is outdated if it has not been extended for a minute. It is also outdated if
    /// another peer has run the work and handed over without failing.
    package mutating func forgetFailureStreakIfOutdated(_ node: RaftNode, at now: Instant) {
        guard let lastUpdate = streakUpdateTime else { return }
        // Work that crashes every 10 s takes over a minute to go around seven peers. So the streak
        // is kept alive for as long as no other peer outlasts the probation either.
        if handOvers.observeLeader(node), now - lastUpdate < probation { streakUpdateTime = now }
        // On a leader the streak does not expire, because the outcome of the current run is still
        // open. With `--check-grace 2m`, a service that never passes its check fails only every two
        // minutes, and that is still a streak.
        let isOutdated =
            node.isLeader
            ? handOvers.hasPeerHandedOverWithoutFailure(node, at: now) : hasStreakExpired(at: now)
        guard isOutdated else { return }
        streakUpdateTime = nil
        streakLength = 0
        nextBackoff = Self.backoffRange.lowerBound
        backoffEnd = min(backoffEnd, now + nextBackoff)
    }

    /// Starts the backoff that follows a failure, and doubles the delays for the next failure.
    package mutating func beginBackoff(handsOver: Bool, at now: Instant) {
        backoffEnd = now + nextBackoff
        if handsOver { avoidPreempting(until: now + nextPreemptionDelay) }
        nextBackoff = min(nextBackoff * 2, Self.backoffRange.upperBound)
        doublePreemptionDelay()
        streakUpdateTime = now
        handOvers = HandOverTracker()
    }

    /// Delays this peer's return to the leadership if its links keep costing it the lease.
    ///
    /// Call this in every step with `RaftServer.lastTermWithBadLinks`. The first such term counts as
    /// an accident. Each further one doubles the delay, but is no failure and delays no restart.
    package mutating func recordBadLinks(in term: Term, at now: Instant) {
        guard term > lastTermWithBadLinks else { return }
        lastTermWithBadLinks = term
        if hasHadBadLinks {
            avoidPreempting(until: now + nextPreemptionDelay)
            doublePreemptionDelay()
        }
        hasHadBadLinks = true
    }

    private mutating func doublePreemptionDelay() {
        nextPreemptionDelay = min(nextPreemptionDelay * 2, Self.preemptionDelayRange.upperBound)
    }

    package mutating func avoidPreempting(until end: Instant) {
        unpreferredUntil = max(unpreferredUntil, end)
    }

    package mutating func cancelBackoff() {
        backoffEnd = .zero
        resetBackoff()
    }

    private mutating func resetBackoff() {
        nextBackoff = Self.backoffRange.lowerBound
        nextPreemptionDelay = Self.preemptionDelayRange.lowerBound
        hasHadBadLinks = false
    }
}

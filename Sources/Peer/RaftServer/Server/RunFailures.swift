package import Raft

/// The failures of the leader's work on this peer, and the pauses that follow them.
package struct RunFailures: Hashable, Sendable {
    /// The last failure, until the work has succeeded on this peer.
    package var last: Fitness.Failure?

    package var pauseEnd = Instant.zero

    /// Until when no leader should hand over to this peer for its priority alone.
    package private(set) var unpreferredUntil = Instant.zero

    /// Each pause is twice as long as the last, until a run was long enough to be healthy.
    private var nextPause = RunFailures.pauses.lowerBound

    /// How long this peer does not preempt after its next resignation.
    ///
    /// It doubles like the pause, but only a long run on this peer resets it. Otherwise a preferred
    /// machine that stays broken would take the work away from a healthy one every minute.
    private var nextPreemptionDelay = RunFailures.preemptionDelays.lowerBound

    /// When the series was last continued; `nil` if there is nothing to forget.
    private var continuedAt: Instant?

    /// The hand-overs between peers since the last failure on this peer.
    private var handOvers = HandOvers()

    /// How many runs in a row have failed, and how long a run must last to end that series.
    private var series: UInt64 = 0
    private var probation = Duration.zero

    /// The pauses before a restart, or before a clean-up is repeated: the first and the longest.
    package static let pauses = Duration.milliseconds(100)...Duration.seconds(10)

    private static let preemptionDelays = Duration.seconds(10)...Duration.seconds(1_000)

    /// The age at which a series of failures no longer counts.
    private static let seriesLifetime = Duration.seconds(60)

    /// Work no longer counts as failing once it has run for twice as long as the last time,
    /// within these limits.
    package static let probations = Duration.seconds(5)...Duration.seconds(60)

    package init() {}

    /// Begins with the shortest pause again, if a run has outlasted every probation.
    package mutating func reset(afterRunOf length: Duration) {
        if length >= Self.probations.upperBound {
            series = 0
            resetBackoff()
        }
    }

    package mutating func count(runOf length: Duration, hasFailed: Bool) {
        if hasFailed {
            series += 1
            probation = min(max(length * 2, Self.probations.lowerBound), Self.probations.upperBound)
        } else if length >= probation {
            series = 0
        }
    }

    /// Counts a failure after which the work is restarted without this peer's help.
    package mutating func countCrash(after length: Duration, at now: Instant) {
        reset(afterRunOf: length)
        count(runOf: length, hasFailed: true)
        continuedAt = now
        handOvers = HandOvers()
    }

    /// How often in a row the work has failed; `nil` unless it keeps failing, although its
    /// present run has lasted this long.
    package func inRow(despiteRunOf length: Duration, at now: Instant) -> UInt64? {
        series > 1 && length < probation && !isOld(at: now) ? series : nil
    }

    private func isOld(at now: Instant) -> Bool {
        guard let continuedAt else { return true }
        return now - continuedAt >= Self.seriesLifetime
    }

    /// Forgets the series and its pause when it is a minute old, or when another peer has since run
    /// the work and handed over without failing.
    ///
    /// The owner calls this in every turn. ``last`` stays, so that every other peer is still tried
    /// before this one.
    package mutating func forgetIfOutdated(_ node: RaftNode, at now: Instant) {
        guard let continuedAt else { return }
        // Work that crashes every 10 s takes over a minute to go round seven peers. So the series
        // stays young as long as no other peer outlasts the probation either.
        if handOvers.observe(node), now - continuedAt < probation { self.continuedAt = now }
        // A leader waits for the outcome of its run. With `--check-grace 2m`, a service that never
        // passes its check fails only every two minutes, and that is still a series.
        let isOutdated = node.isLeader ? handOvers.findSuccess(node, at: now) : isOld(at: now)
        guard isOutdated else { return }
        self.continuedAt = nil
        series = 0
        nextPause = Self.pauses.lowerBound
        pauseEnd = min(pauseEnd, now + nextPause)
    }

    /// Begins the pause after a failure.
    package mutating func pause(after failure: Fitness.Failure, handsOver: Bool, at now: Instant) {
        pauseEnd = now + nextPause
        // A standby that fails without a lease is only warming.
        if failure.term != .zero {
            note(failure, unpreferredUntil: handsOver ? now + nextPreemptionDelay : .zero)
        }
        nextPause = min(nextPause * 2, Self.pauses.upperBound)
        nextPreemptionDelay = min(nextPreemptionDelay * 2, Self.preemptionDelays.upperBound)
        continuedAt = now
        handOvers = HandOvers()
    }

    package mutating func note(_ failure: Fitness.Failure, unpreferredUntil end: Instant = .zero) {
        last = failure
        unpreferredUntil = max(unpreferredUntil, end)
    }

    package mutating func endPause() {
        pauseEnd = .zero
        resetBackoff()
    }

    private mutating func resetBackoff() {
        nextPause = Self.pauses.lowerBound
        nextPreemptionDelay = Self.preemptionDelays.lowerBound
    }
}

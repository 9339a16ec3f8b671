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

    /// How many runs in a row have failed, and how long a run must last to end that series.
    private var series: UInt64 = 0
    private var probation = Duration.zero

    /// The pauses before a restart, or before a clean-up is repeated: the first and the longest.
    package static let pauses = Duration.milliseconds(100)...Duration.seconds(10)

    /// How long this peer does not preempt after a resignation, as a multiple of the pause
    /// before a restart: from 10 s to 1,000 s.
    private static let resignation = 100

    /// Work no longer counts as failing once it has run for twice as long as the last time,
    /// within these limits.
    package static let probations = Duration.seconds(5)...Duration.seconds(60)

    package init() {}

    /// Begins with the shortest pause again, if a run has outlasted every probation.
    package mutating func reset(afterRunOf length: Duration) {
        if length >= Self.probations.upperBound {
            (nextPause, series) = (Self.pauses.lowerBound, 0)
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

    /// How often in a row the work has failed; `nil` unless it keeps failing, although its
    /// present run has lasted this long.
    package func inRow(despiteRunOf length: Duration) -> UInt64? {
        series > 1 && length < probation ? series : nil
    }

    /// Begins the pause after a failure.
    package mutating func pause(after failure: Fitness.Failure, handsOver: Bool, at now: Instant) {
        pauseEnd = now + nextPause
        // A standby that fails without a lease is only warming.
        if failure.term != .zero {
            note(failure, unpreferredUntil: handsOver ? now + nextPause * Self.resignation : .zero)
        }
        nextPause = min(nextPause * 2, Self.pauses.upperBound)
    }

    package mutating func note(_ failure: Fitness.Failure, unpreferredUntil end: Instant = .zero) {
        (last, unpreferredUntil) = (failure, max(unpreferredUntil, end))
    }

    package mutating func endPause() { (pauseEnd, nextPause) = (.zero, Self.pauses.lowerBound) }
}

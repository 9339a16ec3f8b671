package import Raft
package import RaftWire

/// What a peer remembers about its own runs of the leader's work, in `raftd` and in the library.
///
/// `RunOutcome` says what the end of a run counts as. A crash has four consequences:
///
/// - The `health` shows a failure until a later run is proven, so other peers rank before this one.
/// - The work is not started again before `backoffEnd`.
/// - If the peer hands over, its priority does not win it the leadership back for a while, which
///   the `PlacementPolicy` decides from the events of this history.
/// - The *streak* of consecutive failures grows. Clients see a streak as a crash loop.
///
/// The backoff doubles with each failure, and is reset by a run that lasts a minute, as is the
/// streak. Clients stop seeing the streak earlier, once a run has lasted twice as long as the last
/// failed run. That required length is called the *probation*.
///
/// Suppose that the service crashes twice on peer 1 under `--on-exit restart`, each time after 4 s.
/// It restarts after 100 ms, and then after 200 ms. `exits`, `health.failedRuns` and the streak are
/// now 2, so clients see a crash loop until the third run has lasted 8 s. Under `--on-exit resign`,
/// peer 1 hands over after the first crash, and the second one enters the history of its successor.
/// A unit that systemd restarts stays until the guard's `UnitRestartTracker` gives up.
///
/// Nothing here is saved to disk. `RecentRuns` tells the next leaders where the work has failed.
package struct RunHistory: Hashable, Sendable {
    /// How many runs have ended with an outcome that counts as an exit.
    package private(set) var exits: UInt64 = 0

    /// How many of the `exits` were those of a standby, which runs ahead of time without a lease.
    package private(set) var standbyExits: UInt64 = 0
    package private(set) var wasLastRunStandby = false

    private var healthTracker: ServiceHealthTracker

    /// When systemd last restarted a crashed unit of the current run, or `nil` if it has not.
    private var lastUnitCrash: Instant?

    /// The term of the last run, if the guard ended that run because the lease was not renewed.
    private var lateRenewalTerm: Term?

    /// The earliest time at which the work may be started again after a failure.
    package private(set) var backoffEnd = Instant.zero

    /// What has happened since the last call of `takeEvents()`.
    private var events: [RunEvent] = []

    /// The backoff after the next failure.
    ///
    /// It doubles each time, until a run lasts long enough to count as healthy.
    private var nextBackoff = RunHistory.backoffRange.lowerBound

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

    /// How long a run must last to reset the delays that earlier failures have caused.
    static let healthyRunLength = probationRange.upperBound

    /// How long a streak of failures is remembered after it was last extended.
    private static let streakLifetime = Duration.seconds(60)

    /// The bounds of the probation, which is how long a run must last to end a streak of failures.
    ///
    /// Within these bounds, the probation is twice the length of the last failed run.
    private static let probationRange = Duration.seconds(5)...Duration.seconds(60)

    package init(hasCheck: Bool) { healthTracker = ServiceHealthTracker(hasCheck: hasCheck) }

    /// The evidence from the runs, to which the caller adds what it knows about the machine.
    package var health: ServiceHealth { healthTracker.health }

    /// Returns the events that the caller has yet to report to its `RaftServer`.
    package mutating func takeEvents() -> [RunEvent] {
        defer { events = [] }
        return events
    }

    /// Returns how long the run that began at `start` has been up since its units last crashed.
    private func uptime(since start: Instant, at now: Instant) -> Duration {
        now - (lastUnitCrash ?? start)
    }

    private func assertInvariants() {
        assert(standbyExits <= exits, "a standby's exit counts as an exit")
        assert(streakLength <= exits, "only an exit extends the streak")
        assert(streakLength == 0 || streakUpdateTime != nil, "every streak can expire")
        assert(streakLength == 0 || Self.probationRange ~= probation, "a run can end every streak")
    }
}

// The end of a run.
extension RunHistory {
    /// The facts about an ended run that matter in addition to its outcome.
    package struct Run: Sendable {
        /// The term of the run's lease, which is zero for a waiting standby.
        let term: Term
        let start: Instant
        /// Whether the peer had ordered the run to stop.
        package var wasStopping = false
        /// Whether the service has a health check, and has never passed it in this run.
        package var hasNeverPassedCheck = false
        /// When the run was last seen to work, if its health check has ended it.
        ///
        /// Any other run counts as healthy until its end. A worker that exits every four minutes,
        /// and is checked every five, would otherwise be in a crash loop.
        package var healthyUntil: Instant?

        package init(in term: Term, since start: Instant) {
            self.term = term
            self.start = start
        }
    }

    /// Records the end of a run, and returns whether a backoff has begun.
    ///
    /// `handsOver` says whether the peer gives up the leadership if the run has failed.
    @discardableResult
    package mutating func recordEnd(
        of run: Run, as outcome: RunOutcome, handsOver: Bool, at now: Instant
    ) -> Bool {
        defer { assertInvariants() }
        count(outcome, in: run.term, at: now)
        wasLastRunStandby = run.term == .zero
        // A run that has never passed its health check is not healthy, however long it lasted.
        // A standby is exempt from that rule.
        if !run.hasNeverPassedCheck || wasLastRunStandby {
            resetIfHealthy(afterRunOf: uptime(since: run.start, at: run.healthyUntil ?? now))
        }
        updateStreak(after: outcome, lasting: now - run.start)
        lastUnitCrash = nil

        let nextStep = outcome.consequences.nextStep
        let wasRenewalLateBefore = lateRenewalTerm == run.term
        lateRenewalTerm = nextStep == .delayIfRepeated ? run.term : nil
        guard !run.wasStopping else { return false }
        switch nextStep {
        case .carryOn: return false
        case .delayIfRepeated:
            if wasRenewalLateBefore { backoffEnd = now + Self.backoffRange.lowerBound }
            return wasRenewalLateBefore
        case .followExitPolicy, .restart, .handOver:
            beginBackoff(handsOver: handsOver, in: run.term, at: now)
            return true
        }
    }

    /// Records that the work could not be started, which begins a backoff but extends no streak.
    package mutating func recordFailedStart(in term: Term, at now: Instant) {
        count(.failedStart, in: term, at: now)
        beginBackoff(handsOver: true, in: term, at: now)
        assertInvariants()
    }

    /// Records the crash of a unit, which needs no backoff because systemd restarts the unit.
    package mutating func recordUnitCrash(in run: Run, at now: Instant) {
        let uptime = uptime(since: run.start, at: now)
        count(.restartedBySystemd, in: run.term, at: now)
        resetIfHealthy(afterRunOf: uptime)
        updateStreak(after: .restartedBySystemd, lasting: uptime)
        renewStreak(at: now)
        lastUnitCrash = now
        assertInvariants()
    }

    /// Adds an outcome to the counters and the health.
    private mutating func count(_ outcome: RunOutcome, in term: Term, at now: Instant) {
        let isStandby = term == .zero
        if outcome.counts(as: .exit) {
            exits += 1
            if isStandby { standbyExits += 1 }
        }
        guard !isStandby else { return }
        events.append(outcome.counts(as: .failedRun) ? .failed : .stopped)
        if outcome.counts(as: .failedRun) {
            let isStart = outcome == .failedStart || outcome == .systemdSilent
            let failure = Fitness.ServiceFailure(isStart ? .start : .run, in: term)
            healthTracker.handle(.failed(failure), at: now)
        } else if outcome.counts(as: .disqualification) {
            disqualify(in: term, at: now)
        } else {
            healthTracker.handle(.stopped, at: now)
        }
    }
}

// What changes the health, other than the end of a run.
extension RunHistory {
    /// Advances the trial of the run that began at `start`, and must be called in every full step.
    ///
    /// After a crash loop, even a healthy run is proven only at the end of its probation.
    package mutating func recordRunning(since start: Instant, isHealthy: Bool, at now: Instant) {
        let isOnProbation = consecutiveFailures(runningSince: start, at: now) != nil
        healthTracker.handle(.running(isHealthy: isHealthy && !isOnProbation), at: now)
    }

    /// Advances the failback's healthy minute to the time when the run was last seen to work.
    ///
    /// Call this in every full step in which the run is healthy.
    package mutating func recordSeenWorking(at time: Instant) {
        // A pass from before a unit's crash must not begin the next minute.
        if time >= lastUnitCrash ?? time { events.append(.worked(until: time)) }
    }

    /// Records that a unit of the current run is not active.
    ///
    /// Usually systemd is starting the unit. During a pause, the operator has stopped it.
    package mutating func recordInactiveUnit(isPaused: Bool, at now: Instant) {
        healthTracker.handle(isPaused ? .stopped : .activating, at: now)
    }

    package mutating func recordFailedMachineCheck(at now: Instant) {
        healthTracker.handle(.machineCheckFailed, at: now)
        events.append(.failed)
    }

    package mutating func recordHandOverAfterFailedCheck(in term: Term) {
        events.append(.handsOverAfterFailedCheck(in: term))
    }

    package mutating func forgetFailedStart(at now: Instant) {
        healthTracker.handle(.startRepaired, at: now)
    }

    /// Makes this peer rank as if the work had failed in `term`, without counting a failed run.
    package mutating func disqualify(in term: Term, at now: Instant) {
        healthTracker.handle(.disqualified(term), at: now)
    }
}

// The streak of failures.
extension RunHistory {
    /// Returns how many times in a row the work has failed, or `nil` if it is not in a crash loop.
    ///
    /// The crash loop is over once the current run, which began at `start`, outlasts `probation`.
    package func consecutiveFailures(runningSince start: Instant, at now: Instant) -> UInt64? {
        guard streakLength > 1, !hasStreakExpired(at: now) else { return nil }
        return uptime(since: start, at: now) < probation ? streakLength : nil
    }

    /// Resets the failure streak and the backoff if the work has run for at least a minute.
    private mutating func resetIfHealthy(afterRunOf length: Duration) {
        if length >= Self.healthyRunLength {
            streakLength = 0
            nextBackoff = Self.backoffRange.lowerBound
        }
    }

    /// Extends the streak after an exit, or ends it after another run that has lasted long enough.
    private mutating func updateStreak(after outcome: RunOutcome, lasting length: Duration) {
        if outcome.counts(as: .exit) {
            streakLength += 1
            probation = min(
                max(length * 2, Self.probationRange.lowerBound), Self.probationRange.upperBound)
        } else if length >= probation {
            streakLength = 0
        }
    }

    /// Keeps what happened before a new failure from making the streak outdated.
    private mutating func renewStreak(at now: Instant) {
        streakUpdateTime = now
        handOvers = HandOverTracker()
    }

    private func hasStreakExpired(at now: Instant) -> Bool {
        guard let lastUpdate = streakUpdateTime else { return true }
        return now - lastUpdate >= Self.streakLifetime
    }

    /// Forgets the streak of failures and its backoff once they are outdated.
    ///
    /// Call this in every full step.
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
        assertInvariants()
    }
}

// The delays before the next start, and before this peer takes the leadership back.
extension RunHistory {
    /// Starts the backoff that follows a failure, and doubles it for the next failure.
    private mutating func beginBackoff(handsOver: Bool, in term: Term, at now: Instant) {
        backoffEnd = now + nextBackoff
        // A waiting standby has term zero, and no leadership to hand over.
        if handsOver, term != .zero { events.append(.handsOverAfterFailure(in: term)) }
        nextBackoff = min(nextBackoff * 2, Self.backoffRange.upperBound)
        renewStreak(at: now)
    }

    /// Cancels the delays that the failed starts of the guard have caused.
    package mutating func recordGuardRepair() {
        backoffEnd = .zero
        nextBackoff = Self.backoffRange.lowerBound
        events.append(.guardRepaired)
    }
}

internal import Raft

/// Decides when to run the health check, and counts its consecutive failures.
///
/// The guard calls `advance(at:)` to learn whether to start a check or to kill one that has timed
/// out, and `recordCheckEnd(_:at:)` when the check's process has exited. Both methods return a
/// result if `raftd` has to hear about it. Once `hasReachedFailureLimit` is true, the guard stops
/// the service. The exception is `--check-on all`, where the guard only reports the results.
///
/// Failures do not count during a grace period after the start, which the first pass ends early.
/// Suppose that peer 1 starts a server that needs 4.5 s to load, with the default settings: one
/// check per second, a limit of 3 failures, and a grace period of 10 s.
///
/// - The checks at 1, 2, 3 and 4 s fail, and are ignored. Without the grace period, the guard would
///   stop the server at 3 s. The same would happen on peers 2 and 3, so the server would never
///   finish loading anywhere.
/// - The check at 5 s passes, which ends the grace period.
/// - If the server then breaks, the checks at 6, 7 and 8 s count, and the guard stops the server at
///   8 s. If `keepFullGracePeriod()` had been called, only the failures from 10 s on would count.
///
/// *Extra checks* between the regular ones look for the first pass, so that `raftctl drain` does not
/// have to wait for a long interval. Their pass resets the count of failures, and lets `raftd`
/// prove the run, but it does not end the grace period. Their failures do not count, and they are
/// killed when a regular check is due. With an interval of 30 s, a server that loads for 45 s fails
/// only the regular check at 30 s. An extra check sees it work at about 45 s, and the next regular
/// one still comes at 60 s.
struct HealthCheckSchedule: Hashable, Sendable {
    private enum Phase: Hashable {
        /// No check is running, and the next one starts at `until`.
        case waiting(until: Instant)
        /// A check is running, and times out at `timeoutAt`.
        ///
        /// The guard plans to wake up at `nextWakeUp`. If it wakes up much later, the machine was
        /// suspended in the meantime.
        case running(timeoutAt: Instant, nextWakeUp: Instant)
        /// The guard has killed the check, and is waiting for its process to exit.
        ///
        /// The kernel may be unable to end the process. If it is still there at `next`, that counts
        /// as one more timed-out check.
        case killed(next: Instant)
    }

    private let plan: HealthCheckPlan
    private var graceEndTime: Instant
    /// Whether checks are switched off, because the operator has paused the peer or a unit is not
    /// active.
    private var isDisabled = false
    /// Whether the checks of the machine go on during a pause, in which no failure counts.
    private(set) var isOnlyObserving = false
    private var phase: Phase
    /// Whether the checks test the machine (`--check-on all`), and not a run of the service.
    private let isOfMachine: Bool
    /// When the next regular check is due.
    ///
    /// Checks of the machine start one interval apart. A run's check starts one interval after the
    /// previous regular one has ended.
    private var nextRegularStart: Instant
    private var consecutiveFailures: UInt32 = 0
    private var lastCheckStart = Instant.zero
    /// The report that dates the check which has just ended, until `takeReports(of:)` returns it.
    private var pendingReport: GuardReport?
    /// The failure of the check which has just ended, if it gives no result, and until then too.
    private var ignoredFailure: TaskFailure?

    /// When extra checks may start, or `nil` if none is needed.
    private var extraChecksPeriod: Range<Instant>?
    /// Whether the latest check is an extra one.
    private var isExtraCheck = false

    /// The time between two extra checks, which is shorter during `HealthCheckPlan.quickChecksTime`.
    private static let extraCheckInterval = Duration.seconds(1)
    private static let quickCheckInterval = Duration.milliseconds(200)

    /// Whether the last result that was reported to `raftd` is a pass.
    private var isPassing = false

    /// Whether a regular check has passed since the grace period began, which normally ends it.
    private(set) var hasPassed = false

    /// Whether the grace period lasts its full length, even if a check passes.
    private var keepsFullGracePeriod = false

    /// Whether the running check was started before the current grace period began.
    ///
    /// Such a check may have tested the previous process of a restarted unit, so its pass is
    /// ignored.
    private var isOutdated = false

    /// Whether the machine was suspended during the current check, as happens when a virtual
    /// machine is frozen.
    private var wasMachineSuspended = false

    /// How many failed checks have been excused since the last pass.
    ///
    /// A failure is excused if the machine was suspended during the check.
    private var excusedFailures = 0

    /// How many failed checks in a row may be ignored because the machine was suspended during
    /// them.
    ///
    /// The count starts over when a check passes. Without a limit, a machine that stalls all the
    /// time would keep running a broken service.
    private static let maxExcusedFailures = 5

    /// How often the guard wakes up during a health check, to detect that the machine was
    /// suspended.
    ///
    /// A wake-up that is late by more than this interval counts as a suspension.
    ///
    /// A suspension of up to two intervals can go unnoticed. The interval is at most a quarter of
    /// the check's timeout, so such a suspension costs the check at most half of its time.
    private var wakeUpInterval: Duration { min(.milliseconds(100), plan.timeout / 4) }

    /// What the guard has to do next about the health check.
    enum Action: Hashable {
        case start
        /// Kill the check, because it has timed out.
        ///
        /// The result is `nil` if the failure does not have to be reported.
        case kill(HealthCheckResult?)
        case nothing
    }

    /// Creates the schedule for a service that starts now, beginning with a grace period.
    init(_ plan: HealthCheckPlan, from now: Instant) {
        self.plan = plan
        graceEndTime = now + plan.startupGrace
        isOfMachine = false
        nextRegularStart = now + plan.interval
        phase = .waiting(until: nextRegularStart)
    }

    /// Creates the schedule for checks that test the machine whether or not it leads (`--check-on
    /// all`).
    ///
    /// These checks begin immediately, and keep their rate even if they are slow. They have a grace
    /// period only after a pause.
    init(ofMachine plan: HealthCheckPlan, from now: Instant) {
        self.plan = plan
        graceEndTime = now
        isOfMachine = true
        nextRegularStart = now
        phase = .waiting(until: now)
    }

    private func assertInvariants() {
        assert(!isOnlyObserving || isOfMachine, "a pause turns the checks of a run off")
        assert(!isOnlyObserving || !plan.runsAsRoot, "a pause turns a check as root off")
        assert(!keepsFullGracePeriod || !isOfMachine, "only a run needs its full grace period")
        assert(!isDisabled || !isPassing, "a pass needs a check that could withdraw it")
        assert(!isDisabled || !hasPassed, "no pass counts while the checks are off")
        assert(!isDisabled || consecutiveFailures == 0, "no failure counts while they are off")
        assert(!isPassing || consecutiveFailures == 0, "a counted failure withdraws the pass")
        assert(!isPassing || extraChecksPeriod == nil, "extra checks end with the awaited pass")
        assert(excusedFailures <= Self.maxExcusedFailures, "a stalling machine has few excuses")
        if case .running(let timeoutAt, _) = phase, isExtraCheck {
            assert(timeoutAt <= nextRegularStart, "an extra check delays no regular one")
        }
    }

    /// Resets the failure count and begins a new grace period.
    ///
    /// If `isDisabled` is true, no further check starts until the next call of this method.
    mutating func restart(isDisabled: Bool, at now: Instant) {
        self.isDisabled = isDisabled
        // A unit that replaces its main process stays active, so `raftd` keeps relying on the last
        // pass. In that case `isPassing` stays true, so that the next failure is reported even
        // during the new grace period.
        if isDisabled { isPassing = false }
        consecutiveFailures = 0
        hasPassed = false
        isOutdated = isRunning
        keepsFullGracePeriod = false
        graceEndTime = now + plan.startupGrace
        nextRegularStart = now + plan.interval
        endExtraChecks()
        // An extra check that survives its kill must not count before the new regular time.
        if case .killed = phase, isExtraCheck { markKilled(at: now) }
        // With the default interval, a run's regular checks come as often as extra ones would.
        if !isOfMachine, !isDisabled, !isPassing, plan.interval > Self.extraCheckInterval {
            beginExtraChecks(at: now)
        }
        assertInvariants()
    }

    /// Begins or ends a pause for the checks of `--check-on all`.
    mutating func setMachineChecksPaused(_ isPaused: Bool, at now: Instant) {
        defer { assertInvariants() }
        isOnlyObserving = isPaused && !plan.runsAsRoot
        guard !isOnlyObserving else { return }
        restart(isDisabled: isPaused, at: now)
        // `raftd` needs a new pass before it calls this peer ready.
        isPassing = false
    }

    /// Checks at once, and repeats that until a check that has begun from now on passes.
    ///
    /// That pass is reported even if the previous check has passed too.
    mutating func beginExtraChecks(at now: Instant) {
        isPassing = false
        extraChecksPeriod = now..<now + plan.longestStart
        if case .waiting = phase { phase = .waiting(until: now) }
        assertInvariants()
    }

    mutating func endExtraChecks() {
        extraChecksPeriod = nil
        if case .waiting = phase { phase = .waiting(until: nextRegularStart) }
    }

    /// Makes the current grace period last its full length, even if a check passes.
    mutating func keepFullGracePeriod() {
        keepsFullGracePeriod = true
        assertInvariants()
    }

    /// Ignores the result of the running check, which the guard is killing for a reason other than
    /// a timeout.
    mutating func discardRunningCheck(at now: Instant) {
        if isRunning { markKilled(at: now) }
    }

    private mutating func markKilled(at now: Instant) {
        // An extra check that cannot be killed counts when the regular one would have timed out.
        let regularLimit = isExtraCheck ? nextRegularStart + plan.timeout : now
        phase = .killed(next: max(now + plan.interval, regularLimit))
    }

    /// When `advance(at:)` has to be called next.
    ///
    /// The value is `nil` while checks are disabled and none is running.
    var deadline: Instant? {
        switch phase {
        case .waiting(let until): isDisabled ? nil : until
        case .running(let limit, let nextWakeUp): min(limit, nextWakeUp)
        case .killed(let next): next
        }
    }

    /// Whether a check is running and was not killed.
    var isRunning: Bool { if case .running = phase { true } else { false } }

    /// Whether the number of consecutive failed checks has reached the configured limit.
    ///
    /// The guard then stops the service, unless the check runs on all peers (`--check-on all`).
    var hasReachedFailureLimit: Bool { consecutiveFailures >= plan.failures }

    /// Returns whether it is time to start a check, or to kill one that has timed out.
    mutating func advance(at now: Instant) -> Action {
        defer { assertInvariants() }
        detectMachineSuspension(at: now)
        switch phase {
        case .waiting(let until) where now >= until && !isDisabled:
            startCheck(at: now)
            return .start
        case .running(let limit, _) where now >= limit, .killed(next: let limit) where now >= limit:
            // A check that has survived its kill takes the place of the next regular one.
            if !isRunning { isExtraCheck = false }
            markKilled(at: now)
            return .kill(recordFailure(.tookTooLong, at: now))
        case .waiting, .running, .killed: return .nothing
        }
    }

    private mutating func startCheck(at now: Instant) {
        var limit = now + plan.timeout
        isExtraCheck = now < nextRegularStart
        if isExtraCheck {
            limit = min(limit, nextRegularStart)
        } else if isOfMachine {
            nextRegularStart = now + plan.interval
        }
        phase = .running(timeoutAt: limit, nextWakeUp: now + wakeUpInterval)
        lastCheckStart = now
        wasMachineSuspended = false
        isOutdated = false
    }

    private mutating func scheduleNextCheck(after now: Instant) {
        if !isOfMachine, !isExtraCheck { nextRegularStart = now + plan.interval }
        phase = .waiting(until: nextRegularStart.orEarlier(nextExtraStart(after: now)))
    }

    private func nextExtraStart(after now: Instant) -> Instant? {
        guard let period = extraChecksPeriod, now < period.upperBound else { return nil }
        // The check that has just ended began before the move, so the first extra one is overdue.
        guard lastCheckStart >= period.lowerBound else { return now }
        let soon = now + Self.quickCheckInterval
        let isQuick = soon < period.lowerBound + HealthCheckPlan.quickChecksTime
        return isQuick ? soon : now + Self.extraCheckInterval
    }

    /// Detects a suspension of the machine, which shows as a wake-up that is much later than
    /// planned.
    private mutating func detectMachineSuspension(at now: Instant) {
        guard case .running(let limit, let nextWakeUp) = phase else { return }
        if now > nextWakeUp + wakeUpInterval { wasMachineSuspended = true }
        phase = .running(timeoutAt: limit, nextWakeUp: now + wakeUpInterval)
    }

    /// Records that the check's process has ended, and schedules the next check.
    ///
    /// `failure` is `nil` if the check passed.
    ///
    /// - Returns: The result to report to `raftd`, or `nil` if there is nothing to report.
    mutating func recordCheckEnd(_ failure: TaskFailure?, at now: Instant) -> HealthCheckResult? {
        defer {
            scheduleNextCheck(after: now)
            assertInvariants()
        }
        // The guard has killed this check, so its exit status says nothing about the service.
        if case .killed = phase { return nil }
        guard let failure else {
            let ignoresPass = isDisabled || isOutdated
            return ignoresPass ? nil : recordPass()
        }
        detectMachineSuspension(at: now)
        return recordFailure(failure, at: now)
    }

    /// Returns what `raftd` has to hear about the check that has just had this result.
    mutating func takeReports(of result: HealthCheckResult?) -> [GuardAction] {
        let ignored = ignoredFailure.take().map {
            GuardReport.checkIgnored($0, graceEnd: graceEndTime)
        }
        return [pendingReport.take(), ignored, result.map(GuardReport.checked)]
            .compactMap { $0.map(GuardAction.report) }
    }

    /// Counts a failed check, and returns the result to report to `raftd`, if any.
    ///
    /// A failure does not count during the grace period, or if a suspension of the machine excuses
    /// it.
    private mutating func recordFailure(_ failure: TaskFailure, at now: Instant)
        -> HealthCheckResult?
    {
        guard !isDisabled, !isExtraCheck else { return ignore(failure, at: now) }
        if !isOutdated { pendingReport = .checkFailed(startedAt: lastCheckStart) }
        let hasGraceEndedEarly = hasPassed && !keepsFullGracePeriod
        let isInGrace = now < graceEndTime && !hasGraceEndedEarly
        // Under `--check-on all`, nothing is starting, so clients feel even these failures.
        if isOnlyObserving || (isInGrace && isOfMachine) {
            isPassing = false
            return .uncounted(failure)
        }
        // During the grace period, a failure is reported only to withdraw an earlier pass.
        if isInGrace, !isPassing { return ignore(failure, at: now) }
        if wasMachineSuspended, excusedFailures < Self.maxExcusedFailures {
            excusedFailures += 1
            pendingReport = nil
            return nil
        }
        isPassing = false
        if !isInGrace { consecutiveFailures += 1 }
        return isInGrace ? .uncounted(failure) : .failing(inARow: consecutiveFailures, failure)
    }

    /// Returns no result for a failure, but keeps it to tell the operator why no pass has come yet.
    private mutating func ignore(_ failure: TaskFailure, at now: Instant) -> HealthCheckResult? {
        // An extra check that had to make way for a regular one has not failed.
        let wasCutShort = failure == .tookTooLong && now < lastCheckStart + plan.timeout
        if !isDisabled, !isOutdated, !wasMachineSuspended, !wasCutShort { ignoredFailure = failure }
        return nil
    }

    /// Records a passed check, which resets the failure count.
    ///
    /// The result is the report for `raftd`, or `nil` if `raftd` already knows that the check
    /// passes.
    private mutating func recordPass() -> HealthCheckResult? {
        if !isExtraCheck { hasPassed = true }
        consecutiveFailures = 0
        excusedFailures = 0
        // `raftd` must not take a check from before the move for the pass that it awaits.
        if let period = extraChecksPeriod, lastCheckStart < period.lowerBound { return nil }
        extraChecksPeriod = nil
        pendingReport = .checkPassed(startedAt: lastCheckStart)
        let wasPassing = isPassing
        isPassing = true
        return wasPassing ? nil : .passing
    }
}

internal import Raft
internal import RaftGuard

/// Checks that a guard process stops the service exactly when its health checks reach the failure
/// limit.
///
/// Only consecutive failures of regular checks count. Times are measured by the machine's own clock.
struct HealthChecker: Sendable {
    private let plan: HealthCheckPlan?

    /// When the service started, and how many health checks in a row it has failed.
    ///
    /// This is `nil` if the service is not running or has been asked to stop.
    private var run: (since: Instant, failures: UInt32)?

    /// The health check that is currently running, if any.
    ///
    /// If `isExcused` is true, the check is allowed to exceed its timeout.
    private var check: (since: Instant, isKilled: Bool, isExcused: Bool)?

    /// When the next regular check is due, before which any check is an extra one.
    private var regularCheckTime = Instant.zero
    private var isExtraCheck = false

    /// Whether the service has failed enough health checks in a row to be stopped.
    private var hasFailed = false

    /// The number of health checks that failed while the guard process was suspended.
    ///
    /// Only the current series of consecutive failures is counted. The guard may ignore up to five
    /// such failures.
    private var failuresWhileSuspended: UInt32 = 0

    /// Whether `raftctl pause` is in effect, in which case no failure counts.
    private var isPaused = false

    /// Whether the guard process has been ordered to wait out the whole grace period, even if a
    /// check passes earlier.
    private var isOrderedToKeepGrace = false

    private var grace = GracePeriod(lastsFullLength: false)

    /// The state of the current grace period, during which failed health checks do not count.
    private struct GracePeriod {
        /// Whether the grace period lasts its full length instead of ending with the first passed
        /// check.
        var lastsFullLength: Bool
        var hasStartedCheck = false
        var hasPassed = false

        var hasEndedEarly: Bool { hasPassed && !lastsFullLength }
    }

    /// The time that the guard process may take to kill a health check after the check has timed
    /// out.
    private static let timeoutTolerance = Duration.milliseconds(100)

    init(_ plan: HealthCheckPlan?) { self.plan = plan }

    /// Allows the running health check to exceed its timeout, because the guard process is
    /// suspended.
    mutating func waiveTimeout() { check?.isExcused = true }

    /// Checks one step of a guard process against the health check results that the guard has seen
    /// so far.
    mutating func checkStep(_ input: GuardInput, _ actions: [GuardAction], at now: Instant)
        -> [String]
    {
        guard let plan else { return [] }
        var violations = checkInput(input, at: now, plan)
        for action in actions { violations += checkGuardAction(action, at: now, plan) }
        if let failures = run?.failures, failures >= plan.failures + min(failuresWhileSuspended, 5)
        {
            violations.append(
                "its check failed \(failures) times in a row, but its command still runs")
        }
        return violations
    }

    private mutating func checkInput(_ input: GuardInput, at now: Instant, _ plan: HealthCheckPlan)
        -> [String]
    {
        switch input {
        case .spawned(.command, _):
            run = (now, 0)
            check = nil
            hasFailed = false
        case .spawned(.check, _) where run != nil: check = (now, false, false)
        case .spawnFailed(.check, _):
            recordFailedCheck(at: now, plan)
            endCheck(at: now, plan)
        case .taskEnded(.check, let end, _):
            defer { endCheck(at: now, plan) }
            guard check?.isKilled != true else { break }
            if end == .status(0) { recordPassedCheck() } else { recordFailedCheck(at: now, plan) }
            return checkTimeout(at: now, plan)
        case .guardStarted:
            // The service and its check have died with the previous guard.
            run = nil
            check = nil
            isPaused = false
            isOrderedToKeepGrace = false
        case .order(.pause(let isOn)):
            isPaused = isOn
            regularCheckTime = now + plan.interval
            run = run.map { _ in (now, 0) }
            grace = GracePeriod(lastsFullLength: isOrderedToKeepGrace)
        case .order(.lead): regularCheckTime = now + plan.interval
        case .order(.keepFullGracePeriod(let isOn)):
            isOrderedToKeepGrace = isOn
            if isOn { grace.lastsFullLength = true }
        case .clockAdvanced, .order, .daemonDied, .spawned, .spawnFailed, .taskEnded,
            .descendantsGone, .killRefused, .suspensionChecked, .addressHeld, .addressRefused,
            .addressNeedsRenewal, .unit:
            break
        }
        return []
    }

    private mutating func checkGuardAction(
        _ action: GuardAction, at now: Instant, _ plan: HealthCheckPlan
    )
        -> [String]
    {
        switch action {
        case .kill(.check):
            defer { check?.isKilled = true }
            // A check that survives its kill keeps the regular ones from running.
            if check?.isKilled == true { isExtraCheck = false }
            recordFailedCheck(at: now, plan)
            return checkTimeout(at: now, plan)
        case .terminateMain, .terminateAll, .killAll, .unit(.shutGate):
            defer {
                run = nil
                check = nil
            }
            return checkTimeout(at: now, plan)
        case .report(.ended(_, let end)) where end.reason == .check && !hasFailed:
            return ["its command is stopped before enough checks in a row have failed"]
        case .unit(.openGate):
            hasFailed = false
            return []
        case .unit(.sendRequest(.start)) where isPaused:
            return ["it starts its unit during a pause"]
        case .report(.activating):
            run = nil
            return []
        case .report(.started(let term, _)):
            // The health checks of a standby begin when it gets its lease, and those of a unit
            // begin when it becomes active.
            run = term == .zero ? nil : (now, 0)
            regularCheckTime = now + plan.interval
            grace = GracePeriod(lastsFullLength: isOrderedToKeepGrace)
            return []
        case .spawn(.check, _):
            isExtraCheck = now < regularCheckTime
            if !isExtraCheck { grace.hasStartedCheck = true }
            return []
        case .spawn, .spawnStandby, .kill, .findSuspendedProcess, .report, .send, .closeSocket,
            .exit, .unit,
            .holdAddress, .announceAddress, .releaseAddress:
            return []
        }
    }

    private mutating func endCheck(at now: Instant, _ plan: HealthCheckPlan) {
        check = nil
        if !isExtraCheck { regularCheckTime = now + plan.interval }
    }

    private mutating func recordPassedCheck() {
        run?.failures = 0
        if grace.hasStartedCheck, !isExtraCheck { grace.hasPassed = true }
    }

    private mutating func recordFailedCheck(at now: Instant, _ plan: HealthCheckPlan) {
        guard let (since, failures) = run, !isPaused, !isExtraCheck else { return }
        guard now >= since + plan.startupGrace || grace.hasEndedEarly else { return }
        run?.failures += 1
        if failures == 0 { failuresWhileSuspended = 0 }
        if check?.isExcused == true { failuresWhileSuspended += 1 }
        hasFailed = failures + 1 >= plan.failures
    }

    private func checkTimeout(at now: Instant, _ plan: HealthCheckPlan) -> [String] {
        guard let (since, isKilled, isExcused) = check, !isExcused, !isKilled else { return [] }
        let limit = (since + plan.timeout).orEarlier(isExtraCheck ? regularCheckTime : nil)
        guard now > limit + Self.timeoutTolerance else { return [] }
        return ["a check of its command takes \((now - since).milliseconds) ms without timing out"]
    }
}

internal import Raft

/// Schedules the checks of the command's health, and counts their failures.
struct CheckSchedule: Hashable, Sendable {
    private enum Phase: Hashable {
        case waiting(until: Instant)
        /// The guard wakes at `nextLook`; if it is late, the machine was paused.
        case running(limit: Instant, nextLook: Instant)
        /// The check took too long, and was killed.
        ///
        /// If its end does not arrive, the kernel cannot end it yet. That counts like another check
        /// that takes too long.
        case killed(next: Instant)
    }

    private let plan: CheckPlan
    private var graceUntil: Instant
    private var isSuspended = false
    private var phase: Phase
    /// When the next check of a machine is due; `nil` if the interval begins at the end of a check.
    private var nextStart: Instant?
    private var failures: UInt32 = 0

    /// Whether the last result that was reported is a pass.
    private var isPassing = false

    /// Whether a check has passed since the grace period began, which normally ends that period.
    private var hasPassed = false

    /// Whether the grace period lasts its whole time, even after a pass.
    private var keepsGrace = false

    /// Whether the present check began before the grace period, so that it may have tested the
    /// previous process of a unit.
    private var isOutdated = false

    /// Whether the machine was paused during the present check.
    private var wasPaused = false

    /// How many failures pauses have excused since the last success.
    private var excuses = 0

    /// Without a limit, a machine that always stalls would keep a broken service.
    private static let mostExcuses = 5

    /// How often the guard wakes during a check, and how late it may be.
    ///
    /// A pause that goes unnoticed takes at most half of the check's time.
    private var lookInterval: Duration { min(.milliseconds(100), plan.timeout / 4) }

    /// The next action for a check.
    enum Step: Hashable {
        case start
        /// Kill the check, because it has failed. There is a result if it has to be reported.
        case kill(CheckResult?)
        case nothing
    }

    init(_ plan: CheckPlan, from now: Instant) {
        self.plan = plan
        graceUntil = now + plan.grace
        phase = .waiting(until: now + plan.interval)
    }

    /// The checks of a machine begin at once, have no grace, and keep their rate even if they are slow.
    init(ofMachine plan: CheckPlan, from now: Instant) {
        self.plan = plan
        graceUntil = now
        nextStart = now
        phase = .waiting(until: now)
    }

    /// Forgets the failures, begins a new grace period, and starts no check while suspended.
    mutating func restart(isSuspended: Bool, at now: Instant) {
        self.isSuspended = isSuspended
        // A unit that replaces its main process stays active, and the daemon goes on relying on the
        // last pass. It must hear of the next failure, even in the new grace period.
        if isSuspended { isPassing = false }
        failures = 0
        hasPassed = false
        isOutdated = isRunning
        keepsGrace = false
        graceUntil = now + plan.grace
        if case .waiting = phase { phase = .waiting(until: now + plan.interval) }
    }

    /// Lets the present grace period last its whole time, even if a check passes.
    mutating func keepGrace() { keepsGrace = true }

    /// Ignores the result of a running check, because the guard kills it for another reason.
    mutating func discard(at now: Instant) {
        if isRunning { phase = .killed(next: now + plan.interval) }
    }

    /// When there is something to do, if no event comes before.
    var deadline: Instant? {
        switch phase {
        case .waiting(let until): isSuspended ? nil : until
        case .running(let limit, let nextLook): min(limit, nextLook)
        case .killed(let next): next
        }
    }

    /// Whether a check is running and was not killed.
    var isRunning: Bool { if case .running = phase { true } else { false } }

    /// Whether the check has failed so often that the command must end.
    var hasFailed: Bool { failures >= plan.failures }

    /// Advances the schedule, and returns what is due.
    mutating func advance(at now: Instant) -> Step {
        lookForPause(at: now)
        switch phase {
        case .waiting(let until) where now >= until && !isSuspended:
            phase = .running(limit: now + plan.timeout, nextLook: now + lookInterval)
            wasPaused = false
            isOutdated = false
            if nextStart != nil { nextStart = now + plan.interval }
            return .start
        case .running(let limit, _) where now >= limit, .killed(next: let limit) where now >= limit:
            phase = .killed(next: now + plan.interval)
            return .kill(fail(.tookTooLong, at: now))
        case .waiting, .running, .killed: return .nothing
        }
    }

    private mutating func lookForPause(at now: Instant) {
        guard case .running(let limit, let nextLook) = phase else { return }
        if now > nextLook + lookInterval { wasPaused = true }
        phase = .running(limit: limit, nextLook: now + lookInterval)
    }

    /// Notes the end of a check; `failure` is `nil` if the check passed.
    ///
    /// - Returns: the result, if it is news.
    mutating func finish(_ failure: TaskFailure?, at now: Instant) -> CheckResult? {
        defer { phase = .waiting(until: nextStart ?? now + plan.interval) }
        if case .killed = phase { return nil }
        guard let failure else { return isSuspended || isOutdated ? nil : pass() }
        lookForPause(at: now)
        return fail(failure, at: now)
    }

    private mutating func fail(_ failure: TaskFailure, at now: Instant) -> CheckResult? {
        let isInGrace = now < graceUntil && (keepsGrace || !hasPassed)
        guard !isSuspended, !isInGrace || isPassing else { return nil }
        if wasPaused, excuses < Self.mostExcuses {
            excuses += 1
            return nil
        }
        isPassing = false
        if !isInGrace { failures += 1 }
        return .failing(inARow: isInGrace ? 0 : failures, failure)
    }

    private mutating func pass() -> CheckResult? {
        let wasPassing = isPassing
        isPassing = true
        hasPassed = true
        failures = 0
        excuses = 0
        return wasPassing ? nil : .passing
    }
}

internal import Raft
internal import RaftServer
internal import RaftGuard
internal import RaftWire

/// The retry schedule for a clean-up that has failed.
///
/// The clean-up is the user's command that runs after the service has ended. Until it succeeds,
/// this machine may still hold resources that belong to the leader, such as an IP address.
struct FailedCleanup: Hashable, Sendable {
    /// The term of the run that is being cleaned up.
    ///
    /// It is zero for the clean-up that `raftd` runs when it starts.
    let term: Term

    /// A description of how the last attempt failed, such as `took too long`.
    var problem: String

    /// Whether the only failure so far is that the end of the lease has cut the clean-up off.
    ///
    /// The next leader then waits only for the end of that lease, as it does after a clean cut.
    var wasOnlyCutOff = false

    private var retryState: RetryState
    private var backoff = RunHistory.backoffRange.lowerBound

    /// The last event that forced an immediate attempt at the clean-up, or `nil` if there has been
    /// none.
    private var lastTrigger: RetryTrigger?

    /// The state of the next or the current attempt to repeat the clean-up.
    private enum RetryState: Hashable {
        case due(Instant)
        case running(limit: Instant)
        /// The attempt was killed, but some of its processes have not exited.
        case stuck
    }

    /// An event that causes one immediate attempt at the clean-up, regardless of the backoff.
    enum RetryTrigger: Hashable {
        /// The service is about to start in this term.
        case serviceStart(Term)
        /// `raftd` is about to exit.
        case exit
    }

    init(after term: Term, _ problem: String, at now: Instant) {
        self.term = term
        self.problem = problem
        retryState = .due(now + backoff)
    }

    var isStuck: Bool { retryState == .stuck }

    /// Whether an attempt has been ordered and may still have running processes.
    var isUnderWay: Bool { if case .due = retryState { false } else { true } }

    /// The time at which the next clean-up attempt is due, or at which the running attempt times
    /// out.
    ///
    /// It is `nil` if the attempt is stuck. It is also `nil` once an exiting `raftd` has made its
    /// final attempt.
    var deadline: Instant? {
        switch retryState {
        case .due(let instant): lastTrigger == .exit ? nil : instant
        case .running(let limit): limit
        case .stuck: nil
        }
    }

    /// Returns whether the clean-up attempt that this event triggered has finished.
    func hasFinishedAttempt(for trigger: RetryTrigger) -> Bool {
        lastTrigger == trigger && !isUnderWay
    }

    /// Begins another attempt at the clean-up if one is due, and returns whether it did.
    ///
    /// If the result is `true`, the caller must order the guard process to run the clean-up. An
    /// attempt is due when the backoff is over, or when `trigger` differs from the last trigger.
    /// While an attempt is running, a new trigger does not start a second one.
    mutating func beginAttemptIfDue(
        on trigger: RetryTrigger?, timeout longest: Duration, at now: Instant
    ) -> Bool {
        let isNewTrigger = trigger != nil && trigger != lastTrigger
        lastTrigger = trigger ?? lastTrigger
        guard !isUnderWay else { return false }
        let isBackoffOver = deadline.map { now >= $0 } ?? false
        guard isNewTrigger || isBackoffOver else { return false }
        retryState = .running(limit: now + longest)
        return true
    }

    /// Records that the running attempt has ended, and schedules the next attempt with twice the
    /// backoff.
    mutating func endAttempt(at now: Instant) {
        guard isUnderWay else { return }
        backoff = min(backoff * 2, RunHistory.backoffRange.upperBound)
        retryState = .due(now + backoff)
    }

    /// Marks the running attempt as stuck if it is overdue, and returns whether this call did so.
    mutating func markStuckIfOverdue(at now: Instant) -> Bool {
        guard case .running(let limit) = retryState, now >= limit else { return false }
        retryState = .stuck
        return true
    }
}

// Retries of a failed clean-up. A retry never runs while the service holds a lease on this machine.
extension LeaderCommand {
    /// Whether the guard process is free to retry a failed clean-up.
    ///
    /// The guard must be ready, and the service must not be running, except as a standby without a
    /// lease. There are no more retries once repeated signals have told `raftd` to exit at once.
    var canRetryCleanup: Bool {
        let isFree = run.map { $0.isStandby && $0.state == .running } ?? true
        return isFree && guardState == .ready && exitUrgency != .hurried
    }

    /// Whether `raftd` must wait before it exits.
    ///
    /// It waits for its standby to end, and for the last attempt at a failed clean-up.
    var delaysExit: Bool {
        if let run, run.isStandby, !run.isStuck { return true }
        guard let failedCleanup, canRetryCleanup else { return false }
        return !failedCleanup.isStuck && !failedCleanup.hasFinishedAttempt(for: .exit)
    }

    /// Records a failed clean-up, and schedules a retry unless one is already scheduled.
    ///
    /// A problem is logged only when it changes, because the retries may go on for days.
    mutating func recordCleanupFailure(_ problem: String, _ step: inout ServiceStep) {
        if problem != failedCleanup?.problem { step.log(.cleanupFailed(problem)) }
        failedCleanup =
            failedCleanup ?? FailedCleanup(after: run?.term ?? .zero, problem, at: step.now)
        failedCleanup?.problem = problem
        failedCleanup?.wasOnlyCutOff = false
    }

    /// Records a failure of the clean-up that the guard has reported.
    mutating func handleCleanupFailure(_ failure: TaskFailure, _ step: inout ServiceStep) {
        let isFirstFailure = failedCleanup == nil
        recordCleanupFailure(LogLine.describe(failure), &step)
        guard isFirstFailure, failure == .tookTooLong, interruptedTerm(at: step.now) != nil,
            !isLeaseKeptInUse
        else { return }
        failedCleanup?.wasOnlyCutOff = true
        keepLeaseInUse()
    }

    /// Records the end of a retry of the clean-up, and forgets the failure if the retry succeeded.
    mutating func finishCleanupRetry(hasSucceeded: Bool, _ step: inout ServiceStep) {
        failedCleanup?.endAttempt(at: step.now)
        if hasSucceeded, failedCleanup.take() != nil { step.log(.cleanupSucceeded) }
    }

    /// Orders the guard process to repeat a failed clean-up if a retry is due.
    ///
    /// `term` is the term in which this peer wants to start the service, or `nil` if it does not
    /// want to.
    mutating func retryCleanupIfDue(before term: Term?, _ step: inout ServiceStep) {
        guard canRetryCleanup, var failed = failedCleanup else { return }
        let trigger: FailedCleanup.RetryTrigger? =
            exitUrgency == nil ? term.map { .serviceStart($0) } : .exit
        if failed.beginAttemptIfDue(
            on: trigger, timeout: settings.plan.longestTimeAfterKill, at: step.now)
        {
            step.actions.guardOrders.append(.cleanUp(after: failed.term))
        }
        failedCleanup = failed
    }
}

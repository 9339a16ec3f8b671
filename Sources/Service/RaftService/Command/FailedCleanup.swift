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

    private var attempt: Attempt
    private var backoff = WorkFailureTracker.backoffRange.lowerBound

    /// The last trigger for which an attempt was made, or `nil` if there has been no trigger yet.
    private var tried: Occasion?

    /// The state of the next or the current attempt to repeat the clean-up.
    private enum Attempt: Hashable {
        case due(Instant)
        case running(limit: Instant)
        /// The attempt was killed, but some of its processes have not exited.
        case stuck
    }

    /// An event that causes one immediate attempt at the clean-up, regardless of the backoff.
    enum Occasion: Hashable {
        /// The service is about to start in this term.
        case leading(Term)
        /// `raftd` is about to exit.
        case leaving
    }

    init(after term: Term, _ problem: String, at now: Instant) {
        self.term = term
        self.problem = problem
        attempt = .due(now + backoff)
    }

    var isStuck: Bool { attempt == .stuck }

    /// Whether an attempt has been ordered and may still have running processes.
    var isUnderWay: Bool { if case .due = attempt { false } else { true } }

    /// The time at which the next attempt is due, or by which the running attempt must have ended.
    ///
    /// It is `nil` if the attempt is stuck, or if the last attempt before `raftd` exits has been
    /// made.
    var deadline: Instant? {
        switch attempt {
        case .due(let instant): tried == .leaving ? nil : instant
        case .running(let limit): limit
        case .stuck: nil
        }
    }

    /// Returns whether an attempt was made for this trigger, and has ended.
    func hasTried(on trigger: Occasion) -> Bool { tried == trigger && !isUnderWay }

    /// Begins an attempt if the backoff is over or the trigger is new, and returns whether the
    /// caller must order the clean-up.
    ///
    /// If an attempt is already running, it counts as the attempt for the trigger.
    mutating func begin(on trigger: Occasion?, lasting longest: Duration, at now: Instant) -> Bool {
        let isNewTrigger = trigger != nil && trigger != tried
        tried = trigger ?? tried
        guard !isUnderWay else { return false }
        let isBackoffOver = deadline.map { now >= $0 } ?? false
        guard isNewTrigger || isBackoffOver else { return false }
        attempt = .running(limit: now + longest)
        return true
    }

    /// Records that the running attempt has ended, and schedules the next attempt with twice the
    /// backoff.
    mutating func end(at now: Instant) {
        guard isUnderWay else { return }
        backoff = min(backoff * 2, WorkFailureTracker.backoffRange.upperBound)
        attempt = .due(now + backoff)
    }

    /// Marks the running attempt as stuck if it is overdue, and returns whether this call did so.
    mutating func giveUpWaiting(at now: Instant) -> Bool {
        guard case .running(let limit) = attempt, now >= limit else { return false }
        attempt = .stuck
        return true
    }
}

// Retries of a failed clean-up. A retry never runs while the service holds a lease on this machine.
extension LeaderCommand {
    /// Whether the guard process is ready and runs nothing but a standby, so that it can repeat a
    /// failed clean-up.
    ///
    /// It is always false once repeated signals have made `raftd` exit without waiting.
    var canRepeatCleanup: Bool {
        let isFree = run.map { $0.isStandby && $0.state == .running } ?? true
        return isFree && guarding == .ready && departure != .hurried
    }

    /// Whether `raftd` must wait before it exits, because its standby is still running or the last
    /// attempt at a failed clean-up has not finished.
    var delaysExit: Bool {
        if let run, run.isStandby, !run.isStuck { return true }
        guard let failedCleanup, canRepeatCleanup else { return false }
        return !failedCleanup.isStuck && !failedCleanup.hasTried(on: .leaving)
    }

    /// Records a failed clean-up, and schedules a retry unless one is already scheduled.
    ///
    /// A problem is logged only when it changes, because the retries may go on for days.
    mutating func failCleanup(_ problem: String, _ turn: inout ServiceStep) {
        if problem != failedCleanup?.problem { turn.log(.cleanupFailed(problem)) }
        failedCleanup =
            failedCleanup ?? FailedCleanup(after: run?.term ?? .zero, problem, at: turn.now)
        failedCleanup?.problem = problem
    }

    /// Records the end of a retry of the clean-up, and forgets the failure if the retry succeeded.
    mutating func endRepeat(hasSucceeded: Bool, _ turn: inout ServiceStep) {
        failedCleanup?.end(at: turn.now)
        if hasSucceeded, failedCleanup.take() != nil { turn.log(.cleanupSucceeded) }
    }

    /// Orders the guard process to repeat a failed clean-up if a retry is due.
    ///
    /// `term` is the term in which this peer wants to start the service, or `nil` if it does not
    /// want to.
    mutating func repeatCleanup(before term: Term?, _ turn: inout ServiceStep) {
        guard canRepeatCleanup, var failed = failedCleanup else { return }
        let trigger: FailedCleanup.Occasion? =
            departure == nil ? term.map { .leading($0) } : .leaving
        if failed.begin(on: trigger, lasting: settings.plan.longestTimeAfterKill, at: turn.now) {
            turn.actions.guardOrders.append(.cleanUp(after: failed.term))
        }
        failedCleanup = failed
    }
}

internal import Raft
internal import RaftServer
internal import RaftGuard
internal import RaftWire

/// A clean-up that has failed, and decides when to repeat it.
///
/// Until it succeeds, this machine may keep what belongs to the leader, such as an address.
struct FailedCleanup: Hashable, Sendable {
    /// The leadership whose command it cleans up after; zero for the clean-up at the start.
    let term: Term

    /// How the last attempt failed, such as `took too long`.
    var problem: String

    private var attempt: Attempt
    private var pause = RunFailures.pauses.lowerBound

    /// The last occasion that has had its attempt.
    private var tried: Occasion?

    private enum Attempt: Hashable {
        case due(Instant)
        case running(limit: Instant)
        /// The attempt was killed, but something of it is still there.
        case stuck
    }

    /// A reason for one attempt without a pause.
    enum Occasion: Hashable {
        /// The command is about to start in this term.
        case leading(Term)
        /// The peer is about to exit.
        case leaving
    }

    init(after term: Term, _ problem: String, at now: Instant) {
        self.term = term
        self.problem = problem
        attempt = .due(now + pause)
    }

    var isStuck: Bool { attempt == .stuck }

    /// Whether an attempt was ordered, and something of it may be left.
    var isUnderWay: Bool { if case .due = attempt { false } else { true } }

    /// When the next attempt is due, or the present one must have ended.
    var deadline: Instant? {
        switch attempt {
        case .due(let instant): tried == .leaving ? nil : instant
        case .running(let limit): limit
        case .stuck: nil
        }
    }

    /// Whether this occasion has had its attempt, and nothing of that is left.
    func hasTried(on occasion: Occasion) -> Bool { tried == occasion && !isUnderWay }

    /// Returns whether to order an attempt now; one that is under way counts for the occasion.
    mutating func begin(on occasion: Occasion?, lasting longest: Duration, at now: Instant) -> Bool
    {
        let isNew = occasion != nil && occasion != tried
        tried = occasion ?? tried
        guard !isUnderWay, isNew || deadline.map({ now >= $0 }) == true else { return false }
        attempt = .running(limit: now + longest)
        return true
    }

    /// Notes that an attempt has ended without success.
    mutating func end(at now: Instant) {
        guard isUnderWay else { return }
        pause = min(pause * 2, RunFailures.pauses.upperBound)
        attempt = .due(now + pause)
    }

    /// Stops waiting for an attempt that is overdue; returns whether that is news.
    mutating func giveUpWaiting(at now: Instant) -> Bool {
        guard case .running(let limit) = attempt, now >= limit else { return false }
        attempt = .stuck
        return true
    }
}

// The repeats of the clean-up, which never run beside a command that has a lease.
extension LeaderCommand {
    /// Whether the guard has nothing else to do, so that it can repeat the clean-up.
    var canRepeatCleanup: Bool {
        let isFree = run.map { $0.isStandby && $0.state == .running } ?? true
        return isFree && guarding == .ready && departure != .hurried
    }

    /// Whether a stopping peer still has to make its last attempt, or to wait for the end of that
    /// attempt or of its standby.
    var delaysExit: Bool {
        if let run, run.isStandby, !run.isStuck { return true }
        guard let failedCleanup, canRepeatCleanup else { return false }
        return !failedCleanup.isStuck && !failedCleanup.hasTried(on: .leaving)
    }

    /// Notes a failure; each reason is logged once, because the repeats may go on for days.
    mutating func failCleanup(_ problem: String, _ turn: inout ServiceTurn) {
        if problem != failedCleanup?.problem { turn.note(.cleanupFailed(problem)) }
        failedCleanup =
            failedCleanup ?? FailedCleanup(after: run?.term ?? .zero, problem, at: turn.now)
        failedCleanup?.problem = problem
    }

    mutating func endRepeat(hasSucceeded: Bool, _ turn: inout ServiceTurn) {
        failedCleanup?.end(at: turn.now)
        if hasSucceeded, failedCleanup.take() != nil { turn.note(.cleanupSucceeded) }
    }

    /// Orders a repeat if one is due; `term` is the leadership that wants the command, if any.
    mutating func repeatCleanup(before term: Term?, _ turn: inout ServiceTurn) {
        guard canRepeatCleanup, var failed = failedCleanup else { return }
        let occasion: FailedCleanup.Occasion? =
            departure == nil ? term.map { .leading($0) } : .leaving
        if failed.begin(on: occasion, lasting: settings.plan.longestEnd, at: turn.now) {
            turn.actions.guardOrders.append(.cleanUp(after: failed.term))
        }
        failedCleanup = failed
    }
}

internal import Raft
internal import RaftWire

/// One run of the command, for one leadership.
struct CommandRun: Hashable, Sendable {
    /// The leadership; zero for a standby, until the guard is told of a lease.
    var term: Term
    let ordered: Instant
    /// Whether the guard has confirmed the lease, so that the command may know its term.
    var isAnswered = false
    /// Whether a standby's question waits for its answer.
    var isAsking = false
    /// Whether the log says that the standby is ready, or that it takes long.
    var hasAsked = false, isCalledSlow = false
    /// Whether the guard has asked the command to end, because its check has failed too often.
    var hasFailedCheck = false
    /// Whether the check has ever passed, and whether it has since the last restart or pause.
    var hasPassedCheck = false, isChecked = false
    var leaseUntil: Instant
    /// Whether this peer has found itself replaced, and no longer trusts `leaseUntil`.
    var isLeaseAbandoned = false
    var stage = Stage.starting
    var process: UInt32?
    /// A process of the command that a signal has stopped, if any.
    var stopped: UInt32?
    /// Why the health check failed the last time, as long as it fails.
    var checkFailure: String?
    private var isCleaningUp = false
    private var end = End.open

    enum Stage: Hashable {
        case starting
        case running(isFailingCheck: Bool)
        case stopping
    }

    private enum End: Hashable {
        /// Nobody has asked the command to end.
        case open
        /// The command will have ended by this instant, if anything can end it.
        case due(Instant)
        /// Nothing can end the command, for this reason if it is known.
        case overdue(String)
    }

    init(in term: Term, at now: Instant, leaseUntil: Instant) {
        self.term = term
        ordered = now
        self.leaseUntil = leaseUntil
    }

    var isStopping: Bool { stage == .stopping }

    /// Whether the command runs without a lease.
    var isStandby: Bool { term == .zero }

    /// A number that no other run on this machine has.
    var number: UInt64 { ordered.microseconds }

    var state: CommandReport.State {
        switch stage {
        case _ where isStuck || isCleaningUp: .stopping
        case .starting: .starting
        case .running(let isFailingCheck): isFailingCheck ? .failingCheck : .running
        case .stopping: .stopping
        }
    }

    /// When the command must have ended; `nil` if nobody waits for that.
    var limit: Instant? { if case .due(let limit) = end { limit } else { nil } }

    var isStuck: Bool { if case .overdue = end { true } else { false } }

    /// The problem that keeps the command from working or from ending, if this run knows one.
    var trouble: String? {
        if case .overdue(let reason) = end { return "it was killed, but \(Self.remainder(reason))" }
        if let stopped {
            return "process \(stopped) is stopped by a signal: kill -CONT \(stopped) lets it go on"
        }
        return checkFailure
    }

    /// Describes the rest of a command that was killed, and the reason if it is known.
    static func remainder(_ reason: String) -> String {
        "something of it is still there" + (reason.isEmpty ? "" : ": \(reason)")
    }

    /// Notes that a unit is not active, so that it has to pass its check again.
    mutating func awaitStart() {
        process = nil
        checkFailure = nil
        isChecked = false
    }

    /// Notes that the command has ended, and that its clean-up runs or its other units stop.
    mutating func cleanUp() {
        process = nil
        isCleaningUp = true
    }

    /// Sets the limit for the end; of two limits, the earlier one counts.
    mutating func expectEnd(by instant: Instant) {
        if !isStuck { end = .due(min(instant, limit ?? instant)) }
    }

    mutating func giveUp(because reason: String) { end = .overdue(reason) }
}

enum StartFailure: Hashable, Sendable, CustomStringConvertible {
    /// The system refused; `errno` has the reason, with words if the number would mislead.
    case refused(errno: UInt32, because: String = "")
    /// There is no guard to start the program, for this reason.
    case unguarded(String)

    /// Linux has the same numbers on every kind of machine that Swift supports.
    var description: String {
        switch self {
        case .refused(_, let reason) where !reason.isEmpty: reason
        case .refused(2, _): "no such file"
        case .refused(8, _): "not a program (no #! line, or built for another machine)"
        case .refused(11, _), .refused(12, _): "the system has no room for another process"
        case .refused(13, _): "permission denied (is it executable?)"
        case .refused(20, _): "a part of its path is not a directory"
        case .refused(let errno, _): "system error \(errno)"
        case .unguarded(let reason): "its guard cannot be started: \(reason)"
        }
    }
}

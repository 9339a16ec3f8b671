internal import Raft
internal import RaftWire

/// The state of one run of the service, from the order to start it until the guard process reports
/// its end.
struct CommandRun: Hashable, Sendable {
    /// The term in which the service runs.
    ///
    /// It is zero for a standby, which is a service that was started ahead of time and has no lease
    /// yet.
    var term: Term
    /// When `raftd` ordered the guard process to start this run.
    let startOrderTime: Instant
    /// When the previous run failed, if this run is a retry that has not yet shown that the service
    /// works again.
    var previousFailureTime: Instant?
    /// Whether the guard process has confirmed that the service runs under the lease.
    ///
    /// A standby (a service that was started ahead of time) is told its term only after this
    /// confirmation.
    var isLeaseConfirmed = false
    /// Whether the standby has sent a request to lead (`POST /lead`) that is still waiting for its
    /// response.
    var hasPendingLeadRequest = false
    /// Whether the standby has ever asked to lead.
    ///
    /// Only its first request is logged.
    var hasRequestedLead = false
    /// Whether the log already warns that the standby is taking a long time to ask to lead.
    var hasLoggedSlowWarmUp = false
    /// Whether a unit's main process has ended during the present silence of systemd.
    var hasLostMainProcess = false
    /// The end of the lease that was last sent to the guard process.
    var leaseUntil: Instant
    /// Whether this peer has given up the rest of its lease, because it learned that another leader
    /// replaced it.
    var isLeaseAbandoned = false
    var stage = Stage.starting
    /// When the run last became active, which a unit does again after each restart.
    var activeSince: Instant?
    /// Whether a unit has crashed since then, and systemd is restarting it.
    var hasUnitCrashed = false
    /// The id of the service's main process, or `nil` if there is none at the moment.
    var process: UInt32?
    /// The id of a process of the service that a signal such as `SIGSTOP` has suspended.
    ///
    /// It is `nil` if no process is suspended.
    var suspendedProcess: UInt32?
    private var isCleaningUp = false
    private var stopState = StopState.noDeadline

    /// How far a run of the service has progressed.
    enum Stage: Hashable { case starting, running, stopping }

    /// Whether `raftd` is waiting for a run to end, and whether that wait has timed out.
    private enum StopState: Hashable {
        /// `raftd` has set no deadline for the end of the run.
        case noDeadline
        /// The run must have ended by this time, or else it counts as stuck.
        case due(Instant)
        /// The service's processes cannot be killed.
        ///
        /// The string gives the reason, and is empty if the reason is unknown.
        case overdue(String)
    }

    init(in term: Term, at now: Instant, leaseUntil: Instant) {
        self.term = term
        startOrderTime = now
        self.leaseUntil = leaseUntil
    }

    var isStopping: Bool { stage == .stopping }

    /// Whether the service runs as a standby, which means that it was started ahead of time and has
    /// no lease yet.
    var isStandby: Bool { term == .zero }

    /// A number that identifies this run among all runs on this machine.
    var number: UInt64 { startOrderTime.microseconds }

    /// The state of this run, whatever its health check says.
    var state: CommandReport.State {
        switch stage {
        case _ where isStuck || isCleaningUp: .stopping
        case .starting: .starting
        case .running: .running
        case .stopping: .stopping
        }
    }

    /// The time by which the run must have ended.
    ///
    /// It is `nil` if `raftd` is not waiting for the end.
    var endDeadline: Instant? {
        if case .due(let endDeadline) = stopState { endDeadline } else { nil }
    }

    /// Whether the service was killed, but some of its processes have not exited in time.
    var isStuck: Bool { if case .overdue = stopState { true } else { false } }

    /// A description for the operator of what keeps the service from working or from ending.
    ///
    /// It is `nil` if no problem with its processes is known.
    var problem: String? {
        if case .overdue(let reason) = stopState {
            return "it was killed, but \(Self.describeSurvivingProcesses(reason))"
        }
        return suspendedProcess.map {
            "process \($0) is stopped by a signal: run kill -CONT \($0) to let it continue"
        }
    }

    /// Returns a phrase saying that some processes of a killed service still exist.
    ///
    /// The reason is appended unless it is empty.
    static func describeSurvivingProcesses(_ reason: String) -> String {
        "some of its processes are still there" + (reason.isEmpty ? "" : ": \(reason)")
    }

    /// Records that the service has ended, and that its clean-up is running or its remaining units
    /// are stopping.
    mutating func markCleaningUp() {
        process = nil
        isCleaningUp = true
    }

    /// Sets the deadline by which the run must have ended.
    ///
    /// Does nothing if an earlier deadline is already set, or if the run is stuck.
    mutating func setEndDeadline(_ instant: Instant) {
        if !isStuck { stopState = .due(min(instant, endDeadline ?? instant)) }
    }

    /// Stops waiting for the end of the run, because its processes cannot be killed.
    mutating func markStuck(because reason: String) { stopState = .overdue(reason) }
}

/// The reason why the service could not be started.
enum StartFailure: Hashable, Sendable, CustomStringConvertible {
    /// The operating system refused to start the service with this `errno`.
    ///
    /// If the number alone would be misleading, `because` explains the failure.
    case refused(errno: UInt32, because: String = "")
    /// The guard process, which starts the service, could not be started itself, for the given
    /// reason.
    case unguarded(String)

    /// A description of the failure for the log and for `raftctl`.
    ///
    /// The `errno` values are written as numbers, because Linux uses the same values on every
    /// architecture that Swift supports.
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

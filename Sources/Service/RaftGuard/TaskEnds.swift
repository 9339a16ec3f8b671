/// The way in which a health check or a cleanup failed.
package enum TaskFailure: Hashable, Sendable {
    /// The process exited with a nonzero status, or was ended by a signal.
    case ended(ProcessEnd)

    /// The process timed out, and the guard killed it.
    case tookTooLong

    /// The process could not be started, for the reason in `errno`.
    case couldNotStart(errno: UInt32)

    /// Creates a failure from the way a process ended, or returns `nil` if the process exited with
    /// status 0.
    init?(_ end: ProcessEnd) {
        guard end != .status(0) else { return nil }
        self = .ended(end)
    }
}

/// The exit status of a process, or the signal that ended it.
package enum ProcessEnd: Hashable, Sendable {
    /// The process exited with this status.
    case status(UInt32)

    /// The process was ended by the signal with this number.
    case signal(UInt32)

    /// The exit status as a shell would report it, which is 128 plus the signal's number if a
    /// signal ended the process.
    package var shellExitStatus: UInt32 {
        switch self {
        case .status(let status): status
        case .signal(let number): 128 + number
        }
    }
}

/// How and why a run of the service ended.
package struct CommandEnd: Hashable, Sendable {
    /// The reason why a run of the service ended.
    package enum RunEndReason: String, Hashable, Sendable, CaseIterable {
        /// The service ended without having been asked to.
        case itself
        /// The guard stopped the service because its lease was running out.
        case lease
        /// `raftd` ordered the stop, or died.
        case ordered
        /// The guard stopped the service because its health check had failed too many times in a
        /// row.
        case check
        /// The guard has died, which ends the service.
        case lostGuard
        /// A floating address could not be added or renewed.
        case address
        /// systemd stopped the service because the machine is shutting down.
        case shutdown
        /// systemd does not answer, and the units have no process.
        case systemdSilent = "systemd"
    }

    /// How the service's main process ended.
    ///
    /// The value is `nil` if the service was never started, for example because its lease was about
    /// to expire, or if a silent systemd has not said how it ended.
    package let exit: ProcessEnd?

    package let reason: RunEndReason

    /// Whether the main process exited successfully but left other processes running, which the
    /// guard then ended.
    package let leftProcessesRunning: Bool

    /// A description of what happened to a unit, a floating address or the guard, such as `failed
    /// (core-dump)`.
    ///
    /// It is empty if ``reason`` needs no further detail.
    package let cause: String

    /// The systemd unit that ended the run, or `nil` if the run ended in another way.
    package let unit: UnitEnd?

    /// Whether the service was killed after an order to stop, because its stop timeout was over.
    package var hasStopTimedOut = false

    /// How a systemd unit of the service has ended.
    package struct UnitEnd: Hashable, Sendable {
        package let name: String

        /// What happened to the service, as a phrase such as `has stopped`.
        package let event: String

        /// Whether the exit status says all that ``event`` does.
        package let isPlainExit: Bool

        /// Whether systemd counts the end as a success, as after `systemctl stop`.
        package var isClean = false
    }

    package init(
        _ exit: ProcessEnd?, because reason: RunEndReason, leavingOthers: Bool = false,
        cause: String = "", unit: UnitEnd? = nil
    ) {
        self.unit = unit
        self.cause = cause
        self.exit = exit
        self.reason = reason
        leftProcessesRunning = leavingOthers
    }

    /// Whether the command appears to have put itself into the background, where the guard cannot
    /// supervise it.
    package var isInBackground: Bool { reason == .itself && leftProcessesRunning }

    /// Whether the service has ended without an error.
    ///
    /// A unit that somebody has stopped looks the same as one that has exited with 0.
    package var isClean: Bool { unit?.isClean ?? (exit == .status(0) && !isInBackground) }
}

/// The result of the service's most recent health check.
package enum HealthCheckResult: Hashable, Sendable {
    /// The last check passed.
    case passing

    /// The check has failed `inARow` times in a row.
    ///
    /// The other associated values describe the most recent failure.
    case failing(inARow: UInt32, TaskFailure, output: String = "")

    /// Returns a failure during a grace period or a pause, which must not move the service.
    static func uncounted(_ failure: TaskFailure) -> Self { .failing(inARow: 0, failure) }

    package var counts: Bool { self == .passing || countedFailures > 0 }

    package var countedFailures: UInt32 {
        if case .failing(let count, _, _) = self { count } else { 0 }
    }
}

extension ProcessEnd: CustomStringConvertible {
    /// A phrase for messages, such as `exited with status 1` or `was ended by signal 9`.
    package var description: String {
        switch self {
        case .status(let status): "exited with status \(status)"
        case .signal(let number): "was ended by signal \(number)"
        }
    }
}

extension CommandEnd {
    /// Returns a phrase that says how and why the service ended, such as `exited with status 0
    /// (SIGTERM sent)`.
    package func description(under plan: GuardPlan) -> String {
        guard cause.isEmpty else { return cause }
        guard plan.service != .command, exit != nil else {
            return description(stopSignal: plan.stopSignal)
        }
        let end =
            if plan.service == .nothing {
                "released"
            } else if exit == .status(0) {
                "stopped"
            } else {
                "killed"
            }
        return switch reason {
        case .lease: "was \(end) (lease not renewed)"
        case .check: "was \(end) (its check failed)"
        case .itself, .ordered, .lostGuard, .address, .shutdown, .systemdSilent: "was \(end)"
        }
    }

    func description(stopSignal signal: StopSignal) -> String {
        guard let text = exit?.description else {
            return "was not started: its lease was about to end"
        }
        return switch reason {
        case .itself where isInBackground:
            "\(text) and left processes running, which were killed: start it so that it stays in the "
                + "foreground"
        case .itself, .lostGuard, .address, .shutdown, .systemdSilent: text
        case .lease: "\(text) (\(signal) sent: lease not renewed)"
        case .ordered: "\(text) (\(signal) sent)"
        case .check: "\(text) (\(signal) sent: its check failed)"
        }
    }
}

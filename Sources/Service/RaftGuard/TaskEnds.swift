/// How a check or a clean-up failed.
package enum TaskFailure: Hashable, Sendable {
    /// It ended like this.
    case ended(ProcessEnd)

    /// It took too long, and was killed.
    case tookTooLong

    /// It could not be started; `errno` has the reason.
    case couldNotStart(errno: UInt32)

    /// The failure that this end means; `nil` if the process succeeded.
    init?(_ end: ProcessEnd) {
        guard end != .status(0) else { return nil }
        self = .ended(end)
    }
}

/// How a process ended.
package enum ProcessEnd: Hashable, Sendable {
    /// By itself, with this status.
    case status(UInt32)

    /// By the signal with this number.
    case signal(UInt32)

    /// The status that a shell reports: after a signal, 128 plus the number of the signal.
    package var statusOfShell: UInt32 {
        switch self {
        case .status(let status): status
        case .signal(let number): 128 + number
        }
    }
}

/// How a command ended, and why.
package struct CommandEnd: Hashable, Sendable {
    package enum Reason: String, Hashable, Sendable, CaseIterable {
        /// The command was not asked to end.
        case itself
        /// Its lease was running out.
        case lease
        case ordered
        /// Its check had failed too often in a row.
        case check
        /// Its address could not be added.
        case address
        /// systemd stopped it, because the machine shuts down.
        case shutdown
    }

    /// How its main process ended; `nil` if it was never started, because its lease was about to end.
    package let exit: ProcessEnd?

    package let reason: Reason

    /// Whether the main process succeeded and left something running, which was then ended.
    package let leavesOthers: Bool

    /// What happened to a unit or an address, such as `failed (core-dump)`; empty if the reason
    /// says it all.
    package let cause: String

    package init(
        _ exit: ProcessEnd?, because reason: Reason, leavingOthers: Bool = false, cause: String = ""
    ) {
        self.cause = cause
        self.exit = exit
        self.reason = reason
        leavesOthers = leavingOthers
    }

    /// Whether the command seems to have gone into the background, where no guard can keep it.
    package var isInBackground: Bool { reason == .itself && leavesOthers }
}

/// The result of the last check of the command's health.
package enum CheckResult: Hashable, Sendable {
    /// The command is healthy.
    case passing

    /// The check has failed this often in a row; the last time, for this reason and with this
    /// output.
    ///
    /// Failures in the grace period are not counted. If one follows a pass, it is reported with 0.
    case failing(inARow: UInt32, TaskFailure, output: String = "")
}

extension ProcessEnd: CustomStringConvertible {
    /// Such as `exited with status 1`, `was ended by signal 9`.
    package var description: String {
        switch self {
        case .status(let status): "exited with status \(status)"
        case .signal(let number): "was ended by signal \(number)"
        }
    }
}

extension CommandEnd {
    /// Describes the end of a command and its reason, such as `exited with status 0 (SIGTERM
    /// sent)`.
    package func description(under plan: GuardPlan) -> String {
        guard cause.isEmpty else { return cause }
        guard plan.service != .command, exit != nil else {
            return description(askedBy: plan.stopSignal)
        }
        let end = plan.service == .nothing ? "released" : exit == .status(0) ? "stopped" : "killed"
        return switch reason {
        case .lease: "was \(end) (lease not renewed)"
        case .check: "was \(end) (its check failed)"
        case .itself, .ordered, .address, .shutdown: "was \(end)"
        }
    }

    func description(askedBy signal: StopSignal) -> String {
        guard let text = exit?.description else {
            return "was not started: its lease was about to end"
        }
        return switch reason {
        case .itself where isInBackground:
            "\(text) and left processes running, which were killed: start it so that it stays in the "
                + "foreground"
        case .itself, .address, .shutdown: text
        case .lease: "\(text) (\(signal) sent: lease not renewed)"
        case .ordered: "\(text) (\(signal) sent)"
        case .check: "\(text) (\(signal) sent: its check failed)"
        }
    }
}

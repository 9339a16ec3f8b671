package import Raft

/// An action that a ``UnitController`` asks its caller to perform on the systemd units of the
/// service.
package enum UnitAction: Hashable, Sendable {
    /// Create the gate files that allow systemd to start the units, and pass the given term to the
    /// units as `RAFT_TERM`.
    case openGate(Term)

    /// Remove the gate files, so that systemd cannot start the units.
    ///
    /// A start that has already passed the gate continues.
    case shutGate

    /// Kill the units' processes, and prevent further starts.
    ///
    /// The caller replies with ``UnitEvent/killed(isEmpty:mayHaveLeftWork:)``.
    ///
    /// ``UnitWork`` decides which units are spared.
    case kill

    /// Check whether the processes in the units' control groups have changed since systemd's last
    /// reply.
    ///
    /// If so, the caller replies with ``UnitEvent/changed``.
    case inspectControlGroups

    /// Find out without systemd whether the units have any work, inside their control groups or
    /// outside.
    ///
    /// The caller replies with ``UnitEvent/searched(mayHaveWork:)``.
    case searchForWork

    /// Send a request to systemd, without waiting for the reply.
    case sendRequest(UnitRequest)

    /// Disconnect from systemd and remove the units' environment files, because the units have
    /// ended.
    case finish
}

/// A request to systemd about the units of the service.
///
/// The reply contains the status of each unit after the request.
package enum UnitRequest: Hashable, Sendable {
    /// Reset the failed state of the units, and start them.
    case start

    /// Query the status of the units without changing anything.
    case queryStatus

    /// Stop the units, and also reset their failed state if `resets` is true.
    case stop(resets: Bool)

    /// Stop the named units without waiting for the units that systemd would normally stop first.
    case stopIgnoringOrder([String], resets: Bool)

    /// Query whether the units have stopped, and also reset their failed state if `resets` is true.
    case queryStopProgress(resets: Bool)
}

/// A reply from systemd or the result of an action, which the caller passes to a
/// ``UnitController``.
package enum UnitEvent: Hashable, Sendable {
    /// systemd has replied to the pending request, with one status for each unit.
    case replied([UnitStatus], isShuttingDown: Bool = false)

    /// The connection to systemd has been lost, along with any pending request.
    case disconnected

    /// The units cannot be started, because their gate files could not be created or systemd
    /// refused the start.
    case refused(String)

    /// The state of a unit may have changed, so its status should be queried again.
    case changed

    /// ``UnitAction/kill`` has been carried out.
    ///
    /// `isEmpty` is true if the units can no longer start and none of their processes is left.
    /// `mayHaveLeftWork` is true if a unit had work outside its control group, and that work is not
    /// known to have ended.
    case killed(isEmpty: Bool, mayHaveLeftWork: Bool = false)

    /// ``UnitAction/searchForWork`` has been carried out.
    ///
    /// `mayHaveWork` is false if all control groups are empty, and no work can be outside them.
    case searched(mayHaveWork: Bool)

    /// A search has found that work may remain, but that a running unit has lost its main process.
    case mainProcessEnded
}

/// The state of a unit, as systemd reports it.
package struct UnitStatus: Hashable, Sendable {
    package enum UnitRunState: Hashable, Sendable {
        /// The unit is stopped, or has failed.
        case inactive
        /// The unit is starting or stopping.
        case changing
        /// The unit has ended, and `Restart=` is about to start it again.
        case awaitingRestart
        case active
    }

    /// A summary of the processes in a unit's control group.
    package enum ProcessSummary: Hashable, Sendable {
        case empty
        /// The unit has `Type=forking`, and a process has detached itself from the start command.
        case daemon
        case other
    }

    package var name: String
    package var state: UnitRunState

    /// Whether systemd has a job for the unit, as it does throughout a `systemctl restart`.
    package var hasJob: Bool

    /// Whether systemd has a job to stop the unit.
    package var hasStopJob = false

    /// Whether the unit's stop job can begin only after `raftd` has exited (see
    /// ``SystemdJobQueue``).
    package var isStopDeadlocked = false

    /// The units that systemd stops before this one.
    ///
    /// The list is filled in only while the service is being stopped.
    package var stopsAfter: [String] = []

    /// The id of the unit's main process, or 0 if there is none.
    package var process: UInt32 = 0

    /// How often `Restart=` has restarted the unit since it was last started explicitly.
    package var restarts: UInt32 = 0

    /// systemd's `Result` for the last run, such as `timeout`.
    ///
    /// The value is `nil` if the run succeeded.
    package var failure: String?

    /// How the last main process ended.
    package var exit = ProcessEnd.status(0)

    /// Whether somebody is stopping the unit, or has stopped it since the previous status.
    package var isStopRequested = false

    /// Whether the unit is spared from the kill, because only its `ExecStop=` can end its work.
    package var isSpared = false

    /// The unit's `RestartSec=`.
    package var restartDelay = Duration.zero

    /// The delay of the restart that the unit awaits, if `RestartSteps=` has made it longer.
    package var grownRestartDelay: Duration?

    /// Whether `Restart=` restarts the unit only after a failure, so that every restart indicates a
    /// crash.
    package var restartsOnlyAfterFailure = false

    /// Whether the unit has `RuntimeMaxSec=`, in which case a timeout is a planned end and not a
    /// crash.
    package var hasRuntimeLimit = false

    /// Whether the unit has `Type=forking`, as the units for init scripts do.
    package var isForking = false

    /// What kind of processes are in the unit's control group.
    ///
    /// The value is `nil` unless the unit has `RemainAfterExit=yes`.
    package var processes: ProcessSummary?

    /// Whether the unit has had a daemon since its last orderly stop, even under an earlier `raftd`.
    ///
    /// A killed daemon may leave a PID file behind, and its init script then starts nothing.
    package var hadDaemon = false

    /// Whether the unit's control group has to be polled, because this status can change without a
    /// D-Bus signal, or while systemd is silent.
    package var needsInspection = false

    package init(_ name: String, _ state: UnitRunState, hasJob: Bool = false) {
        self.name = name
        self.state = state
        self.hasJob = hasJob
    }
}

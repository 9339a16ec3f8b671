package import Raft

/// Everything that a ``UnitKeeper`` can do; each action covers all units.
package enum UnitAction: Hashable, Sendable {
    /// Allow systemd to start the units, which get this term.
    case openGate(Term)

    /// Keep systemd from starting the units; a start that has passed the gate goes on.
    case shutGate

    /// Shut the gate, kill the processes of the units, and report ``UnitEvent/killed(isEmpty:)``.
    ///
    /// A unit that was active without a process, or ran only Docker's client, may finish its
    /// `ExecStop=`.
    case kill

    /// Read the control groups, and report ``UnitEvent/changed`` if they differ from the last answer.
    case inspect

    /// Send a request to systemd, without waiting for its answer.
    case ask(UnitRequest)

    /// The units have ended: stop listening to systemd.
    case finish
}

/// A request to systemd; its answer has the state of the units after the request.
package enum UnitRequest: Hashable, Sendable {
    /// Forget the earlier failures of the units, and start them.
    case start

    /// Only ask for the state.
    case watch

    /// Stop the units, and forget their failures if `resets`.
    case stop(resets: Bool)

    /// Stop these units without waiting for the units that systemd would stop first.
    case stopIgnoringOrder([String], resets: Bool)

    /// Ask whether the units have ended, and forget their failures if `resets`.
    case awaitEnd(resets: Bool)
}

/// Everything that can happen to a ``UnitKeeper``.
package enum UnitEvent: Hashable, Sendable {
    /// systemd has answered the request, with one status for each unit.
    case answered([UnitStatus], isShuttingDown: Bool = false)

    /// The connection to systemd is lost, and with it the request, if there was one.
    case disconnected

    /// The gate cannot be opened, or systemd refuses the start, for this reason.
    case refused(String)

    /// Something about the units may have changed.
    case changed

    /// The result of ``UnitAction/kill``: whether the gate is shut and no process is left.
    case killed(isEmpty: Bool)
}

/// The state of a unit, as systemd reports it.
package struct UnitStatus: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// The unit is stopped, or has failed.
        case inactive
        /// The unit starts or stops.
        case changing
        /// The unit has ended, and `Restart=` is about to start it again.
        case awaitingRestart
        case active
    }

    /// What runs in the control group of a unit.
    package enum Processes: Hashable, Sendable {
        case empty
        /// The unit has `Type=forking`, and a process has detached itself from the start command.
        case daemon
        case other
    }

    package var name: String
    package var state: State

    /// Whether systemd has an order for the unit, as it does throughout `systemctl restart`.
    package var hasJob: Bool

    /// Whether that order is to stop the unit.
    package var hasStopJob = false

    /// Whether the stop can begin only after `raftd` has exited (see ``JobQueue``).
    package var isStopDeadlocked = false

    /// The units that systemd stops before this one; known only while the units are being stopped.
    package var stopsAfter: [String] = []

    /// The main process; 0 if there is none.
    package var process: UInt32 = 0

    /// How often `Restart=` has started the unit since its last start by hand.
    package var restarts: UInt32 = 0

    /// systemd's word for the failure of the last run, such as `timeout`; `nil` if it succeeded.
    package var failure: String?

    /// How the last main process ended.
    package var exit = ProcessEnd.status(0)

    /// Whether a kill lets the unit finish its `ExecStop=`.
    package var isSpared = false

    /// The unit's `RestartSec=`.
    package var restartDelay = Duration.zero

    /// Whether `Restart=` ignores a clean exit, so that every restart stands for a crash.
    package var restartsOnlyAfterFailure = false

    /// Whether the unit has `RuntimeMaxSec=`, so that a timeout is a planned end.
    package var hasRuntimeLimit = false

    /// Whether the unit has `Type=forking`, as an init script has.
    package var isForking = false

    /// What runs in the unit; `nil` unless it has `RemainAfterExit=yes`.
    package var processes: Processes?

    /// Whether this status can change without a signal from systemd (``UnitAction/inspect``).
    package var needsInspection = false

    package init(_ name: String, _ state: State, hasJob: Bool = false) {
        self.name = name
        self.state = state
        self.hasJob = hasJob
    }
}

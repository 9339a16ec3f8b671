internal import RaftGuard

/// A simulated guard process, which runs the service for a daemon and stops it before the lease
/// expires.
struct SimulatedGuard: Sendable {
    /// The production logic that makes the guard's decisions.
    var logic: Guard

    /// The serial number of this guard process.
    ///
    /// Actions that were scheduled for an earlier guard on the same machine are dropped.
    let incarnation: Int

    /// The incarnation of the daemon that started this guard.
    let peerIncarnation: Int

    /// Whether the guard process is suspended, so that inputs queue up in its inbox.
    var isSuspended = false

    /// Whether the guard process holds a copy of the daemon's socket.
    ///
    /// While it does, datagrams to a dead daemon do not cause a "connection refused" error.
    var holdsSocket = true

    /// The health check or cleanup that is currently running, if any.
    var shellProcess: SimulatedShellProcess?

    /// The time of the most recently scheduled wake-up.
    var wakeTime = TrueTime.zero

    /// The daemon's orders and the events of child processes that the guard has not read yet.
    var inbox = EventQueue<GuardInput>()

    /// The results of the guard's own actions, which it handles before it reads its inbox.
    var results: [GuardInput] = []

    /// The time until which the guard is blocked in a slow action.
    var busyUntil = TrueTime.zero
}

/// The simulated processes of the service's command, which consist of a main process and possibly
/// its descendants.
struct SimulatedCommand: Sendable {
    /// The number that identifies this run of the command among all simulated child processes.
    let processNumber: Int

    /// The serial number of the guard process that started the command.
    let guardIncarnation: Int

    /// The incarnation of the daemon whose guard started the command.
    let peerIncarnation: Int

    /// How many microseconds the main process takes to exit after SIGTERM, or `nil` if it ignores
    /// the signal.
    var terminationDelay: Int64?

    /// The main process's running descendants, or `nil` if there are none.
    ///
    /// The main process does not wait for them when it exits.
    var descendants: DescendantProcesses?

    /// Whether the main process has ended, so that only its descendants are left.
    var hasMainProcessEnded = false

    /// The command's state as a standby, or `nil` if the command was started under a lease.
    var standby: SimulatedStandby?

    /// Whether the guard has already made one attempt to kill the command.
    var wasKilled = false

    /// The processes that the command's main process has started.
    struct DescendantProcesses: Sendable {
        /// How many microseconds the descendants take to exit after SIGTERM, or `nil` if they
        /// ignore the signal.
        var terminationDelay: Int64?
    }

    /// How many microseconds the command takes to end after SIGKILL.
    var killDelay: Int64

    /// The exit status or signal with which the main process will end.
    var end = ProcessEnd.status(1)

    /// Whether the daemon has already tried to kill the command directly, and missed it.
    var wasMissed = false

    /// How many out of every eight health checks of this command go wrong, on average.
    var failingChecks = 0

    /// Whether the command takes so long to end after SIGKILL that it is exempt from the lease
    /// checks.
    var cannotBeKilled: Bool { killDelay > 2_000 }
}

/// The simulated process of a health check or a cleanup, which the guard process runs.
struct SimulatedShellProcess: Sendable {
    let task: GuardTask

    /// The number that identifies this process among all simulated child processes.
    var processNumber: Int

    /// The exit status or signal with which the process will end.
    var end = ProcessEnd.status(0)
}

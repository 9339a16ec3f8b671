internal import Raft
internal import RaftGuard

/// The process that runs a peer's `Guard`.
struct SimulatedGuard: Sendable {
    var subject: Guard

    /// The guard's serial number; actions scheduled for another guard are dropped.
    let incarnation: Int

    let peerIncarnation: Int

    /// Whether it is paused, so that inputs queue up in its inbox.
    var isStopped = false

    /// Whether it holds a copy of the peer's socket, so that the host refuses nothing.
    var holdsSocket = true

    /// The running check or clean-up, if any.
    var shell: SimulatedShell?

    /// The time of the most recently scheduled wake-up.
    var wakeTime = TrueTime.zero

    /// Unread orders and child process events.
    var inbox = EventQueue<GuardInput>()
}

/// A command that runs on the leader, as a process.
struct SimulatedCommand: Sendable {
    /// The serial numbers of this run, its guard and the peer's incarnation.
    let run: Int, guardian: Int, peerIncarnation: Int

    /// How long after SIGTERM its main process exits, in microseconds; `nil` if it never does.
    var terminationDelay: Int64?

    /// The running descendants that the main process does not wait for.
    var rest: Rest?

    /// Whether the main process has ended, and only the rest is left.
    var isMainGone = false

    /// `nil` unless the command has started without a lease.
    var standby: SimulatedStandby?

    /// Whether its guard has killed it before.
    var wasKilled = false

    /// Processes that the main one has started.
    struct Rest: Sendable {
        /// How long after SIGTERM they exit, in microseconds; `nil` if they never do.
        var terminationDelay: Int64?
    }

    /// How long after SIGKILL it is gone, in microseconds.
    var death: Int64

    /// The exit status or signal that it will end with.
    var end = ProcessEnd.status(1)

    /// Whether the peer has tried to kill it itself, and missed it.
    var wasMissed = false

    /// How many out of eight health checks go wrong.
    var failingChecks = 0

    /// Whether killing it takes so long that no guarantee applies.
    var cannotBeKilled: Bool { death > 2_000 }
}

/// A check of the command's health, or its clean-up, as a process.
struct SimulatedShell: Sendable {
    let task: GuardTask

    /// The serial number of the process.
    var run: Int

    /// The exit status or signal that it will end with.
    var end = ProcessEnd.status(0)
}

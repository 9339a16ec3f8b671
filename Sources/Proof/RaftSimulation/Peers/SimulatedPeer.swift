internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftStoreHTTP

/// A simulated machine and the peer that runs on it.
///
/// The `loop` is the production code of the daemon. The other properties simulate its surroundings,
/// which are the clock, the disk, the socket, the guard process and the service, together with the
/// faults that currently affect them.
///
/// The value lasts for the whole run. When the daemon restarts, `SimulatedCluster` builds a new
/// `loop` from `disk` and `file`, so the peer forgets everything that it had not saved.
///
/// The value is large and is accessed in every step. Several accessors are therefore inlined to
/// avoid copies.
struct SimulatedPeer: Sendable {
    let id: NodeID

    /// The daemon's event loop with its server, or their last state if the daemon is down.
    var loop: EventLoop<SimulatedServer>

    var clock: SimulatedClock

    /// How far the wall clock had advanced when `clock` started, because it runs on without power.
    var timeBeforeBoot = Duration.zero

    /// How much time the wall clock has missed, until it is set.
    var wallClockLag = Duration.zero

    var disk: SimulatedDisk

    /// The cluster id that `raftctl init` has left in memory for the daemon's next start.
    var firstStartMarker: UInt64?

    /// The `cluster.json` that is currently on the machine.
    var file: SimulatedClusterFile

    /// The `cluster.json` with which the daemon was last started.
    var fileAtStart: SimulatedClusterFile

    /// The lines that the daemons on this machine have logged, which are kept only if
    /// `Settings.changesMachines` is set.
    var log: [LogLine] = []

    var process = ProcessState.running

    /// The packets that have arrived but that the daemon has not read yet.
    var inbox: [InFlightPacket] = []

    /// Whether a daemon has ever been started on this machine.
    var hasStarted = true

    /// The number of the daemon's current incarnation, which increases with every crash.
    ///
    /// Actions that were scheduled in an earlier incarnation are dropped.
    var incarnation = 0

    /// The time until which the host is busy sending and receiving datagrams.
    var busyUntil = TrueTime.zero

    /// The time until which the daemon is busy computing its most recent steps.
    var computingUntil = TrueTime.zero

    /// The time of the server's next wake-up.
    var wakeTime = TrueTime.never

    /// Whether the daemon's event loop is running right now.
    ///
    /// If so, a new input is only queued, and the running loop picks it up.
    var isInEventLoop = false

    /// The packets that have been handed to the event loop for its next step.
    var packetsBeingRead: [InFlightPacket] = []

    /// The change that the disk is currently writing, or `nil` if no write is in progress.
    var writeInProgress: DurableChange?

    /// The outcome of a finished disk write that the event loop has not seen yet, if any.
    var writeOutcome: WriteOutcome?

    /// The duration of the next disk flush in microseconds, or `nil` unless a scripted test has set
    /// it.
    var nextFlush: Int64?

    /// The time until which the disk has no room for the log.
    var fullUntil = TrueTime.zero

    /// Whether the disk is full although no random faults are injected.
    var staysFull = false

    /// The time until which the disk completes no write.
    var stalledUntil = TrueTime.zero

    /// Whether the disk has no room for a membership record.
    var refusesRecords = false

    /// The number of upcoming snapshots for which the disk will have no room, although it has room
    /// for log entries.
    var refusedSnapshots = 0

    /// Whether the last write failed because the disk was full, so that the next write is a retry.
    var isRepeatingWrite = false

    /// The `ClusterMemory` that a slow disk has yet to write, if any.
    var unwrittenMemory: ClusterMemory?

    /// The point in its next step at which the daemon will crash, or `nil` if no crash is planned.
    var crashPoint: CrashPoint?

    var guardProcess: SimulatedGuard?

    /// The daemon's end of the connection to its guard process.
    var supervisor = GuardSupervisor(GuardPlan(), at: .zero)

    /// The reports from the guard process that the daemon has not read yet, including the notice of
    /// the guard's exit.
    var guardEvents = EventQueue<GuardSupervisor.Input>()

    var command: SimulatedCommand?
    var unit = SimulatedUnit()
    var address: SimulatedFloatingAddress?

    /// The time until which this machine has no network for the floating address.
    var offlineUntil = TrueTime.zero

    /// The HTTP handler that gives the service access to the store over a local socket, if any.
    ///
    /// The handler was created for this peer's current or most recent term as leader.
    var storeService: StoreHTTPHandler?

    /// The HTTP socket of the standby command and the number of the standby's run, or `nil` if no
    /// such socket is open.
    var standbySocket: (run: UInt64, service: StoreHTTPHandler)?

    /// The way in which the service misbehaves on this machine even after the cluster is healed.
    var defect: ServiceDefect?

    /// Whether the daemon's last inspection has found that the service's program is missing.
    var knowsProgramIsMissing = false

    /// Whether this machine's standby keeps warming up after the cluster is healed, and so never
    /// requests the leadership.
    var keepsStandbyWarming = false

    /// The process number of the running leader-change hook, if any.
    var hook: Int?

    /// Whether a new daemon is waiting to start until the previous daemon's guard process has
    /// exited.
    var awaitsGuard = false

    /// The number of times that a fault has stalled the daemon, such as a suspension or a slow
    /// disk.
    var stallCount = 0

    /// The state of the daemon's process.
    enum ProcessState: Hashable, Sendable {
        /// The daemon handles events as they arrive.
        case running
        /// The daemon is suspended, while its clock keeps running and datagrams pile up in its
        /// socket.
        case suspended
        /// The daemon has taken its last step, and is waiting for its guard process to exit.
        case exiting
        /// The daemon is dead, and senders get a "connection refused" error if its host is still
        /// up.
        case down(isHostUp: Bool)
    }

    @inline(__always) var server: SimulatedServer { loop.server }

    // Without inlining, each access would copy the whole peer.
    @inline(__always) var node: RaftNode { loop.server.peer.node }

    /// Whether the daemon's process exists, even if it is suspended or exiting.
    @inline(__always) var isUp: Bool { if case .down = process { false } else { true } }

    /// Whether a datagram or the outcome of a disk write is waiting for the next iteration of the
    /// event loop.
    @inline(__always) var hasPendingInput: Bool { writeOutcome != nil || !inbox.isEmpty }

    @inline(__always) var isRunning: Bool { process == .running }

    var hasKeys: Bool { fileAtStart.keys != .none }

    @inline(__always) var isCleaningUp: Bool { guardProcess?.shellProcess?.task == .cleanup }

    /// Returns whether the disk holds everything that this message promises, such as the term, the
    /// vote and the acknowledged entries.
    ///
    /// Suppose that peer 2 acknowledges entry 7 in term 3 while its disk ends at entry 6. The
    /// leader may then commit entry 7, and a crash of peer 2 would leave that entry on a minority
    /// of the disks. This method detects the early reply even if no crash follows.
    ///
    /// Requests and pre-vote grants promise nothing, so the result is always `true` for them.
    @inline(__always)
    func hasSavedStateRequired(by message: Message, to receiver: NodeID) -> Bool {
        guard message.kind != .request, !message.grantsPreVote else { return true }
        guard disk.state.term >= message.term else { return false }
        switch message {
        case .requestVoteReply(let reply) where reply.isGranted:
            return disk.state.term > reply.term || disk.state.vote == receiver
        case .appendEntriesReply(let reply):
            let promised = node.timing.electionTimeout.lowerBound
            let savedDuration = disk.promiseDuration ?? Timing.longestMinimumTimeout
            guard savedDuration >= promised else { return false }
            let acknowledged = reply.match ?? .zero
            return disk.state.term > reply.term || acknowledged <= disk.log.last.index
        default: return true
        }
    }

    @inline(__always) var isLeading: Bool { isRunning && loop.server.peer.node.isLeader }

    /// Returns how much of the peer's lease remains at this time, measured by its own clock, or
    /// `nil` if it has no lease.
    @inline(__always)
    func lease(at time: TrueTime) -> Duration? { node.lease(at: clock.instant(at: time)) }
}

/// The point within a step at which a daemon crashes.
enum CrashPoint: Hashable, Sendable {
    /// The daemon crashes while it saves the step's changes, of which only this much reaches the
    /// disk.
    case writing(SimulatedDisk.WriteExtent)
    /// The daemon crashes after it has sent this many of the step's datagrams.
    case sending(Int)
    /// The whole host crashes right after the peer has granted a vote, and its disk is replaced by
    /// an empty one.
    case forgettingVote
}

internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftStoreHTTP

/// One peer: the production server, and the machine that it runs on.
struct SimulatedPeer: Sendable {
    let id: NodeID

    /// The daemon's loop and its server, or their last state if the process is down.
    var loop: EventLoop<SimulatedServer>

    var clock: SimulatedClock

    var disk: SimulatedDisk

    /// The machine's `cluster.json`, and the one with which the process has started.
    var file, firstFile: SimulatedFile

    /// What its processes have logged, if ``Settings/changesMachines``.
    var log: [LogLine] = []

    var process = Process.running

    /// Datagrams received but not yet read.
    var inbox: [Flight] = []

    /// Whether a process was ever started here.
    var hasStarted = true

    /// The number of the process's current incarnation; actions scheduled in earlier incarnations
    /// are dropped.
    var incarnation = 0

    /// Until when the host is busy with the datagrams that have reached it, or that it has sent.
    var busyUntil = TrueTime.zero

    /// Until when the process is busy with its last steps.
    var computingUntil = TrueTime.zero

    /// The time of the server's next wake-up.
    var wakeTime = TrueTime.never

    /// Whether the process is carrying out effects, so that new inputs join the present turn.
    var isInTurn = false

    /// The datagrams that were added to the loop for its next step.
    var reading: [Flight] = []

    /// The change that the disk is writing, and the end of a write that the loop has not seen yet.
    var written: DurableChange?, writeOutcome: WriteOutcome?

    /// The duration of the next flush in microseconds, if a script sets it.
    var nextFlush: Int64?

    /// Until when the disk has no room for the log.
    var fullUntil = TrueTime.zero

    /// Until when the disk ends no write, and whether it has no room for a record.
    var stalledUntil = TrueTime.zero, refusesRecords = false

    /// How many of the next snapshots find no room, although there is room for entries.
    var refusedSnapshots = 0

    /// Whether the last write found the disk full, so that the next one repeats it.
    var isRepeatingWrite = false

    /// The memory of the other peers that the disk has yet to write.
    var unwrittenMemory: ClusterMemory?

    /// Where in its next step the process will die.
    var crashPoint: CrashPoint?

    var guardian: SimulatedGuard?

    /// The process's end of the connection to its guard.
    var supervisor = GuardSupervisor(GuardPlan(), at: .zero)

    /// Unread reports from the guard, and the notice of its exit.
    var guardEvents = EventQueue<GuardSupervisor.Input>()

    var command: SimulatedCommand?
    var unit = SimulatedUnit()
    var address: SimulatedFloatingAddress?

    /// Until when the machine lacks the network of the floating address.
    var offlineUntil = TrueTime.zero

    /// The socket for the service of the leadership that this peer has, or has just had.
    var storeService: StoreService?

    /// The socket of a standby, and the number of its run.
    var standbySocket: (run: UInt64, service: StoreService)?

    /// How the service fails on this machine, even after the healing; `nil` if it works.
    var defect: Defect?

    /// Whether a healed standby stays warming.
    var holdsStandbyBack = false

    /// The serial number of the running hook, if any.
    var hook: Int?

    /// Whether the process starts as soon as the previous process's guard has exited.
    var awaitsGuard = false

    /// How often a fault has kept the process from responding in time.
    var hindrances = 0

    enum Process: Hashable, Sendable {
        /// It takes events as they come.
        case running
        /// It is stopped; datagrams pile up in its socket, its clock runs on.
        case paused
        /// It has taken its last step, and waits for its guard to end.
        case leaving
        /// It is dead; if its host is up, senders get a refusal.
        case down(isHostUp: Bool)
    }

    @inline(__always) var server: SimulatedServer { loop.server }

    // Otherwise, each call would copy the whole peer.
    @inline(__always) var node: RaftNode { loop.server.peer.node }

    /// Whether there is a process.
    @inline(__always) var isUp: Bool { if case .down = process { false } else { true } }

    /// Whether the process has something to read in another turn.
    @inline(__always) var hasNews: Bool { writeOutcome != nil || !inbox.isEmpty }

    @inline(__always) var isRunning: Bool { process == .running }

    var hasKeys: Bool { firstFile.keys != .none }

    @inline(__always) var isCleaningUp: Bool { guardian?.shell?.task == .cleanup }

    /// Whether the term, vote, promise and entries that this message acknowledges are on disk.
    @inline(__always)
    func hasSaved(before message: Message, to receiver: NodeID) -> Bool {
        guard message.kind != .request, !message.grantsPreVote else { return true }
        guard disk.state.term >= message.term else { return false }
        switch message {
        case .requestVoteReply(let reply) where reply.isGranted:
            return disk.state.term > reply.term || disk.state.vote == receiver
        case .appendEntriesReply(let reply):
            let promised = node.timing.electionTimeout.lowerBound
            guard disk.promiseSpan ?? Timing.longestPromise >= promised else { return false }
            return disk.state.term > reply.term || reply.match ?? .zero <= disk.log.last.index
        default: return true
        }
    }

    @inline(__always) var isLeading: Bool { isRunning && loop.server.peer.node.isLeader }

    /// What is left of its lease, by its own clock.
    @inline(__always)
    func lease(at time: TrueTime) -> Duration? { node.lease(at: clock.instant(at: time)) }
}

/// Where within a step a process dies.
enum CrashPoint: Hashable, Sendable {
    /// While the step's changes are written: this much of them is on the disk.
    case writing(SimulatedDisk.Extent)
    /// After this many of the step's datagrams have left.
    case sending(Int)
    /// After granting a vote: the host crashes too, and its disk is replaced.
    case forgettingVote
}

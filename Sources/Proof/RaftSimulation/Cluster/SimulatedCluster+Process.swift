internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

extension SimulatedCluster {
    /// The way in which a process dies.
    enum End {
        /// The process dies, its host lives and refuses datagrams for it.
        case process
        /// The host dies with it: nobody answers.
        case host
    }

    /// Schedules the server's next wake-up, unless an earlier one is scheduled.
    mutating func planWake(of index: Int) {
        plan(wakeOf: index, at: look(at: index, { $0.loop.deadline }))
    }

    /// Schedules a wake-up at this instant of the peer's clock, unless there is an earlier one.
    mutating func plan(wakeOf index: Int, at instant: Instant) {
        let time = peers[index].clock.time(of: instant)
        guard time < peers[index].wakeTime else { return }
        peers[index].wakeTime = max(time, now)
        plan(at: max(time, now)) { $0.wake(index) }
    }

    /// Handles a scheduled wake-up; the deadline might have moved in the meantime.
    private mutating func wake(_ index: Int) {
        guard peers[index].wakeTime == now else { return }
        peers[index].wakeTime = .never
        switch peers[index].process {
        case .running: lookAtClock(index)
        case .leaving: supervise(.clockAdvanced, at: index)
        case .paused, .down: break
        }
    }

    private mutating func lookAtClock(_ index: Int) {
        supervise(.clockAdvanced, at: index)
        takeTurn(at: index)
    }

    /// Lets a process notice new inputs: at once, or after a while if its machine is busy.
    mutating func alert(_ index: Int) {
        guard isFaulty, settings.wakeDelay > 0 else { return takeTurn(at: index) }
        let delay = chance.processes.number(in: 0...settings.wakeDelay)
        plan(inIncarnationOf: index, after: delay) { $0.takeTurn(at: index) }
    }

    /// Stops a running process; its clock runs on, its inbox fills.
    mutating func pause(_ index: Int, for span: Int64) {
        guard peers[index].isRunning else { return }
        peers[index].process = .paused
        peers[index].hindrances += 1
        record(.paused, at: index)
        excuseCommand(of: index)
        checker.hooks[index].excuse()
        plan(inIncarnationOf: index, after: span) { $0.resume(index) }
    }

    mutating func resume(_ index: Int) {
        guard peers[index].process == .paused else { return }
        peers[index].process = .running
        record(.resumed, at: index)
        checker.machines[index].steadySince = now
        readGuardEvents(index)
        if peers[index].isRunning { lookAtClock(index) }
    }

    /// Ends a process; unflushed writes might or might not reach the disk.
    mutating func crash(_ index: Int, _ end: End) {
        guard peers[index].isUp else { return }
        if peers[index].node.isLeader { statistics.noteVacancy(at: now) }
        if let change = peers[index].written { peers[index].disk.write(change, randomExtent()) }
        checker.noteDeath(of: index, peers[index])
        peers[index].inbox = []
        peers[index].reading = []
        peers[index].isInTurn = false
        peers[index].written = nil
        peers[index].writeOutcome = nil
        peers[index].unwrittenMemory = nil
        peers[index].isRepeatingWrite = false
        peers[index].hook = nil
        peers[index].crashPoint = nil
        closeSocket(of: index)
        peers[index].incarnation += 1
        peers[index].process = .down(isHostUp: end == .process)
        record(end == .process ? .killed : .lostPower, at: index)
        switch end {
        case .process:
            write(.daemonDied, toGuardOf: index)
            excuseCommand(of: index)
        case .host:
            peers[index].guardian = nil
            removeCommand(of: index)
            clearResources(at: index)
        }
    }

    /// Ends a process; a service manager starts it again.
    mutating func restart(_ index: Int, after end: End = .process) {
        crash(index, end)
        planRestart(of: index)
    }

    /// Simulates a disk error: the process reports it, and exits once its command has ended.
    mutating func failDisk(of index: Int) {
        record(.diskFailed, at: index)
        leave(index)
    }

    /// Schedules the start of a dead process in this many microseconds, or after a random pause.
    mutating func planRestart(of index: Int, after pause: Int64? = nil) {
        let pause = pause ?? chance.faults.longTailed(from: 2_000, doublings: 10)
        plan(inIncarnationOf: index, after: pause) { $0.start(index) }
    }

    /// Resets the clock of a host that lost power.
    private mutating func boot(_ index: Int) {
        guard settings.hasSkewedClocks, isHostGone(index) else { return }
        peers[index].clock = SimulatedClock(
            reading: readingAtBoot(of: peers[index].clock), at: now,
            partsPerMillion: randomDrift())
    }

    /// Picks the clock reading after a boot.
    ///
    /// The reading is close to that of the last boot (as with an uptime clock), slightly before the
    /// current reading, or arbitrary.
    private mutating func readingAtBoot(of clock: SimulatedClock) -> Int64 {
        let difference = chance.faults.longTailed(from: 1_000, doublings: 14)
        switch chance.faults.below(3) {
        case 0: return max(1, clock.firstReading - min(difference, 20_000))
        case 1: return max(1, Int64(clock.instant(at: now).microseconds) - difference)
        default: return randomReading()
        }
    }

    /// Restarts a process from its disk, once the previous guard has released the disk's lock.
    mutating func start(_ index: Int) {
        boot(index)
        let peer = peers[index]
        guard !peer.isUp, peer.file.lists(peer.id) || peer.disk.record != nil else { return }
        peers[index].awaitsGuard = peer.guardian != nil
        guard peer.guardian == nil else { return }
        peers[index].hasStarted = true
        keyFiles.read(by: index)
        let earlierTiming = peer.node.timing
        peers[index].loop = EventLoop(
            newServer(peer.id, at: index, peer.clock, peer.disk, peer.file))
        peers[index].firstFile = peer.file
        peers[index].process = .running
        peers[index].wakeTime = .never
        // Without a saved span, nobody can know of a longer lease that the dead process had.
        if peer.disk.promiseSpan == nil, peers[index].node.timing != earlierTiming {
            checker.leases.noteEnd(of: index, at: now)
        }
        report(checker.noteStart(of: index, peers[index], at: now), by: index)
        record(.started(isEmpty: peer.disk.state.isEmpty), at: index)
        begin(index)
        if !peer.hasStarted { vouch(for: index) }
        deliverStaleReplies(to: index)
    }

    /// The first steps of a process that has just started.
    mutating func begin(_ index: Int) {
        let plan = settings.guardPlan(at: peers[index].firstFile.timing)
        peers[index].supervisor = GuardSupervisor(plan, at: clock(index))
        peers[index].guardEvents = EventQueue()
        clearResources(at: index)
        startGuard(of: index)
        let problem = cleanUpAtStart(of: index)
        peers[index].loop.add(.started(Startup(at: network.addresses[index])))
        if peers[index].disk.id != nil {
            let seconds = UInt64(now.microseconds / 1_000_000)
            peers[index].loop.add(.wallClock(secondsSince2026: seconds))
        }
        if let problem {
            peers[index].loop.add([.prepared(commandProblem: nil, cleanupProblem: problem)])
        }
        takeTurn(at: index)
        if peers[index].isRunning { lookAtClock(index) }
    }

    /// The longest that hooks can take: one running and two pending, each until it is killed.
    var hookTime: Int64 { settings.mix[.hook] > 0 ? 33_000_000 : 0 }

    /// Reports a violation if the peer does not exit in time.
    ///
    /// A transfer takes at most an election timeout. A stalled guard is replaced half a second
    /// after its deadline, which includes the clean-up and its last attempt. An unkillable command gets its grace period
    /// plus one second.
    ///
    /// The peer is excused if its count of hindrances has grown beyond `hindrances`.
    mutating func expectExit(of index: Int, after span: Int64, _ hindrances: Int) {
        let cleanup = guardPlan.hasCleanup ? 2 * guardPlan.longestEnd.microseconds : 0
        let timeout = peers[index].node.timing.electionTimeout.upperBound.microseconds
        let patience = max(settings.longestTimeout, timeout) * 2 + cleanup + 3_000_000
        plan(inIncarnationOf: index, after: span + patience) { cluster in
            guard cluster.peers[index].hindrances == hindrances, cluster.peers[index].isRunning
            else { return }
            cluster.report("\(cluster.trace.subject(index)) does not stop when asked to")
        }
    }
}

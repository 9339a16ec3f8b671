internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

extension SimulatedCluster {
    /// The way in which a daemon crashes.
    enum CrashKind {
        /// Only the daemon's process dies, so its host stays up and refuses the datagrams that are
        /// sent to it.
        case process
        /// The whole host dies, so datagrams to it get no response at all.
        case host
    }

    /// Schedules a wake-up for the next deadline of a peer's event loop, unless an earlier wake-up
    /// is already scheduled.
    mutating func scheduleWakeUp(of index: Int) {
        scheduleWakeUp(of: index, at: peers.withPeer(at: index, { $0.loop.deadline }))
    }

    /// Schedules a wake-up for the moment when the peer's own clock shows `instant`, unless an
    /// earlier wake-up is already scheduled.
    mutating func scheduleWakeUp(of index: Int, at instant: Instant) {
        let time = peers[index].clock.time(of: instant)
        guard time < peers[index].wakeTime else { return }
        peers[index].wakeTime = max(time, now)
        schedule(at: max(time, now)) { $0.handleWakeUp(index) }
    }

    /// Handles a peer's scheduled wake-up, unless that wake-up has been rescheduled in the
    /// meantime.
    private mutating func handleWakeUp(_ index: Int) {
        guard peers[index].wakeTime == now else { return }
        peers[index].wakeTime = .never
        switch peers[index].process {
        case .running: fireTimers(index)
        case .exiting: stepGuardSupervisor(.clockAdvanced, at: index)
        case .suspended, .down: break
        }
    }

    /// Lets a daemon's guard supervisor and event loop act on any deadlines that have passed.
    private mutating func fireTimers(_ index: Int) {
        stepGuardSupervisor(.clockAdvanced, at: index)
        runEventLoop(at: index)
    }

    /// Makes a daemon handle its new inputs, either at once or after a random delay that simulates
    /// a busy machine.
    mutating func wakeDaemonForInput(_ index: Int) {
        guard isFaulty, settings.wakeDelay > 0 else { return runEventLoop(at: index) }
        let delay = generators.processes.number(in: 0...settings.wakeDelay)
        scheduleDaemonAction(inIncarnationOf: index, after: delay) { $0.runEventLoop(at: index) }
    }

    /// Suspends a running daemon for this many microseconds.
    ///
    /// The machine's clock keeps running, and datagrams pile up in the daemon's inbox.
    mutating func suspendDaemon(_ index: Int, for duration: Int64) {
        guard peers[index].isRunning else { return }
        peers[index].process = .suspended
        peers[index].stallCount += 1
        record(.paused, at: index)
        waiveLeaseChecksIfUnsupervised(of: index)
        checker.hooks[index].waiveTimeLimit()
        scheduleDaemonAction(inIncarnationOf: index, after: duration) { $0.resumeDaemon(index) }
    }

    mutating func resumeDaemon(_ index: Int) {
        guard peers[index].process == .suspended else { return }
        peers[index].process = .running
        record(.resumed, at: index)
        checker.machines[index].runningSince = now
        readGuardEvents(index)
        if peers[index].isRunning { fireTimers(index) }
    }

    /// Kills a daemon, alone or together with its host.
    ///
    /// A disk write that is in progress may reach the disk completely, partly or not at all.
    mutating func crashPeer(_ index: Int, _ kind: CrashKind) {
        guard peers[index].isUp else { return }
        if peers[index].node.isLeader { statistics.recordLeaderLoss(at: now) }
        if let change = peers[index].writeInProgress {
            peers[index].disk.write(change, randomWriteExtent())
        }
        checker.recordCrash(of: index, peers[index])
        peers[index].inbox = []
        peers[index].packetsBeingRead = []
        peers[index].isInEventLoop = false
        peers[index].writeInProgress = nil
        peers[index].writeOutcome = nil
        peers[index].unwrittenMemory = nil
        peers[index].isRepeatingWrite = false
        peers[index].hook = nil
        peers[index].crashPoint = nil
        closeSocket(of: index)
        peers[index].incarnation += 1
        peers[index].process = .down(isHostUp: kind == .process)
        record(kind == .process ? .killed : .lostPower, at: index)
        forgetFailuresIfAllDaemonsHaveEnded()
        switch kind {
        case .process:
            send(.daemonDied, toGuardOf: index)
            waiveLeaseChecksIfUnsupervised(of: index)
        case .host:
            peers[index].guardProcess = nil
            removeCommand(of: index)
            removeAddressAndStopUnit(at: index)
        }
    }

    /// Crashes a daemon and schedules its restart, as a service manager would.
    mutating func restartPeer(_ index: Int, after kind: CrashKind = .process) {
        crashPeer(index, kind)
        scheduleRestart(of: index)
    }

    /// Simulates a disk error, which makes the daemon exit as soon as its command has ended.
    mutating func failDisk(of index: Int) {
        record(.diskFailed, at: index)
        beginDaemonExit(index)
    }

    /// Schedules the start of a dead daemon after `delay` microseconds, or after a random delay if
    /// `delay` is `nil`.
    mutating func scheduleRestart(of index: Int, after delay: Int64? = nil) {
        let delay = delay ?? generators.faults.longTailedNumber(from: 2_000, doublings: 10)
        scheduleDaemonAction(inIncarnationOf: index, after: delay) { $0.startDaemon(index) }
    }

    /// Gives a host that has lost power a clock with a new reading and a new drift.
    private mutating func resetClockAfterPowerLoss(_ index: Int) {
        guard settings.hasSkewedClocks, isHostDown(index) else { return }
        peers[index].timeBeforeBoot += peers[index].clock.timeSinceBoot(at: now)
        peers[index].clock = SimulatedClock(
            reading: clockReadingAfterBoot(of: peers[index].clock), at: now,
            partsPerMillion: randomDrift())
    }

    /// Picks what a machine's clock shows after a boot.
    ///
    /// The new reading is close to the reading at the previous boot (as with an uptime clock),
    /// slightly before the current reading, or arbitrary.
    private mutating func clockReadingAfterBoot(of clock: SimulatedClock) -> Int64 {
        let difference = generators.faults.longTailedNumber(from: 1_000, doublings: 14)
        switch generators.faults.number(below: 3) {
        case 0: return max(1, clock.firstReading - min(difference, 20_000))
        case 1: return max(1, Int64(clock.instant(at: now).microseconds) - difference)
        default: return randomClockReading()
        }
    }

    /// Starts a machine's daemon from the contents of its disk.
    ///
    /// The guard process of the previous daemon may still hold the lock on the disk. In that case,
    /// the start is postponed until that guard exits.
    mutating func startDaemon(_ index: Int) {
        resetClockAfterPowerLoss(index)
        let peer = peers[index]
        guard !peer.isUp, peer.file.lists(peer.id) || peer.disk.record != nil else { return }
        peers[index].awaitsGuard = peer.guardProcess != nil
        guard peer.guardProcess == nil else { return }
        peers[index].hasStarted = true
        keyFiles.recordKeysLoaded(by: index)
        let earlierTiming = peer.node.timing
        let marker = peers[index].firstStartMarker.take()
        peers[index].loop = EventLoop(
            makeServer(peer.id, at: index, peer.clock, peer.disk, peer.file, newClusterID: marker))
        peers[index].fileAtStart = peer.file
        peers[index].process = .running
        peers[index].wakeTime = .never
        // If the disk does not say how long the peer's promises last, the new process cannot know
        // that the dead process had a longer lease.
        if peer.disk.promiseDuration == nil, peers[index].node.timing != earlierTiming {
            checker.leases.endLease(of: index, at: now)
        }
        reportViolations(checker.checkDaemonStart(of: index, peers[index], at: now), by: index)
        record(.started(isEmpty: peer.disk.state.isEmpty), at: index)
        runStartup(of: index)
        if !peer.hasStarted { maybeVouchForFirstRun(for: index) }
        deliverStaleReplies(to: index)
    }

    /// Starts the guard process of a newly started daemon, and runs the first iterations of the
    /// daemon's event loop.
    mutating func runStartup(of index: Int) {
        let plan = settings.guardPlan(at: peers[index].fileAtStart.timing)
        peers[index].supervisor = GuardSupervisor(plan, at: localTime(of: index))
        peers[index].guardEvents = EventQueue()
        removeAddressAndStopUnit(at: index)
        startGuard(of: index)
        peers[index].knowsProgramIsMissing = false
        if peers[index].defect == .lacksProgram { scheduleInspection(of: index, within: 5_000) }
        let problem = runStartupCleanup(of: index)
        peers[index].loop.add(.wallClock(since1970: wallClockDate(of: index)))
        peers[index].loop.add(.started(StartupInfo(at: network.addresses[index])))
        if let problem {
            peers[index].loop.add([.prepared(commandProblem: nil, cleanupProblem: problem)])
        }
        runEventLoop(at: index)
        if peers[index].isRunning { fireTimers(index) }
    }

    /// The longest time for which leader-change hooks can delay a daemon's exit, in microseconds.
    ///
    /// One hook can be running while two more are pending. Each of the three may run until its time
    /// limit.
    var longestHookDelay: Int64 { settings.mix[.hook] > 0 ? 33_000_000 : 0 }

    /// Schedules a check that a daemon exits in time.
    ///
    /// The daemon gets `delay` microseconds, plus the longest time that a shutdown may take. That
    /// time allows for three things. A leadership transfer takes at most an election timeout. A
    /// stalled guard process is replaced half a second after its deadline, which leaves time for
    /// the cleanup, including the last attempt. A command that cannot be killed gets its grace
    /// period plus one second.
    ///
    /// Pass the peer's current `stallCount`. If that count changes, a fault has held the daemon up,
    /// and the check is skipped.
    mutating func expectDaemonExit(of index: Int, after delay: Int64, _ stallCount: Int) {
        let cleanup = guardPlan.hasCleanup ? 2 * guardPlan.longestTimeAfterKill.microseconds : 0
        let timeout = peers[index].node.timing.electionTimeout.upperBound.microseconds
        let shutdownTime = max(settings.longestTimeout, timeout) * 2 + cleanup + 3_000_000
        scheduleDaemonAction(inIncarnationOf: index, after: delay + shutdownTime) { cluster in
            guard cluster.peers[index].stallCount == stallCount, cluster.peers[index].isRunning
            else { return }
            cluster.reportViolation("\(cluster.trace.peerName(index)) does not stop when asked to")
        }
    }
}

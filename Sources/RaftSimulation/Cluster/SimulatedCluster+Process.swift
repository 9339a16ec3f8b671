internal import Raft
internal import RaftGuard
internal import RaftServer

extension SimulatedCluster {
    /// What ends a process.
    enum End {
        /// The process dies, its host lives and refuses datagrams for it.
        case process
        /// The host dies with it: nobody answers.
        case host
    }

    /// Plans the next call of a server, unless an earlier one is planned.
    mutating func planWake(of index: Int) {
        plan(wakeOf: index, at: look(at: index, { $0.server.deadline }))
    }

    /// Plans a call at this instant of the peer's clock, unless an earlier one is planned.
    mutating func plan(wakeOf index: Int, at instant: Instant) {
        let time = peers[index].clock.time(of: instant)
        guard time < peers[index].wakeTime else { return }
        peers[index].wakeTime = max(time, now)
        queue.plan({ $0.wake(index) }, at: max(time, now))
    }

    /// The time has come for which a call was planned; the deadline may have moved since.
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
        guard peers[index].process == .running else { return }
        if clock(index) >= look(at: index, { $0.server.deadline }) {
            take(.tick, at: index)
        } else {
            planWake(of: index)
        }
    }

    /// Reads everything that waits, and only then looks at the clock, as the daemon does: what is
    /// in the inbox may say that all is well.
    mutating func catchUp(_ index: Int) {
        while peers[index].process == .running, !peers[index].inbox.isEmpty {
            read(peers[index].inbox.removeFirst())
        }
        readGuardEvents(index)
        if peers[index].process == .running { lookAtClock(index) }
    }

    /// Stops a running process; its clock runs on, its inbox fills.
    mutating func pause(_ index: Int, for span: Int64) {
        guard peers[index].process == .running else { return }
        peers[index].process = .paused
        peers[index].hindrances += 1
        trace.add(.paused, by: index, at: now)
        excuseCommand(of: index)
        checker.hooks.excuse(index)
        plan(inLifeOf: index, at: now + span) { $0.resume(index) }
    }

    mutating func resume(_ index: Int) {
        guard peers[index].process == .paused else { return }
        peers[index].process = .running
        trace.add(.resumed, by: index, at: now)
        catchUp(index)
    }

    /// Ends a process; what it has not flushed may be on the disk or not.
    mutating func crash(_ index: Int, _ end: End) {
        guard peers[index].isUp else { return }
        if peers[index].node.isLeader { statistics.noteVacancy(at: now) }
        if let change = peers[index].written {
            let extent = randomExtent()
            peers[index].disk.write(change, extent)
        }
        checker.noteDeath(of: index, peers)
        peers[index].inbox = []
        (peers[index].written, peers[index].commit) = (nil, GroupCommit())
        peers[index].hook = nil
        peers[index].crashPoint = nil
        closeSocket(of: index)
        peers[index].incarnation += 1
        peers[index].process = .down(isHostUp: end == .process)
        trace.add(end == .process ? .killed : .lostPower, by: index, at: now)
        switch end {
        case .process:
            write(.daemonDied, toGuardOf: index)
            excuseCommand(of: index)
        case .host:
            peers[index].guardian = nil
            removeCommand(of: index)
        }
    }

    /// The disk reports an error: the process says so, and ends as soon as its command has.
    mutating func failDisk(of index: Int) {
        trace.add(.diskFailed, by: index, at: now)
        leave(index)
    }

    mutating func planRestart(of index: Int) {
        planRestart(of: index, after: chance.faults.longTailed(from: 2_000, doublings: 10))
    }

    /// Plans that a process that is down starts again this many microseconds from now.
    mutating func planRestart(of index: Int, after pause: Int64) {
        plan(inLifeOf: index, at: now + pause) { $0.start(index) }
    }

    /// A host that lost its power shows another time than before: its clock begins anew.
    private mutating func boot(_ index: Int) {
        guard settings.hasRoughEdges, peers[index].process == .down(isHostUp: false) else { return }
        peers[index].clock = SimulatedClock(
            reading: readingAtBoot(of: peers[index].clock), at: now,
            partsPerMillion: randomDrift())
    }

    /// What the clock shows: about what it showed at the last boot, as clocks do that count from
    /// there, or a little less than just now, or anything.
    private mutating func readingAtBoot(of clock: SimulatedClock) -> Int64 {
        let difference = chance.faults.longTailed(from: 1_000, doublings: 14)
        switch chance.faults.below(3) {
        case 0: return max(1, clock.firstReading - min(difference, 20_000))
        case 1: return max(1, Int64(clock.instant(at: now).microseconds) - difference)
        default: return randomReading()
        }
    }

    /// Starts a process that was down, with what its disk has; not beside the guard of an earlier one,
    /// which holds the disk's lock.
    mutating func start(_ index: Int) {
        boot(index)
        let peer = peers[index]
        guard !peer.isUp else { return }
        peers[index].awaitsGuard = peer.guardian != nil
        guard peer.guardian == nil else { return }
        peers[index].hasStarted = true
        keyFiles.read(by: index)
        peers[index].server = newServer(
            at: index, peer.clock, peer.disk, peer.staleConfiguration)
        peers[index].process = .running
        peers[index].wakeTime = .never
        checker.noteStart(of: index, peers, at: now)
        trace.add(.started(isEmpty: peer.disk.state.isEmpty), by: index, at: now)
        begin(index)
        if !peer.hasStarted { vouch(for: index) }
        deliverStaleReplies(to: index)
    }

    /// The first steps of a process that has just started.
    mutating func begin(_ index: Int) {
        peers[index].door = SimulatedGuardDoor(guardPlan, at: clock(index))
        startGuard(of: index)
        take(.started(Startup(at: network.addresses[index])), at: index)
        if peers[index].process == .running { lookAtClock(index) }
    }

    /// What the command for changes of leader may take until all is told: one that runs, and two,
    /// each of which may have to be killed.
    static func hookTime(_ settings: Settings) -> Int64 {
        settings.mix[.hook] > 0 ? 33_000_000 : 0
    }

    /// A transfer takes an election timeout at most; a guard that stands still is replaced half a
    /// second after its time, which a clean-up is part of; and a command that nothing ends is waited
    /// for a second longer than its grace.
    ///
    /// A peer that is kept from it once more than so often is excused.
    mutating func expectExit(of index: Int, after span: Int64, _ hindrances: Int) {
        let cleanup = guardPlan.hasCleanup ? GuardPlan.longestCleanup.microseconds : 0
        let patience =
            settings.timing.electionTimeout.upperBound.microseconds * 2 + cleanup + 3_000_000
        plan(inLifeOf: index, at: now + span + patience) { cluster in
            guard cluster.peers[index].hindrances == hindrances,
                cluster.peers[index].process == .running
            else { return }
            cluster.report(["peer \(NodeID(at: index)) is to stop, and does not"])
        }
    }
}

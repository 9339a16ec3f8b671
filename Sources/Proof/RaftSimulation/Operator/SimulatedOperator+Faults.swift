internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire
internal import RaftService

extension SimulatedOperator {
    /// Schedules the next fault of this kind after a random delay.
    ///
    /// At the greatest strength, a kind of fault occurs `settings.pace` times per second on
    /// average.
    mutating func scheduleNextFault(_ kind: FaultKind) {
        let mean = 1_000_000 * FaultMix.greatestStrength / settings.mix[kind] / settings.pace
        cluster.schedule(
            after: Int64(1 + generator.number(below: 2 * mean)),
            Self.makeAction { $0.injectScheduledFault(kind) })
    }

    /// Injects a fault of this kind at a random peer and schedules the next such fault, unless the
    /// healing has begun.
    private mutating func injectScheduledFault(_ kind: FaultKind) {
        guard cluster.isFaulty else { return }
        if injectFault(kind, at: randomVictim()) { cluster.statistics.faults[kind] += 1 }
        scheduleNextFault(kind)
    }

    /// Injects a fault of this kind at the machine `victim`, and returns whether the fault should
    /// be counted as having occurred.
    mutating func injectFault(_ kind: FaultKind, at victim: Int) -> Bool {
        let isUp = peers[victim].isUp
        let isRunning = peers[victim].isRunning
        switch kind {
        case .cut, .oneWayCut, .clog, .flapping: return injectLinkFault(kind, at: victim)
        case .partition where peers.count > 1: injectPartition()
        case .drift: changeClockDrift(of: victim)
        case .pause where isRunning: cluster.suspendDaemon(victim, for: randomFaultDuration())
        case .crash where isUp:
            cluster.restartPeer(victim, after: generator.oneIn(3) ? .host : .process)
        case .tornStep where isUp, .forgottenVote where isUp:
            // This fault is counted later, when the daemon reaches the crash point.
            cluster.peers[victim].crashPoint =
                kind == .tornStep ? randomCrashPoint() : .forgettingVote
            return false
        case .wipe
        where cluster.statistics[.elections] > 0 && peers.count > 1 && generator.oneIn(2):
            return crashAndDamageLog(of: victim)
        case .wipe where cluster.mayReplaceDisk(of: victim): crashAndWipeDisk(of: victim)
        case .forgedRefusal: return forgeConnectionRefused(victim)
        case .transfer: return requestRandomTransfer()
        case .cooldown where isRunning:
            let duration = Duration.microseconds(
                generator.longTailedNumber(from: 10_000, doublings: 6))
            cluster.handle(.event(.electionCooldown(for: duration)), at: victim)
        case .guardCrash where peers[victim].guardProcess != nil: injectGuardCrash(at: victim)
        case .guardPause: return cluster.suspendGuard(of: victim, for: randomFaultDuration())
        case .signal where isRunning: requestShutdown(of: victim)
        case .move where settings.usesNames && peers.count > 1: changeAddress(of: victim)
        case .query where isRunning: sendRandomQuery(to: victim)
        case .stranger where isRunning: deliverForeignDatagram(to: victim)
        case .adversary where settings.hasKeys: injectAdversaryDatagrams()
        case .reload where isRunning: requestReload(of: victim)
        case .drain where isRunning && cluster.guardPlan.service != .command && generator.oneIn(2):
            simulateMaintenance(at: cluster.leader ?? victim)
        case .drain where isRunning:
            cluster.sendQuery(generator.oneIn(2) ? .drain : .undrain, to: victim)
        case .staleConfiguration: return injectStaleClusterFile(at: victim)
        case .timingChange: return advanceRollingTimingChange()
        case .partition, .pause, .crash, .tornStep, .forgottenVote, .wipe, .cooldown, .guardCrash,
            .signal, .move, .query, .stranger, .adversary, .reload, .drain:
            return false
        case .loss, .delay, .duplication, .reordering, .staleReply, .slowDisk, .failingDisk,
            .fullDisk, .commandEnd, .check, .priority, .hook, .vouch:
            preconditionFailure("\(kind) does not strike by itself")
        }
        return true
    }

    /// Returns the index of a random peer, but deliberately chooses the leader one time in three.
    mutating func randomVictim() -> Int {
        let victim = generator.number(below: peers.count)
        return generator.oneIn(3) ? cluster.leader ?? victim : victim
    }

    /// Returns a random duration for a fault in microseconds, which is between 10 ms and about 10 s
    /// and is usually short.
    mutating func randomFaultDuration() -> Int64 {
        generator.longTailedNumber(from: 10_000, doublings: 9)
    }

    private mutating func randomCrashPoint() -> CrashPoint {
        generator.oneIn(2)
            ? .writing(cluster.randomWriteExtent()) : .sending(generator.number(below: peers.count))
    }

    private mutating func changeClockDrift(of victim: Int) {
        cluster.reportViolations(cluster.checker.checkLease(of: victim, peers, at: now), by: victim)
        cluster.peers[victim].clock.setDrift(to: cluster.randomDrift(), at: now)
        if peers[victim].isRunning { cluster.scheduleWakeUp(of: victim) }
    }

    private mutating func crashAndWipeDisk(of victim: Int) {
        cluster.crashPeer(victim, .host)
        cluster.replaceDisk(of: victim)
        cluster.scheduleRestart(of: victim)
    }

    private mutating func crashAndDamageLog(of victim: Int) -> Bool {
        guard peers[victim].hasStarted else { return false }
        cluster.crashPeer(victim, .host)
        cluster.damageLog(of: victim)
        cluster.scheduleRestart(of: victim)
        return true
    }

    /// Sends a false "connection refused" error to one peer or to all peers, as if another peer's
    /// daemon had died.
    ///
    /// Returns whether any peer got the error.
    private mutating func forgeConnectionRefused(_ victim: Int) -> Bool {
        let other = randomVictim()
        let text = "is told falsely that nobody listens at peer \(NodeID(at: other))"
        var isForged = false
        for victim in generator.oneIn(4) ? Array(peers.indices) : [victim]
        where peers[victim].isRunning && victim != other {
            cluster.record(.custom(.forgedRefusal, text), at: victim)
            cluster.handle(.refused(by: cluster.network.addresses[other]), at: victim)
            isForged = true
        }
        return isForged
    }

    // MARK: Commands

    mutating func scheduleNextProposal() {
        let mean = 1_000_000 / settings.proposalsPerSecond
        cluster.schedule(
            after: Int64(1 + generator.number(below: 2 * mean)),
            Self.makeAction { $0.proposeOrRead() })
    }

    /// Sends new commands or a read to a peer that considers itself the leader, and schedules the
    /// next such request.
    private mutating func proposeOrRead() {
        guard cluster.isFaulty || cluster.runsClientsWithoutFaults else { return }
        scheduleNextProposal()
        let first = generator.number(below: peers.count)
        let order = peers.indices.map { (first + $0) % peers.count }
        guard let index = order.first(where: { peers[$0].isLeading }) else { return }
        if generator.oneIn(4) { return startClientRead(at: index) }
        let burst = settings.longestBurst
        cluster.proposeCommands(burst > 1 ? 1 + generator.number(below: burst) : 1, at: index)
    }

    private mutating func startClientRead(at index: Int) {
        cluster.lastProposalNumber += 1
        cluster.statistics[.reads] += 1
        let clusterChain = cluster.checker.clusterChainIndex(ofMachine: index)
        cluster.checker.clusters[clusterChain].clients.recordReadStart(cluster.lastProposalTicket)
        cluster.handle(.read(ticket: cluster.lastProposalTicket), at: index)
    }
}

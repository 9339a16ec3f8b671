internal import Raft
internal import RaftServer
internal import RaftWire
internal import SafetyChecker

extension Operator {
    /// Plans the first fault of each kind that strikes by itself, and the first proposal.
    mutating func planFaults() {
        for kind in cluster.settings.mix.kinds where kind.strikes { planNext(kind) }
        if cluster.settings.proposalsPerSecond > 0, cluster.settings.storeClients == 0 {
            planProposal()
        }
    }

    /// Schedules the next fault: on average `pace` per second at the greatest strength.
    private mutating func planNext(_ kind: FaultKind) {
        let mean =
            1_000_000 * FaultMix.greatestStrength / cluster.settings.mix[kind]
            / cluster.settings.pace
        plan(.fault(kind), after: Int64(1 + cluster.chance.faults.below(2 * mean)))
    }

    /// A fault strikes, unless the cluster is being healed.
    mutating func strike(_ kind: FaultKind) {
        guard cluster.isFaulty else { return }
        if cause(kind) { cluster.statistics.faults[kind] += 1 }
        planNext(kind)
    }

    /// Injects a fault, and returns whether it hit anything.
    private mutating func cause(_ kind: FaultKind) -> Bool {
        let victim = randomVictim()
        switch kind {
        case .cut, .oneWayCut, .clog, .flapping: return strikeLink(kind, victim)
        case .partition: return strikePartition()
        case .drift: return strikeClock(victim)
        case .pause: return strikePause(victim)
        case .crash: return strikeCrash(victim)
        case .tornStep: return armCrash(victim)
        case .wipe: return strikeDisk(victim)
        case .forgottenVote: return armWipe(victim)
        case .forgedRefusal: return forgeRefusal(victim)
        case .transfer: return askForTransfer(victim)
        case .cooldown: return askForCooldown(victim)
        case .guardCrash: return strikeGuard(victim)
        case .guardPause: return cluster.stopGuard(of: victim, for: randomSpan())
        case .signal: return askToStop(victim)
        case .move: return move(victim)
        case .query: return query(victim)
        case .stranger: return strangerWrites(to: victim)
        case .adversary: return strikeWithAdversary()
        case .reload: return askToReadFiles(victim)
        case .drain: return drain(victim)
        case .staleConfiguration: return bringStaleConfiguration(to: victim)
        case .loss, .delay, .duplication, .reordering, .staleReply, .slowDisk, .failingDisk,
            .fullDisk,
            .commandEnd, .check, .priority, .hook, .vouch:
            return false
        }
    }

    /// Picks the leader one time in three, and otherwise any peer.
    mutating func randomVictim() -> Int {
        let victim = cluster.chance.faults.below(cluster.peers.count)
        guard cluster.chance.faults.below(3) == 0 else { return victim }
        return cluster.peers.firstIndex(where: \.isLeading) ?? victim
    }

    /// From ten milliseconds to ten seconds, mostly short.
    private mutating func randomSpan() -> Int64 {
        cluster.chance.faults.longTailed(from: 10_000, doublings: 9)
    }

    private mutating func strikeClock(_ victim: Int) -> Bool {
        cluster.checker.noteLease(of: victim, cluster.peers, at: cluster.now)
        cluster.peers[victim].clock.drift(to: cluster.randomDrift(), at: cluster.now)
        if cluster.peers[victim].process == .running { cluster.planWake(of: victim) }
        return true
    }

    private mutating func strikePause(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        cluster.pause(victim, for: randomSpan())
        return true
    }

    private mutating func strikeCrash(_ victim: Int) -> Bool {
        guard cluster.peers[victim].isUp else { return false }
        cluster.crash(victim, cluster.chance.faults.below(3) == 0 ? .host : .process)
        cluster.planRestart(of: victim)
        return true
    }

    /// Makes the process die in its next step; the fault is counted then.
    private mutating func armCrash(_ victim: Int) -> Bool {
        guard cluster.peers[victim].isUp else { return false }
        cluster.peers[victim].crashPoint =
            cluster.chance.faults.below(2) == 0
            ? .writing(cluster.randomExtent())
            : .sending(cluster.chance.faults.below(cluster.peers.count))
        return false
    }

    private mutating func strikeDisk(_ victim: Int) -> Bool {
        guard cluster.mayReplaceDisk(of: victim) else { return false }
        if cluster.peers[victim].isUp { cluster.crash(victim, .host) }
        cluster.replaceDisk(of: victim)
        cluster.planRestart(of: victim)
        return true
    }

    /// Arranges to replace the disk after the peer next grants a vote; the fault is counted then.
    private mutating func armWipe(_ victim: Int) -> Bool {
        guard cluster.peers[victim].isUp else { return false }
        cluster.peers[victim].crashPoint = .forgettingVote
        return false
    }

    private mutating func forgeRefusal(_ victim: Int) -> Bool {
        let other = randomVictim()
        guard cluster.chance.faults.below(4) == 0 else { return forgeRefusal(victim, by: other) }
        var isForged = false
        for victim in cluster.peers.indices where forgeRefusal(victim, by: other) {
            isForged = true
        }
        return isForged
    }

    private mutating func forgeRefusal(_ victim: Int, by other: Int) -> Bool {
        guard cluster.peers[victim].process == .running, other != victim else { return false }
        cluster.trace.add(
            .forgedRefusal(by: cluster.peers[other].node.id), by: victim, at: cluster.now)
        cluster.take(.refused(by: cluster.network.addresses[other]), at: victim)
        return true
    }

    private mutating func askForCooldown(_ victim: Int) -> Bool {
        guard cluster.peers[victim].process == .running else { return false }
        let span = cluster.chance.faults.longTailed(from: 10_000, doublings: 6)
        cluster.take(.event(.electionCooldown(for: .microseconds(span))), at: victim)
        return true
    }
}

// MARK: Commands

extension Operator {
    private mutating func planProposal() {
        let mean = 1_000_000 / cluster.settings.proposalsPerSecond
        plan(.proposal, after: Int64(1 + cluster.chance.faults.below(2 * mean)))
    }

    /// A client proposes a command to a peer that believes it leads, or wants to read there.
    mutating func propose() {
        guard cluster.isFaulty else { return }
        planProposal()
        let first = cluster.chance.faults.below(cluster.peers.count)
        for offset in cluster.peers.indices {
            let index = (first + offset) % cluster.peers.count
            guard cluster.peers[index].isLeading else { continue }
            guard cluster.chance.faults.below(4) > 0 else { return read(at: index) }
            let burst = cluster.settings.longestBurst
            return cluster.propose(
                burst > 1 ? 1 + cluster.chance.faults.below(burst) : 1, at: index)
        }
    }

    private mutating func read(at index: Int) {
        cluster.numbers.proposals += 1
        cluster.statistics[.reads] += 1
        cluster.checker.clients.noteQuestion(cluster.ticket)
        cluster.take(.read(ticket: cluster.ticket), at: index)
    }
}

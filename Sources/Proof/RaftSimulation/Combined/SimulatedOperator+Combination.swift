internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

// Plays a `FaultCombination`, and measures what the service's clients see.
extension SimulatedOperator {
    /// For how many microseconds the service is watched after the network's fault has begun.
    private static let watchedTime: Int64 = 30_000_000

    /// Starts the cluster, and brings about all faults except those of the network.
    mutating func prepare(_ faults: FaultCombination) {
        startWithoutFaults()
        cluster.record(.custom(.trial, settings.serviceDescription))
        for (index, machine) in faults.machines.enumerated()
        where machine.service == .failed || machine.service == .repaired {
            letServiceFail(on: index)
        }
        moveService(to: FaultCombination.leader)
        for (index, machine) in faults.machines.enumerated() {
            cluster.setDefect(machine.isBroken ? lastingDefect : nil, at: index)
            if machine.isOff {
                cluster.powerOff(index)
            } else if let fault = machine.diskFault {
                breakDisk(of: index, fault)
            }
        }
        cluster.run(for: .seconds(6))
        cluster.record(.custom(.trial, "has the faults \(faults)"))
    }

    /// Plays the faults of the network, and returns for how many microseconds the clients suffer.
    ///
    /// That is the time without a working service. During maintenance, the operator has stopped
    /// the service on purpose, so any start spoils the whole time.
    mutating func play(_ faults: FaultCombination) -> Int64 {
        let isPaused = faults.isInMaintenance && pauseLeaderAndStopUnit()
        if let stall = faults.stall { inject(stall.kind, for: stall.duration) }
        if let damage = faults.damage {
            cluster.schedule(
                after: faults.stall?.duration ?? 0,
                Self.makeAction { $0.damageLeadersLinks(damage.kind, damage.direction) })
        }
        let end = now + Self.watchedTime
        var harm: Int64 = 0
        while hasNoViolations, now < end {
            let isHarmful = isPaused ? serviceHost != nil : !cluster.servesClients
            let before = now
            cluster.runNextAction(orAdvanceTo: end)
            if isHarmful { harm += now - before }
        }
        return isPaused && harm > 0 ? Self.watchedTime : harm
    }

    /// Heals the links, and checks that the service ends up on a machine where it works.
    mutating func verifyServiceReturns(after faults: FaultCombination) {
        let hasWorkingMachine = faults.machines.contains { $0.canLead && !$0.isBroken }
        guard hasNoViolations, settings.command?.exitPolicy == .resign, !faults.isInMaintenance,
            hasWorkingMachine, faults.machines.count(where: \.canVote) >= quorum,
            // A machine with a full disk cannot receive the log, so nobody hands over to it.
            !faults.machines.contains(where: { $0.diskFault == .full })
        else { return }
        cluster.record(.custom(.healing, "is healed"))
        cluster.network.heal()
        let limit = longestServiceAttempt * Int64(peers.count)
        let violation = "the service does not return after \(faults)"
        cluster.run(within: limit, orReport: violation, until: \.servesClients)
    }

    private var lastingDefect: ServiceDefect {
        cluster.guardPlan.check == nil
            ? .exits(status: 1, after: .milliseconds(300), passesCheck: false) : .failsCheck
    }

    private mutating func moveService(to index: Int) {
        for _ in 0..<10 where serviceHost != index {
            if let leader = cluster.leader {
                cluster.sendQuery(.transfer(to: peers[index].id), to: leader)
            }
            cluster.run(within: 3_000_000) { $0.hasWorkingService(index) }
        }
        if hasNoViolations, serviceHost != index {
            cluster.reportViolation("the service cannot be moved here", by: index)
        }
    }

    private mutating func letServiceFail(on index: Int) {
        moveService(to: index)
        cluster.run(for: .seconds(1.5))
        cluster.setDefect(lastingDefect, at: index)
        cluster.run(within: 15_000_000) { $0.peers[index].node.host.fitness.failure != nil }
        cluster.run(for: .seconds(1.5))
    }

    private mutating func breakDisk(of index: Int, _ fault: FaultCombination.Disk) {
        switch fault {
        case .full: cluster.peers[index].staysFull = true
        case .unwritable:
            cluster.peers[index].stalledUntil = now + SimulatedCluster.indefinitely
            cluster.handle(.disk(.unwritable("read-only", isReadOnly: true)), at: index)
        case .hanging:
            cluster.peers[index].stalledUntil = now + SimulatedCluster.indefinitely
            cluster.handle(.disk(.inspection(isLate: true)), at: index)
        }
    }

    /// Returns `false` if the leader cannot be paused, because its disk does not work.
    private mutating func pauseLeaderAndStopUnit() -> Bool {
        let leader = FaultCombination.leader
        guard cluster.remainingDiskStall(of: leader) == 0 else { return false }
        cluster.sendQuery(.pause(true), to: leader)
        cluster.run(for: .milliseconds(100))
        guard peers[leader].server.peer.isPaused else { return false }
        cluster.handleUnitRequest(.stop(resets: false), at: leader)
        cluster.run(for: .seconds(1))
        return true
    }

    private mutating func inject(_ stall: FaultCombination.Stall, for duration: Int64) {
        for index in peers.indices {
            let isLeader = index == FaultCombination.leader
            switch stall {
            case .followers: if !isLeader { cluster.suspendDaemon(index, for: duration) }
            case .leadersLinks where !isLeader: break
            case .leadersLinks, .allLinks:
                applyFaultToLinks(of: index, \.cutUntil, until: now + duration)
            }
        }
    }

    private mutating func damageLeadersLinks(
        _ damage: LinkDamage, _ direction: FaultCombination.Direction
    ) {
        var damage = damage
        if case .slow(let delay, _, let growth) = damage {
            damage = .slow(delay: delay, start: now, growth: growth)
        }
        let leader = FaultCombination.leader
        for other in peers.indices where other != leader {
            if direction != .inward { cluster.network[leader, other].damage = damage }
            if direction != .outward { cluster.network[other, leader].damage = damage }
        }
    }
}

extension SimulatedCluster {
    /// Whether the service runs on a machine where it works.
    fileprivate var servesClients: Bool {
        peers.indices.contains { hasWorkingService($0) && peers[$0].defect == nil }
    }
}

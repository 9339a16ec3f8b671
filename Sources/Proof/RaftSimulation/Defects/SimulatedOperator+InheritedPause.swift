internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

// The loss of a paused leader. If the operator has stopped its unit, the service must start nowhere
// until `raftctl resume`. Otherwise, the pause must not keep the service down.
extension SimulatedOperator {
    enum LeaderLoss: CaseIterable {
        case cutOff, powerCut, daemonCrash, daemonStop
        /// All machines lose power, and the others start before the leader.
        case blackout
    }

    /// Loses a paused leader in a random way, with or without a stop of its unit.
    mutating func verifyRandomLossOfPausedLeader() {
        guard hasNoViolations, cluster.guardPlan.service == .units, peers.count > 2,
            eligibleMachines.count > 1
        else { return }
        if let leader = cluster.leader { cluster.sendQuery(.pause(false), to: leader) }
        guard let host = repairAllMachines() else { return }
        let loss = generator.pick(LeaderLoss.allCases)
        if generator.oneIn(3) {
            verifyForgottenPauseFailsOver(from: host, after: loss)
        } else {
            verifyStoppedServiceWaits(on: host, despite: loss)
        }
    }

    mutating func verifyForgottenPauseFailsOver(from host: Int, after loss: LeaderLoss) {
        guard pauseForTrial(host) else { return }
        // An earlier stop no longer counts once the service runs again.
        if generator.oneIn(2) {
            for isRunning in [false, true] {
                setServer(on: host, isRunning: isRunning)
                cluster.runForAFewSeconds()
            }
        }
        lose(host, by: loss)
        verifyServiceStarts("a forgotten pause keeps the service down")
        bringBack(host)
    }

    /// Loses the leader of a migration and then its successor, and resumes while a peer is down.
    mutating func verifyStoppedServiceWaits(on host: Int, despite loss: LeaderLoss) {
        guard pauseForTrial(host) else { return }
        setServer(on: host, isRunning: false)
        cluster.runForAFewSeconds()
        let starts = cluster.statistics[.commands]
        if generator.oneIn(3) { failHandOver(from: host, requestedBy: [.transfer(to: nil)]) }
        lose(host, by: loss)
        cluster.run(for: .microseconds(recoveryTimeLimit))
        bringBack(host)
        if let successor = cluster.leader {
            lose(successor, by: generator.pick(LeaderLoss.allCases))
            cluster.run(for: .microseconds(recoveryTimeLimit))
            bringBack(successor)
        }
        guard hasNoViolations else { return }
        guard cluster.statistics[.commands] == starts else {
            return cluster.reportViolation("the service has started in the middle of a migration")
        }
        guard let leader = cluster.leader else {
            return cluster.reportViolation("a stopped service prevents an election")
        }
        verifyVerdict(on: leader, isServing: false)
        verifyResumeIsNotUndone(on: leader)
    }

    /// Asks for a hand-over just after all followers have lost power, and then starts them again.
    mutating func failHandOver(from host: Int, requestedBy queries: [Query]) {
        let followers = peers.indices.filter { $0 != host }
        for index in followers { switchOff(index) }
        for query in queries {
            cluster.sendQuery(query, to: host)
            cluster.run(for: .microseconds(recoveryTimeLimit))
        }
        for index in followers { bringBack(index) }
    }

    /// Checks that a peer which has missed `raftctl resume` does not bring the pause back.
    private mutating func verifyResumeIsNotUndone(on leader: Int) {
        let absent = generator.pick(peers.indices.filter { $0 != leader })
        switchOff(absent)
        cluster.sendQuery(.pause(false), to: leader)
        verifyServiceStarts("the service does not start after a resume")
        cluster.runForAFewSeconds()
        guard let host = cluster.leader else { return }
        cluster.powerOff(host)
        cluster.startDaemon(absent)
        verifyServiceStarts("a peer that has missed the resume keeps the service down")
        bringBack(host)
    }

    private mutating func pauseForTrial(_ host: Int) -> Bool {
        cluster.sendQuery(.pause(true), to: host)
        cluster.runForAFewSeconds()
        return peers[host].server.peer.isPaused
    }

    private mutating func lose(_ host: Int, by loss: LeaderLoss) {
        cluster.record(.custom(.trial, "is lost during a pause (\(loss))"), at: host)
        switch loss {
        case .cutOff: applyFaultToLinks(of: host, \.cutUntil, until: .never)
        case .powerCut: cluster.powerOff(host)
        case .daemonCrash: cluster.crashPeer(host, .process)
        case .daemonStop: cluster.handle(.signal(.terminate), at: host)
        case .blackout:
            for index in peers.indices { cluster.powerOff(index) }
            for index in peers.indices where index != host { cluster.startDaemon(index) }
        }
        // Every other loss ends the daemon, which forgets whether its last run has failed.
        if loss != .cutOff { cluster.serviceHistory.forgetFailure(on: host) }
        cluster.run(within: recoveryTimeLimit) { !$0.hasWorkingService(host) }
    }

    private mutating func bringBack(_ host: Int) {
        cluster.network.heal()
        cluster.startDaemon(host)
        cluster.run(for: .microseconds(recoveryTimeLimit))
    }

    private mutating func verifyServiceStarts(_ violation: String) {
        cluster.run(within: longestServiceAttempt, orReport: violation) {
            $0.peers.indices.contains(where: $0.hasWorkingService)
        }
    }
}

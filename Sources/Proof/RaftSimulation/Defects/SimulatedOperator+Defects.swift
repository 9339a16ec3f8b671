internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftWire

// The tests of `raftsim --defects`. If the service works on a peer that may lead, a majority can
// communicate, and `--on-exit` lets the service move, then it must end up on such a peer.
extension SimulatedOperator {
    /// The longest time that the cluster may spend trying the service on one defective machine, in
    /// microseconds.
    ///
    /// It includes the backoff before the attempt, and the restarts by systemd.
    var longestServiceAttempt: Int64 {
        let plan = cluster.guardPlan
        let run = max(.seconds(25), (plan.check?.longestStart ?? .zero) + .seconds(1))
        let runs = plan.service == .units ? run * 3 + settings.unitRestart.delay * 2 : run
        return (runs + .seconds(15)).microseconds
    }

    /// Repairs all machines, gives them new defects, and tests an outage, a drain or a failover.
    mutating func verifyServiceDespiteDefects() {
        guard hasNoViolations, let host = repairAllMachines() else { return }
        if peers.count > 2, generator.oneIn(4) {
            switchOff(generator.pick(peers.indices.filter { $0 != host }))
        }
        if settings.checksMachines, generator.oneIn(3) {
            verifyOutageIsReported(on: host, despite: generator.pick(ReasonToStay.allCases))
        } else if peers.count > 1, generator.oneIn(2) {
            verifyDrain(of: host)
        } else if generator.oneIn(5), cluster.guardPlan.service != .nothing {
            verifySharedCauseBlamesNoSpare()
        } else {
            verifyServiceMovesToWorkingMachine()
        }
    }

    /// Switches a follower off, after which it counts as untried, because it may have been repaired.
    mutating func switchOff(_ follower: Int) {
        cluster.powerOff(follower)
        cluster.serviceHistory.forgetFailure(on: follower)
    }

    /// Repairs, starts and undrains all machines, and returns the one on which a run is then proven.
    mutating func repairAllMachines() -> Int? {
        for index in peers.indices {
            cluster.setDefect(nil, at: index)
            cluster.peers[index].command?.standby?.isFrozen = false
            cluster.startDaemon(index)
        }
        cluster.runForAFewSeconds()
        for index in peers.indices where peers[index].node.isDrained {
            cluster.sendQuery(.undrain, to: index)
        }
        guard awaitLogConvergence() else { return nil }
        cluster.runForAFewSeconds()
        let works = cluster.run(
            within: longestServiceAttempt, orReport: "the service does not work after a repair",
            until: \.hasProvenService)
        return works ? cluster.serviceHistory.current?.machine : nil
    }

    /// Breaks the service on a machine or, if `works` is true, at most makes it start slowly.
    mutating func assignRandomDefect(to index: Int, works: Bool) {
        let settings = settings
        let defect =
            works
            ? settings.randomSlowStart(using: &generator) : settings.randomDefect(using: &generator)
        cluster.setDefect(defect, at: index)
    }

    /// The machines that are switched on and are not witnesses.
    var eligibleMachines: [Int] {
        peers.indices.filter { settings.priority(of: $0) > 0 && !cluster.isHostDown($0) }
    }

    private mutating func verifyServiceMovesToWorkingMachine() {
        let working = generator.pick(eligibleMachines)
        for index in peers.indices { assignRandomDefect(to: index, works: index == working) }
        guard settings.command?.exitPolicy != .restart else {
            return cluster.run(for: .seconds(45))
        }
        verifyServiceSettlesOnWorkingMachine()
    }

    /// Checks that the service moves to a machine on which it works, and then stays there for 45 s.
    ///
    /// There are two exceptions to staying. With the `preempt` setting, a peer of higher priority
    /// may take over and try again. And one of two peers loses its lease if the other exits. In
    /// either case, the service must then return.
    mutating func verifyServiceSettlesOnWorkingMachine() {
        guard let host = awaitWorkingMachine() else { return }
        guard cluster.run(within: 45_000_000, until: { !$0.hostsService(host) }) else { return }
        let mayYield = mustYieldToHigherPriority(host) && !settings.checksMachines
        guard mayYield || hasOnlyFollowerJustExited(of: host) else {
            return cluster.reportViolation("the service leaves a machine where it works", by: host)
        }
        _ = awaitWorkingMachine()
    }

    /// Returns whether `--on-exit exit` has just cost the leader of two peers its majority.
    ///
    /// Suppose that the service fails on peer 2, which hands over to peer 1 and exits. Peer 1 starts
    /// the service, but cannot renew its lease until peer 2 has been restarted and answers again.
    private func hasOnlyFollowerJustExited(of host: Int) -> Bool {
        guard peers.count == 2, settings.command?.exitPolicy == .exit else { return false }
        let follower = 1 - host
        guard !settings.serviceWorks(despite: peers[follower].defect) else { return false }
        let uptime = now - cluster.checker.machines[follower].startTime
        return !peers[follower].isRunning
            || uptime < settings.timing.electionTimeout.lowerBound.microseconds
    }

    /// Waits for the service to reach a machine on which it works, and returns that machine.
    ///
    /// The cluster may try each machine once. Needing more time or more elections than that is a
    /// violation. The limit is stricter if the health check runs on all machines. The cluster then
    /// gets only one election, and the time for three failed health checks.
    private mutating func awaitWorkingMachine() -> Int? {
        let working = eligibleMachines.filter { settings.serviceWorks(despite: peers[$0].defect) }
        let tries = settings.checksMachines ? 1 : peers.count
        let won = cluster.statistics[.won]
        let mostMoves = settings.preempts ? Int.max : tries
        let limit = settings.checksMachines ? 4_500_000 : longestServiceAttempt * Int64(tries)
        cluster.run(within: limit) {
            working.contains(where: $0.hostsService) || $0.statistics[.won] - won > mostMoves
        }
        guard hasNoViolations else { return nil }
        if let host = working.first(where: cluster.hostsService) { return host }
        let moves = cluster.statistics[.won] - won
        cluster.reportViolation(
            "the service would work here, but has not arrived after \(moves) moves",
            by: working.first)
        return nil
    }
}

extension SimulatedCluster {
    var hasProvenService: Bool { serviceHistory.isProven(at: now) }

    /// Returns whether the service runs on a machine, or systemd may start it there.
    func hostsService(_ index: Int) -> Bool {
        serviceHistory.current?.machine == index || peers[index].unit.gate != nil
    }
}

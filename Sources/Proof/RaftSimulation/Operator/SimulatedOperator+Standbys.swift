internal import Raft
internal import RaftService
internal import RaftWire

extension SimulatedOperator {
    /// The time that a standby instance of the service may take to become ready once all faults
    /// have ended, in microseconds.
    ///
    /// It covers the longest backoff before the standby is restarted, and the standby's warm-up.
    private static let standbyReadyTimeout: Int64 = 25_000_000

    /// Checks that one ready standby is enough for the cluster to run the service.
    ///
    /// A standby is an instance of the service that is started in advance and waits for its peer to
    /// lead. This test keeps all standbys but one warming up, possibly including the leader's. It
    /// lets all of them become ready before it returns.
    mutating func verifyOneReadyStandbySuffices() {
        let eligible = peers.indices.filter {
            settings.command(of: $0)?.isStandby == true && settings.priority(of: $0) > 0
        }
        guard hasNoViolations, settings.timingFitsLatency, !eligible.isEmpty, awaitLogConvergence()
        else { return }
        let ready = generator.pick(eligible)
        let others = eligible.filter { $0 != ready }
        for index in others { cluster.peers[index].keepsStandbyWarming = true }
        awaitReadyStandbys(on: [ready])
        if let leader = cluster.leader, let other = others.first(where: { $0 != leader }) {
            cluster.sendQuery(.transfer(to: NodeID(at: other)), to: leader)
            cluster.run(for: .microseconds(settings.failoverLimits(for: .transfer).leaderlessTime))
        }
        awaitServiceOnLeader()
        for index in others { cluster.peers[index].keepsStandbyWarming = false }
        awaitReadyStandbys(on: eligible)
        awaitServiceOnLeader()
    }

    private mutating func awaitReadyStandbys(on indices: [Int]) {
        cluster.run(within: Self.standbyReadyTimeout, orReport: "a healed standby never gets ready")
        { cluster in
            indices.allSatisfy { cluster.peers[$0].node.host.fitness.readiness == .ready }
        }
    }

    /// Checks that the service starts working on the leader in time.
    ///
    /// The check is skipped if the network is so slow that a lease is too short for the service to
    /// start.
    private mutating func awaitServiceOnLeader() {
        guard settings.leavesTimeForService else { return }
        let violation =
            "a peer is ready, but no service works within \(recoveryTimeLimit / 1_000) ms"
        cluster.run(within: recoveryTimeLimit, orReport: violation) { cluster in
            cluster.agreedLeader.flatMap { cluster.peers[$0.peer].command }?.isWorking == true
        }
    }
}

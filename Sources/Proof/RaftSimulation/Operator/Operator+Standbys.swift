internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

extension Operator {
    /// How long a healed standby may take to get ready, in microseconds: the longest pause before
    /// its restart, and its warm-up.
    private static let warming: Int64 = 25_000_000

    /// Checks that one ready peer means a working service, even if the leader is warming.
    ///
    /// Afterwards all standbys are ready.
    mutating func proveStandbys() {
        let able = peers.indices.filter {
            settings.command(of: $0)?.isStandby == true && settings.priority(of: $0) > 0
        }
        guard isSound, settings.isTimingFit, !able.isEmpty, levelLogs() else { return }
        let ready = chance.pick(able)
        let others = able.filter { $0 != ready }
        for index in others { cluster.peers[index].holdsStandbyBack = true }
        awaitReadiness(of: [ready])
        if let leader = cluster.leader, let other = others.first(where: { $0 != leader }) {
            cluster.ask(.transfer(to: NodeID(at: other)), at: leader)
            cluster.run(for: .microseconds(settings.limit(of: .transfer).vacancy))
        }
        awaitService()
        for index in others { cluster.peers[index].holdsStandbyBack = false }
        awaitReadiness(of: able)
        awaitService()
    }

    private mutating func awaitReadiness(of indices: [Int]) {
        let isReady = cluster.run(within: Self.warming) { cluster in
            indices.allSatisfy { cluster.peers[$0].node.fitness.readiness == .ready }
        }
        if !isReady, isSound { cluster.report("a healed standby never gets ready") }
    }

    /// Waits for a command that works on the agreed leader, if the timing leaves it time to start.
    private mutating func awaitService() {
        guard settings.leavesTimeForService else { return }
        let works = cluster.run(within: bound) { cluster in
            cluster.agreedLeader.flatMap { cluster.peers[$0.peer].command }?.isWorking == true
        }
        guard !works, isSound else { return }
        cluster.report("a peer is ready, but no service works within \(bound / 1_000) ms")
    }
}

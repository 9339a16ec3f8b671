import Raft
import RaftWire

@testable import RaftSimulation

enum LeaderLoss: CaseIterable, Sendable { case handOver, kill, freeze, cut, powerCut }

/// How the followers differ, apart from their priorities.
///
/// The *best* follower has the highest priority, and the *worst* one the lowest.
enum Spares: CaseIterable, Sendable {
    case equal, worstIsWitness, bestIsOff, bestIsDrained, bestHasFailed, bestFailsCheck
    case onlyWorstIsReady, onlyWorstIsCold, onlyWorstIsWarming, worstHasFailedFirst

    fileprivate var setup: ServiceSetup {
        switch self {
        case .equal, .worstIsWitness, .bestIsOff, .bestIsDrained, .bestHasFailed: .command
        case .worstHasFailedFirst: .unitWithoutRestart
        case .bestFailsCheck: .address
        case .onlyWorstIsReady, .onlyWorstIsCold, .onlyWorstIsWarming: .standby
        }
    }
}

/// A calm simulated cluster whose leader has the highest priority, and whose followers all differ.
struct RankedCluster {
    private var run: SimulatedOperator
    private let leader: Int

    /// The follower that the manual names as the next leader.
    let expectedSuccessor: Int

    var violations: [Violation] { run.cluster.violations }

    init(size: Int, spares: Spares, timeout: Duration, seed: UInt64, isPreempting: Bool = false) {
        var generator = SplitMix64(seed: seed)
        // The simulator leaves out the standby on the machines with the lowest indices.
        var ranked = (0..<size - 1).shuffled(using: &generator)
        if spares == .onlyWorstIsReady { ranked = ranked.filter { $0 != size - 2 } + [size - 2] }
        if spares == .onlyWorstIsCold { ranked = ranked.filter { $0 != 0 } + [0] }
        var priorities = Array(repeating: size, count: size)
        for (rank, index) in ranked.enumerated() { priorities[index] = size - 1 - rank }
        if spares == .worstIsWitness { priorities[ranked[size - 2]] = 0 }

        var settings = spares.setup.settings(priorities: priorities, seed: seed)
        settings.isPreempting = isPreempting
        settings.hasSkewedClocks = false
        settings.useElectionTimeout(timeout)
        if spares == .onlyWorstIsReady { settings.peersWithoutStandby = size - 2 }
        if spares == .onlyWorstIsCold { settings.peersWithoutStandby = 1 }
        leader = size - 1
        expectedSuccessor =
            switch spares {
            case .equal, .worstIsWitness: ranked[0]
            case .bestIsOff, .bestIsDrained, .bestHasFailed, .bestFailsCheck: ranked[1]
            case .onlyWorstIsReady, .onlyWorstIsCold, .onlyWorstIsWarming, .worstHasFailedFirst:
                ranked[size - 2]
            }
        run = SimulatedOperator(settings)
        run.startWithoutFaults()
        run.cluster.run(for: .seconds(6))
        transfer(to: leader)
        arrange(spares, among: ranked)
        // The leader needs a moment to stagger its heartbeats, and may be lost at any point of them.
        run.cluster.run(for: .seconds(8) + generator.randomDuration(from: .zero ... .seconds(1)))
        if run.cluster.leader != leader { run.cluster.reportViolation("another peer leads") }
    }

    /// Takes the leader away, and returns the next one.
    mutating func successor(after loss: LeaderLoss) -> Int? {
        switch loss {
        case .handOver: run.cluster.sendQuery(.transfer(to: nil), to: leader)
        case .kill: run.cluster.crashPeer(leader, .process)
        case .freeze: run.cluster.suspendDaemon(leader, for: SimulatedCluster.indefinitely)
        case .cut: run.applyFaultToLinks(of: leader, \.cutUntil, until: run.now + 5_000_000)
        case .powerCut: run.cluster.powerOff(leader)
        }
        let old = leader
        func successor(in cluster: SimulatedCluster) -> Int? {
            cluster.peers.indices.first { $0 != old && cluster.peers[$0].isLeading }
        }
        run.cluster.run(within: 5_000_000) { successor(in: $0) != nil }
        return successor(in: run.cluster)
    }

    /// Brings the lost leader back, and returns when it leads again, if it does within a minute.
    mutating func timeUntilLeaderReturns(after loss: LeaderLoss) -> Duration? {
        switch loss {
        case .handOver: break
        case .kill, .powerCut: run.cluster.startDaemon(leader)
        case .freeze: run.cluster.resumeDaemon(leader)
        case .cut: run.applyFaultToLinks(of: leader, \.cutUntil, until: run.now)
        }
        let start = run.now
        let old = leader
        let hasReturned = run.cluster.run(within: 60_000_000) { $0.agreedLeader?.peer == old }
        return hasReturned ? .microseconds(run.now - start) : nil
    }

    private mutating func arrange(_ spares: Spares, among ranked: [Int]) {
        switch spares {
        case .equal, .worstIsWitness, .onlyWorstIsReady: break
        case .bestIsOff: run.cluster.powerOff(ranked[0])
        case .bestIsDrained: run.cluster.sendQuery(.drain, to: ranked[0])
        case .bestHasFailed: failService(on: ranked[0])
        case .bestFailsCheck: run.cluster.setDefect(.failsCheck, at: ranked[0])
        case .worstHasFailedFirst: for index in ranked.reversed() { failService(on: index) }
        case .onlyWorstIsCold:
            for index in ranked.dropLast() { run.cluster.peers[index].keepsStandbyWarming = true }
        case .onlyWorstIsWarming:
            for index in ranked.dropLast() { failService(on: index) }
            for index in ranked { run.cluster.peers[index].keepsStandbyWarming = true }
        }
    }

    /// Moves the service to a follower, where it crashes, and then back to the leader.
    private mutating func failService(on index: Int) {
        run.cluster.setDefect(
            .exits(status: 1, after: .milliseconds(10), passesCheck: false), at: index)
        transfer(to: index)
        run.cluster.setDefect(nil, at: index)
        transfer(to: leader)
    }

    private mutating func transfer(to index: Int) {
        guard let current = run.cluster.leader, current != index else { return }
        run.cluster.sendQuery(.transfer(to: NodeID(at: index)), to: current)
        run.cluster.run(for: .seconds(7))
    }
}

internal import Raft
internal import RaftWire

/// One trial, repeated in many healthy clusters of the same size and distance.
package struct TrialStudy: Hashable, Sendable {
    /// Every vacancy that came to an end, in microseconds, in the order of the seeds.
    private(set) var vacancies: [Int64] = []

    /// How many elections each trial took, in the order of the seeds.
    package private(set) var elections: [Int] = []

    /// Runs the trial with the seeds from 0 up to `runs`.
    ///
    /// The round trip has up to 2.5 % jitter. All times are in microseconds, as in ``Settings``.
    package init(
        _ trial: Trial, peers: Int, roundTrip: Int64, flush: Int64 = 0, datagramCost: Int64 = 0,
        runs: UInt64
    ) {
        for seed in 0..<runs {
            var settings = Settings(peers: peers, seed: seed)
            settings.latency = max(1, roundTrip * 39 / 80)...max(1, roundTrip * 41 / 80)
            settings.flush = flush
            settings.datagramCost = datagramCost
            var run = Operator(settings)
            if trial != .firstStart { run.cluster.settle(under: Int(seed % UInt64(peers))) }
            let result = run.run(trial)
            if let vacancy = result.vacancy { vacancies.append(vacancy) }
            elections.append(result.elections)
        }
    }

    /// How many trials did not end with a leader.
    package var failures: Int { elections.count - vacancies.count }

    /// The mean vacancy, in microseconds.
    package var mean: Int64 { vacancies.reduce(0, +) / Int64(max(1, vacancies.count)) }

    /// The vacancy that a share of all, from 0 to 1, does not exceed; zero if there is none.
    package func quantile(_ share: Double) -> Int64 {
        vacancies.sorted().prefix(Int((Double(vacancies.count) * share).rounded(.up))).last ?? 0
    }
}

extension SimulatedCluster {
    /// Makes this peer the leader, and runs for a random time.
    ///
    /// Otherwise the first peer would always lead, and the successor depends on the leader.
    fileprivate mutating func settle(under index: Int) {
        settle()
        guard let leader, leader != index else { return }
        ask(.transfer(to: peers[index].node.id), at: leader)
        runForAWhile()
    }

    /// Waits for a leader, and then for a steady state.
    mutating func settle() {
        run(within: 60_000_000) { $0.agreedLeader != nil }
        runForAWhile()
    }

    mutating func runForAWhile() {
        run(for: .microseconds(chance.faults.number(in: 3_000_000...4_000_000)))
    }
}

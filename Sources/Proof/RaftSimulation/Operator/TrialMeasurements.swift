package import Raft
internal import RaftWire

/// The measurements from repeating one `LeadershipTrial` in many healthy clusters of the same size
/// and network latency.
package struct TrialMeasurements: Hashable, Sendable {
    /// The time without a leader in each run that ended with a leader, in microseconds and in the
    /// order of the seeds.
    private(set) var leaderlessTimes: [Int64] = []

    /// The number of elections in each run, in the order of the seeds.
    package private(set) var elections: [Int] = []

    /// Runs the trial once for each seed in `0..<runs`.
    ///
    /// The round-trip time varies by up to 2.5 %. All times are in microseconds, as in
    /// ``Settings``.
    package init(
        _ trial: LeadershipTrial, peers: Int, roundTrip: Int64, flush flushDuration: Int64 = 0,
        datagramCost: Int64 = 0, timing: Timing = Timing(), runs: UInt64
    ) {
        for seed in 0..<runs {
            var settings = Settings(peers: peers, seed: seed)
            settings.latency = max(1, roundTrip * 39 / 80)...max(1, roundTrip * 41 / 80)
            settings.flushDuration = flushDuration
            settings.datagramCost = datagramCost
            settings.timing = timing
            var run = SimulatedOperator(settings)
            if trial != .firstStart {
                run.cluster.reachSteadyState(withLeader: Int(seed % UInt64(peers)))
            }
            let result = run.run(trial)
            if let leaderlessTime = result.leaderlessTime { leaderlessTimes.append(leaderlessTime) }
            elections.append(result.elections)
        }
    }

    /// The number of runs that ended without a leader.
    package var failures: Int { elections.count - leaderlessTimes.count }

    /// The mean time without a leader, in microseconds.
    package var mean: Int64 { leaderlessTimes.reduce(0, +) / Int64(max(1, leaderlessTimes.count)) }

    /// Returns a quantile of the time without a leader, in microseconds.
    ///
    /// `fraction` is between 0 and 1, so 0.5 gives the median. Only runs that ended with a leader
    /// count, and the result is zero if there are none.
    package func quantile(_ fraction: Double) -> Int64 {
        leaderlessTimes.sorted().prefix(
            Int((Double(leaderlessTimes.count) * fraction).rounded(.up))
        ).last ?? 0
    }
}

extension SimulatedCluster {
    /// Makes the given peer the leader, and lets the cluster reach a steady state.
    ///
    /// Without this step, the first peer would lead in every run. That would bias the measurements,
    /// because the choice of a successor depends on which peer led before.
    fileprivate mutating func reachSteadyState(withLeader index: Int) {
        reachSteadyState()
        guard let leader, leader != index else { return }
        sendQuery(.transfer(to: peers[index].node.id), to: leader)
        runForAFewSeconds()
    }

    /// Runs until the peers agree on a leader, and then for a few more seconds.
    mutating func reachSteadyState() {
        run(within: 60_000_000) { $0.agreedLeader != nil }
        runForAFewSeconds()
    }

    mutating func runForAFewSeconds() {
        run(for: .microseconds(generators.faults.number(in: 3_000_000...4_000_000)))
    }
}

internal import Raft
internal import RaftWire

/// One trial, repeated in many healthy clusters of the same size and distance.
package struct TrialStudy: Hashable, Sendable {
    package let trial: Trial

    /// How many peers each has.
    package let peers: Int

    /// The round-trip time in microseconds, with up to 2.5 % jitter.
    package let roundTrip: Int64

    /// The duration of each disk flush, in microseconds.
    package let flush: Int64

    /// The time that a host needs to send or receive one datagram, in microseconds.
    package let datagramCost: Int64

    /// Every vacancy that came to an end, in microseconds, in the order of the seeds.
    package private(set) var vacancies: [Int64] = []

    /// How many elections each trial took, in the order of the seeds.
    package private(set) var elections: [Int] = []

    /// Creates a study with no results.
    package init(
        _ trial: Trial, peers: Int, roundTrip: Int64, flush: Int64 = 0, datagramCost: Int64 = 0
    ) {
        self.flush = flush
        self.datagramCost = datagramCost
        self.trial = trial
        self.peers = peers
        self.roundTrip = roundTrip
    }

    /// Runs the trial once with this seed.
    package mutating func run(seed: UInt64) {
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

    /// How many trials did not end with a leader.
    package var failures: Int { elections.count - vacancies.count }

    /// The mean vacancy, in microseconds.
    package var mean: Int64 {
        vacancies.isEmpty ? 0 : vacancies.reduce(0, +) / Int64(vacancies.count)
    }

    /// The vacancy that a share of all does not exceed, in microseconds.
    ///
    /// - Parameter share: From 0 to 1.
    /// - Returns: Zero, if there is none.
    package func quantile(_ share: Double) -> Int64 {
        let sorted = vacancies.sorted()
        guard !sorted.isEmpty else { return 0 }
        return sorted[
            max(0, min(sorted.count, Int((Double(sorted.count) * share).rounded(.up))) - 1)]
    }
}

extension SimulatedCluster {
    /// Makes this peer the leader, and runs for a random time.
    ///
    /// Otherwise the first peer would always lead, and the successor depends on the leader.
    fileprivate mutating func settle(under index: Int) {
        settle()
        guard let leader = peers.firstIndex(where: \.isLeading), leader != index else { return }
        ask(.transfer(to: peers[index].node.id), at: leader)
        run(for: .microseconds(chance.faults.number(in: 3_000_000...4_000_000)))
    }

    /// Waits for a leader, then runs for a random time to reach a steady state.
    mutating func settle() {
        let end = now + 60_000_000
        while violations.isEmpty, now < end, agreedLeader == nil { advance() }
        run(for: .microseconds(chance.faults.number(in: 3_000_000...4_000_000)))
    }
}

import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

extension Benchmark {
    static let failover = Benchmark(
        syntax: CommandSyntax(
            "failover", "the time from a signal to the leader until the next one",
            explanation: """
                Measures from a signal to the leader, at a random moment between two
                heartbeats, until a majority of the others name one new leader in one term and
                that one says so. KILL is a crash, TERM a clean stop, STOP a silent host.
                """,
            flags: [
                .rounds, .signal, .deaf, .compare, .against, .keys, .memory, .withGuard,
                .electionTimeout,
            ],
            examples: [
                "raftbench failover --peers 5 --rounds 200 --signal KILL",
                "raftbench failover --rounds 100 --signal STOP --compare",
                "raftbench failover --against ../before/raftd",
            ]),
        minimumPeers: 3, measure: FailoverBenchmark.measure)

    static let service = Benchmark(
        syntax: CommandSyntax(
            "service", "the time until a guarded command runs elsewhere",
            explanation: """
                Measures from a signal to the leader until the command that it guards has
                started elsewhere; the command itself exits at once.
                """,
            flags: [.rounds, .signal, .deaf, .withGuard, .against, .electionTimeout],
            examples: [
                "raftbench service --signal TERM", "raftbench service --signal STOP --with-guard",
            ]),
        minimumPeers: 3, measure: FailoverBenchmark.measure)
}

/// Repeatedly takes the leader down, and measures how long it takes until another peer leads or
/// runs the service.
struct FailoverBenchmark {
    let cluster: Cluster
    let fault: LeaderFault

    /// Whether a round lasts until the service has started on the new leader, instead of ending
    /// with the election.
    let waitsForService: Bool

    private(set) var rounds: [FailoverMeasurement] = []

    /// The measurements of a single failover.
    struct FailoverMeasurement {
        /// The time from the fault until a new leader was elected.
        ///
        /// If `waitsForService` is set, the time runs until the service has started on the new
        /// leader.
        let duration: Duration
        let termsUsed: UInt64
        /// The reason for the election, as the new leader reports it.
        let cause: String
    }

    /// How long the benchmark refrains from querying the peers before it injects the fault.
    ///
    /// A reply to a query can tell the client about the leader's lease. The next leader must then
    /// wait until that lease has expired, because the client may rely on it. A recent query would
    /// thus lengthen the measured failover.
    private static let quietPeriod = Duration.milliseconds(450)

    /// Measures the failovers of every variant, alternating between the variants after each round.
    static func measure(_ options: Options, _ progress: ProgressIndicator) throws -> [Report] {
        let isOfCommand = options.benchmark.syntax.name == "service"
        var runs = try options.variants.map { variant in
            FailoverBenchmark(
                cluster: try .createAndStart(
                    options.clusterPlan(for: variant),
                    serviceArgument: isOfCommand ? ServiceLaunch.announceArgument : nil),
                fault: options.fault, waitsForService: isOfCommand)
        }
        progress.title += " after \(options.fault.name)"
        try progress.runRounds(options.rounds) {
            for index in runs.indices { try runs[index].runRound() }
        }
        return zip(runs, options.variants).map { $0.makeReport(for: $1) }
    }

    /// Takes the leader down at a random moment between two heartbeats, measures the failover, and
    /// brings the old leader back.
    mutating func runRound() throws {
        let old = try cluster.waitForStableLeader()
        let phase = Duration.microseconds(
            Int64.random(in: 0..<Timing().heartbeatInterval.microseconds))
        try cluster.idle(for: waitsForService ? Self.quietPeriod + phase : phase)
        rounds.append(
            try waitsForService
                ? measureServiceFailover(from: old)
                : cluster.measureFailover(from: old, causedBy: fault).round)
        try fault.heal(old.leader, of: cluster)
    }

    /// Takes the leader down, and measures the time until the service has started in a later term.
    private func measureServiceFailover(from old: LeaderAndTerm) throws -> FailoverMeasurement {
        guard try waitForServiceStart(where: { $0.term == old.term }) != nil else {
            throw TimeoutError("the command does not run on \(old)")
        }
        let faultTime = Instant.now
        fault.inject(into: old.leader, of: cluster)
        guard let start = try waitForServiceStart(where: { $0.term > old.term }) else {
            throw TimeoutError("the command has not started again after \(old)")
        }
        return FailoverMeasurement(
            duration: start.time - faultTime, termsUsed: start.term.number - old.term.number,
            cause: "started"
        )
    }

    /// Waits for a start of the service that satisfies `isWanted`, and returns `nil` if there is
    /// none within 30 seconds.
    ///
    /// The service reports its own start time, so the polling interval does not affect the
    /// measurement.
    private func waitForServiceStart(where isWanted: (ServiceLaunch) -> Bool) throws
        -> ServiceLaunch?
    {
        try cluster.pollStateReports(for: .seconds(30), asking: [], every: .milliseconds(10)) { _ in
            cluster.latestServiceLaunches.filter(isWanted).min { $0.time < $1.time }
        }
    }

    func makeReport(for variant: ClusterVariant) -> Report {
        let sample = DurationSample(rounds.map(\.duration))
        let termsUsed = rounds.map(\.termsUsed).reduce(0, +)
        // Every term beyond the first of each round had no leader, or lost its leader at once.
        let splitVotes = termsUsed - UInt64(rounds.count)
        let causes = Dictionary(grouping: rounds, by: \.cause).map { (name: $0, count: $1.count) }
            .sorted { ($1.count, $0.name) < ($0.count, $1.name) }
        let peers = cluster.ids.count
        let end = waitsForService ? "its command has started elsewhere" : "another one leads"
        let title = "\(peers) peers, from \(fault.title) until \(end), \(rounds.count) rounds"
        let totals = [
            "  split votes \(splitVotes), terms used \(termsUsed)",
            "  " + causes.map { "\($0.name) \($0.count)" }.joined(separator: ", "),
        ]
        return Report(lines: [title + variant.titleSuffix] + sample.chart + totals) {
            [fault] json in
            json.write(UInt64(peers), "peers")
            json.write(fault.name, "signal")
            json.write(variant.isProbing, "probing")
            json.write(variant.hasKeys, "keys")
            if let program = variant.program { json.write(program, "program") }
            json.write(variant.isInMemory, "inMemory")
            json.write(fault.affectsGuard, "withGuard")
            sample.write(to: &json)
            json.write(splitVotes, "splitVotes")
            json.write(termsUsed, "terms")
            json.writeObject("causes") { json in
                for cause in causes { json.write(UInt64(cause.count), cause.name) }
            }
        }
    }
}

extension Cluster {
    /// Takes the leader down, and waits until a majority of the peers agree on a new leader.
    ///
    /// The peers are polled every millisecond, which is therefore the resolution of the
    /// measurement.
    func measureFailover(
        from old: LeaderAndTerm, causedBy fault: LeaderFault
    ) throws -> (round: FailoverBenchmark.FailoverMeasurement, start: Instant) {
        let survivors = ids.filter { $0 != old.leader }
        let majority = ids.count / 2 + 1
        let start = Instant.now
        fault.inject(into: old.leader, of: self)
        let round = try pollStateReports(
            for: .seconds(30), asking: survivors, every: .milliseconds(1)
        ) {
            reports in
            let others = survivors.compactMap { reports[$0] }
            guard let new = others.agreedLeader(quorum: majority), new.term > old.term else {
                return nil as FailoverBenchmark.FailoverMeasurement?
            }
            return FailoverBenchmark.FailoverMeasurement(
                duration: Instant.now - start, termsUsed: new.term.number - old.term.number,
                cause: reports[new.leader]?.cause ?? "unknown")
        }
        guard let round else { throw TimeoutError("nobody has replaced \(old) within 30 seconds") }
        return (round, start)
    }
}

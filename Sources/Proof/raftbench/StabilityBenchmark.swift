import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

extension Benchmark {
    static let calm = Benchmark(
        syntax: CommandSyntax(
            "calm", "how often the leader changes or the service restarts without need",
            explanation: """
                Counts changes of leader and restarts of a guarded command while the network loses
                and delays datagrams, followers restart, or other processes keep the machine busy.
                """,
            flags: [.minutes, .loss, .delay, .restarts, .busy, .against, .electionTimeout],
            examples: ["raftbench calm --loss 10 --delay 27 --minutes 10"]),
        measure: StabilityBenchmark.measure)
}

/// The `raftbench calm` benchmark, which counts needless leader changes and service restarts in a
/// cluster under stress.
///
/// The stress comes from a lossy or slow network, followers that restart, or processes that compete
/// for the processor.
struct StabilityBenchmark {
    private let cluster: Cluster
    private let options: Options
    private let start = Instant.now
    private let initialLeader: LeaderAndTerm
    /// How many times the service had already started when the measurement began.
    private let initialStartCount: Int
    private var latestLeader: LeaderAndTerm
    private var highestTerm: Term
    private var leaderChanges: [(after: Duration, to: LeaderAndTerm, cause: String)] = []
    private let progress: ProgressIndicator

    /// The hidden argument that makes `raftbench` do nothing but keep one processor core busy.
    static let spinArgument = "--spin"

    /// Keeps one processor core busy until the process is killed.
    static func busyLoopForever() -> Never {
        var state: UInt64 = 1
        while true { state = state &* 6_364_136_223_846_793_005 &+ 1 }
    }

    /// Observes a cluster of each variant for the requested time, or for the requested number of
    /// follower restarts.
    static func measure(_ options: Options, _ progress: ProgressIndicator) throws -> [Report] {
        let busyProcesses = try (0..<options.busyProcesses).map { _ in
            try AutoKilledProcess(
                LaunchConfiguration(raftbenchPath, [spinArgument], diesWithParent: true))
        }
        defer { withExtendedLifetime(busyProcesses) {} }
        return try options.variants.map { variant in
            var benchmark = try StabilityBenchmark(variant, options, progress)
            try benchmark.run()
            return benchmark.makeReport(for: variant)
        }
    }

    private init(_ variant: ClusterVariant, _ options: Options, _ progress: ProgressIndicator)
        throws
    {
        var plan = options.clusterPlan(for: variant)
        plan.isProxied = options.lossPercent > 0 || options.maxDelayMilliseconds > 0
        cluster = try .createAndStart(plan, serviceArgument: ServiceLaunch.announceArgument)
        self.options = options
        self.progress = progress
        initialLeader = try cluster.waitForStableLeader()
        initialStartCount = try cluster.waitForCondition("the command to start", upTo: .seconds(20))
        {
            [cluster] _ in cluster.latestServiceLaunches.isEmpty ? nil : cluster.serviceLaunchCount
        }
        latestLeader = initialLeader
        highestTerm = initialLeader.term
        cluster.proxy?.isRecording = false
        cluster.proxy?.setQualityOfAllLinks(
            LinkQuality(
                loss: Double(options.lossPercent) / 100,
                delay: .zero ... .milliseconds(options.maxDelayMilliseconds)))
    }

    private mutating func run() throws {
        guard options.restarts == 0 else {
            for round in 0..<options.restarts {
                try restartFollower(by: round.isMultiple(of: 2) ? .kill : .terminate)
            }
            return
        }
        let duration = Duration.seconds(60 * options.minutes)
        while Instant.now < start + duration { try pollForLeaderChanges(for: .seconds(1)) }
    }

    /// Polls the peers for the given duration, and records each change of leader.
    ///
    /// A leader that comes and goes between two polls is missed, but it still shows up in the
    /// number of terms used.
    private mutating func pollForLeaderChanges(for duration: Duration) throws {
        let end = Instant.now + duration
        while Instant.now < end {
            var latestReports: Cluster.Reports = [:]
            _ = try cluster.pollStateReports(for: .milliseconds(100), every: .milliseconds(100)) {
                reports in
                latestReports = reports
                return nil as Never?
            }
            recordLeaderChanges(in: latestReports)
        }
        let elapsed = Instant.now - start
        try progress.show(
            "\(elapsed.components.seconds) s, changes of leader: \(leaderChanges.count)")
    }

    private mutating func recordLeaderChanges(in reports: Cluster.Reports) {
        highestTerm = max(highestTerm, reports.values.map(\.term).max() ?? .zero)
        for report in reports.values where report.isLeader && report.term > latestLeader.term {
            latestLeader = LeaderAndTerm(leader: report.id, term: report.term)
            leaderChanges.append((Instant.now - start, latestLeader, report.cause ?? "unknown"))
        }
    }

    /// Ends a random follower with the given signal, restarts it, and observes the cluster for up
    /// to a second.
    private mutating func restartFollower(by signal: Signal) throws {
        let followers = cluster.ids.filter { $0 != latestLeader.leader }
        guard let id = followers.randomElement() else { throw TimeoutError("there is no follower") }
        cluster[id].send(signal)
        try cluster.revive(id, after: signal)
        try pollForLeaderChanges(for: .milliseconds(Int.random(in: 50...1_000)))
    }

    private func makeReport(for variant: ClusterVariant) -> Report {
        let duration = Instant.now - start
        let terms = highestTerm.number - initialLeader.term.number
        var conditions = ["\(options.peers) peers", "\(duration.components.seconds) s"]
        if options.lossPercent > 0 { conditions.append("\(options.lossPercent) % loss") }
        if options.maxDelayMilliseconds > 0 {
            conditions.append("0 to \(options.maxDelayMilliseconds) ms delay")
        }
        if options.restarts > 0 { conditions.append("\(options.restarts) restarts of followers") }
        if options.busyProcesses > 0 {
            conditions.append("\(options.busyProcesses) busy processes")
        }
        let serviceRestarts = cluster.serviceLaunchCount - initialStartCount
        let head = [
            conditions.joined(separator: ", ") + variant.titleSuffix,
            "  changes of leader: \(leaderChanges.count), terms used: \(terms)",
            "  restarts of the service: \(serviceRestarts)",
        ]
        let lines = leaderChanges.map {
            "  after \($0.after.inMilliseconds) ms: \($0.to), \($0.cause)"
        }
        return Report(lines: head + lines) { [options, leaderChanges] json in
            json.write(UInt64(options.peers), "peers")
            if let program = variant.program { json.write(program, "program") }
            json.write(UInt64(options.lossPercent), "lossPercent")
            json.write(UInt64(options.maxDelayMilliseconds), "delayMilliseconds")
            json.write(UInt64(options.restarts), "restarts")
            json.write(UInt64(options.busyProcesses), "busy")
            json.write(duration.wholeMicroseconds, "span")
            json.write(terms, "terms")
            json.write(UInt64(serviceRestarts), "serviceRestarts")
            json.writeList(of: leaderChanges, "changes") { change, json in
                json.write(change.after.wholeMicroseconds, "after")
                json.write(change.to.leader.number, "leader")
                json.write(change.to.term.number, "term")
                json.write(change.cause, "cause")
            }
        }
    }
}

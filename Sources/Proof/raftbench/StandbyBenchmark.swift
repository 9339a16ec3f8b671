import RaftCommandLine
import RaftHTTP
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire

extension Benchmark {
    static let standby = Benchmark(
        syntax: CommandSyntax(
            "standby", "the gap that a client of a Java service sees, warm and cold",
            explanation: """
                Measures from a signal to the leader until the successor of a Java service has
                answered a client, with --standby and without, and how much of that time the old
                process took to end. For comparison, it measures what the command service does.
                It needs java 17 or later, with its compiler.
                """,
            flags: [.rounds, .signal, .withGuard, .megabytes],
            examples: [
                "raftbench standby --rounds 10 --megabytes 300",
                "raftbench standby --rounds 10 --signal STOP --with-guard",
            ]),
        minimumPeers: 3, measure: StandbyBenchmark.measure)
}

/// Measures how long a Java service is unavailable to its clients after the leader fails, for
/// `raftbench standby`.
struct StandbyBenchmark {
    private let cluster: Cluster
    private let options: Options
    /// Whether the peers run with `--standby`, so that the followers start the service in advance.
    private let usesStandby: Bool

    /// For each round, the time from the fault until the new leader's service first responded.
    private var outageDurations: [Duration] = []

    /// For each round, the time from the fault until the old leader's service exited.
    ///
    /// A round is left out if the new leader's service responded before that exit was seen.
    private var exitTimes: [Duration] = []

    /// The time from the exit of the old leader's service until the new leader's service responded.
    ///
    /// There is one value for each value in `exitTimes`.
    private var timesAfterExit: [Duration] = []

    /// Measures failovers in three clusters, in alternating rounds.
    ///
    /// The first cluster runs the Java service with `--standby`, and the second runs it without.
    /// The third runs a service that starts instantly, as a baseline.
    static func measure(_ options: Options, _ progress: ProgressIndicator) throws -> [Report] {
        if let problem = LaunchConfiguration.launchProblem(ofProgram: "java") {
            throw TimeoutError("java cannot be started: \(problem)")
        }
        var runs = try [true, false].map { try StandbyBenchmark(options, usesStandby: $0) }
        var baseline = FailoverBenchmark(
            cluster: try .createAndStart(
                options.clusterPlan(), serviceArgument: ServiceLaunch.announceArgument),
            fault: options.fault, waitsForService: true)
        try progress.runRounds(options.rounds) {
            for index in runs.indices {
                // A JVM that starts in one cluster must not slow down the failover of another.
                for run in runs { _ = try run.waitUntilServiceIsReady() }
                if index == 0 { try baseline.runRound() }
                try runs[index].runRound()
            }
        }
        return runs.map(\.report) + [baseline.makeReport(for: ClusterVariant())]
    }

    private init(_ options: Options, usesStandby: Bool) throws {
        var plan = options.clusterPlan()
        plan.arguments =
            (usesStandby ? ["--standby"] : []) + JavaService.command(megabytes: options.megabytes)
        plan.wrapper = ClusterPlan.clusterDirectoryWrapper
        cluster = try Cluster(plan)
        self.options = options
        self.usesStandby = usesStandby
        try cluster.directory.write(JavaService.source, to: JavaService.fileName)
        try cluster.startAll()
    }

    /// Waits until the service responds on the leader, and any standby copies on the followers have
    /// warmed up.
    ///
    /// - Returns: The leader with its term, and the process id of the service.
    private func waitUntilServiceIsReady() throws -> (LeaderAndTerm, ProcessID) {
        let found = try cluster.pollStateReports(for: .seconds(120), every: .milliseconds(50)) {
            reports -> (LeaderAndTerm, ProcessID)? in
            guard let leadership = reports.values.agreedLeader(quorum: cluster.ids.count),
                reports.values.allSatisfy({ $0.command?.standby != .warming }),
                let answer = queryService(on: leadership.leader), answer.term == leadership.term
            else { return nil }
            return (leadership, answer.process)
        }
        guard let found else { throw TimeoutError("the Java service does not get ready") }
        return found
    }

    /// Sends a request to the service on the given peer, and returns the term and the process id in
    /// its response.
    ///
    /// The result is `nil` if the service is not listening.
    private func queryService(on id: NodeID) -> (term: Term, process: ProcessID)? {
        let body = try? HTTPClient(at: cluster.directory.file("service-\(id)")).fetch(.get, "/")
        let numbers = String(decoding: body ?? [], as: UTF8.self).split(separator: " ")
        guard numbers.count == 2, let term = UInt64(numbers[0]),
            let process = CInt(numbers[1]).flatMap(ProcessID.init)
        else { return nil }
        return (Term(term), process)
    }

    /// Takes the leader down, queries the other peers until the service responds in a later term,
    /// and brings the old leader back.
    private mutating func runRound() throws {
        _ = try cluster.waitForStableLeader()
        let (old, process) = try waitUntilServiceIsReady()
        let watch = try ProcessExitMonitor(process)
        try cluster.idle(for: .microseconds(Int64.random(in: 0..<100_000)))
        let faultTime = Instant.now
        options.fault.inject(into: old.leader, of: cluster)
        var exitTime: Duration?
        func hasSuccessorResponded() -> Bool {
            cluster.ids.contains { id in
                guard id != old.leader, let response = queryService(on: id) else { return false }
                return response.term > old.term
            }
        }
        while !hasSuccessorResponded() {
            guard Instant.now < faultTime + .seconds(120) else {
                throw TimeoutError("the service does not answer again after \(old)")
            }
            _ = try Poll.wait(
                for: exitTime == nil ? [watch.descriptor] : [], until: .now + .milliseconds(1))
            if exitTime == nil, watch.hasEnded() { exitTime = .now - faultTime }
        }
        let gap = Instant.now - faultTime
        outageDurations.append(gap)
        if let exitTime {
            exitTimes.append(exitTime)
            timesAfterExit.append(gap - exitTime)
        }
        try options.fault.heal(old.leader, of: cluster)
    }

    private var report: Report {
        let parts = [
            ("gap", "whole gap", outageDurations),
            ("ending", "until the old process is gone", exitTimes),
            ("rest", "from then on", timesAfterExit),
        ].filter { !$0.2.isEmpty }
        let title =
            "\(usesStandby ? "warm" : "cold") Java service with a cache of \(options.megabytes) MB, from "
            + "\(options.fault.title) until its successor answers, \(outageDurations.count) rounds"
        return Report(lines: [title] + parts.map { "  \($1): \(DurationSample($2).summary)" }) {
            [usesStandby] json in
            json.write(usesStandby, "standby")
            for (key, _, durations) in parts {
                json.writeObject(key) { DurationSample(durations).write(to: &$0) }
            }
        }
    }
}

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
            flags: [.rounds, .signal([.kill, .terminate, .stop]), .withGuard, .megabytes],
            examples: [
                "raftbench standby --rounds 10 --megabytes 300",
                "raftbench standby --rounds 10 --signal STOP --with-guard",
            ]),
        leastPeers: 3, signals: [.kill, .terminate, .stop], measure: ServiceGap.measure)
}

/// Repeatedly takes the leader down, and asks the service until its successor answers.
struct ServiceGap {
    private let cluster: Cluster
    private let options: Options
    private let isWarm: Bool

    /// The times from the fault to the first answer.
    private var gaps: [Duration] = []

    /// The same in two parts, if the old process was gone before that answer.
    private var (endings, rests) = ([Duration](), [Duration]())

    /// Measures a round of each cluster in turn.
    static func measure(_ options: Options, _ progress: Progress) throws -> [Report] {
        if let problem = Launch.problem(ofProgram: "java") {
            throw Timeout("java cannot be started: \(problem)")
        }
        var runs = try [true, false].map { try ServiceGap(options, isWarm: $0) }
        var start = Failover(
            cluster: try .started(options.plan(), guarding: CommandStart.stamp),
            fault: options.fault, isOfCommand: true)
        try progress.rounds(options.rounds) {
            for index in runs.indices {
                // A JVM that starts in one cluster must not slow down the failover of another.
                for run in runs { _ = try run.waitUntilWarm() }
                if index == 0 { try start.perform() }
                try runs[index].perform()
            }
        }
        return runs.map(\.report) + [start.report(of: Variant())]
    }

    private init(_ options: Options, isWarm: Bool) throws {
        var plan = options.plan()
        plan.arguments =
            (isWarm ? ["--standby"] : []) + JavaService.command(megabytes: options.megabytes)
        plan.wrapper = ClusterPlan.inDirectory
        (cluster, self.options, self.isWarm) = (try Cluster(plan), options, isWarm)
        try cluster.directory.write(JavaService.source, to: JavaService.fileName)
        try cluster.startAll()
    }

    /// Waits until the service answers on the leader, and all standbys are ready.
    private func waitUntilWarm() throws -> (Leadership, ProcessID) {
        let found = try cluster.poll(for: .seconds(120), every: .milliseconds(50)) {
            reports -> (Leadership, ProcessID)? in
            guard let leadership = reports.values.leadership(namedBy: cluster.ids.count),
                reports.values.allSatisfy({ $0.command?.standby != .warming }),
                let answer = ask(leadership.leader), answer.term == leadership.term
            else { return nil }
            return (leadership, answer.process)
        }
        guard let found else { throw Timeout("the Java service does not get ready") }
        return found
    }

    /// The answer of a peer's service; `nil` if it does not listen.
    private func ask(_ id: NodeID) -> (term: Term, process: ProcessID)? {
        let body = try? HTTPClient(at: cluster.directory.file("service-\(id)"))
            .ask(HTTPClient.request(.get, "/"))
        let numbers = String(decoding: body ?? [], as: UTF8.self).split(separator: " ")
        guard numbers.count == 2, let term = UInt64(numbers[0]),
            let process = CInt(numbers[1]).flatMap(ProcessID.init)
        else { return nil }
        return (Term(term), process)
    }

    private mutating func perform() throws {
        _ = try cluster.waitUntilCalm()
        let (old, process) = try waitUntilWarm()
        let watch = try ProcessWatch(process)
        try cluster.rest(for: .microseconds(Int64.random(in: 0..<100_000)))
        let signal = Instant.now
        options.fault.inject(into: old.leader, of: cluster)
        var ending: Duration?
        while !cluster.ids.contains(where: { $0 != old.leader && ask($0)?.term ?? .zero > old.term }
        ) {
            guard Instant.now < signal + .seconds(120) else {
                throw Timeout("the service does not answer again after \(old)")
            }
            _ = try Poll.wait(
                for: ending == nil ? [watch.descriptor] : [], until: .now + .milliseconds(1))
            if ending == nil, watch.hasEnded() { ending = .now - signal }
        }
        let gap = Instant.now - signal
        gaps.append(gap)
        if let ending {
            endings.append(ending)
            rests.append(gap - ending)
        }
        try options.fault.heal(old.leader, of: cluster)
    }

    private var report: Report {
        let parts = [
            ("gap", "whole gap", gaps), ("ending", "until the old process is gone", endings),
            ("rest", "from then on", rests),
        ].filter { !$0.2.isEmpty }
        let title =
            "\(isWarm ? "warm" : "cold") Java service with a cache of \(options.megabytes) MB, from "
            + "\(options.fault.title) until its successor answers, \(gaps.count) rounds"
        return Report(lines: [title] + parts.map { "  \($1): \(Sample($2).summary)" }) {
            [isWarm] json in
            json.write(isWarm, "standby")
            for (key, _, spans) in parts { json.writeObject(key) { Sample(spans).write(to: &$0) } }
        }
    }
}

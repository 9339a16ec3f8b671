import RaftCommandLine
import RaftJSON
import RaftPOSIX
import Raft
import RaftClient
import RaftTesting

extension Benchmark {
    static let start = Benchmark(
        syntax: CommandSyntax(
            "start", "the time until a new cluster has a leader",
            explanation: """
                Measures from the launch of a new cluster until all peers agree on a leader.
                """,
            flags: [.rounds, .against], examples: ["raftbench start --peers 5"]),
        measure: measureClusterStartups)
}

/// Measures how long a new cluster takes to elect its first leader, alternating between the
/// variants after each round.
private func measureClusterStartups(_ options: Options, _ progress: ProgressIndicator) throws
    -> [Report]
{
    var launches = options.variants.map { _ in [(duration: Duration, term: Term)]() }
    try progress.runRounds(options.rounds) {
        for (index, variant) in options.variants.enumerated() {
            launches[index].append(
                try measureFirstElection(in: Cluster(options.clusterPlan(for: variant))))
        }
    }
    return zip(options.variants, launches).map { variant, launches in
        let sample = DurationSample(launches.map(\.duration))
        let terms = launches.reduce(0) { $0 + $1.term.number }
        let title = "\(options.peers) new peers, from launch to agreement, \(launches.count) rounds"
        return Report(
            lines: [title + variant.titleSuffix] + sample.chart + ["  terms used \(terms)"]
        ) {
            json in
            json.write(UInt64(options.peers), "peers")
            if let program = variant.program { json.write(program, "program") }
            sample.write(to: &json)
            json.write(terms, "terms")
        }
    }
}

/// Starts a new cluster, and measures the time until all peers agree on a leader.
///
/// The clock starts just before the first process is launched. The result also has the leader's
/// term.
private func measureFirstElection(in cluster: Cluster) throws -> (duration: Duration, term: Term) {
    let start = Instant.now
    try cluster.startAll()
    let found = try cluster.pollStateReports(for: .seconds(30), every: .milliseconds(1)) {
        reports in
        reports.values.agreedLeader(quorum: cluster.ids.count)
    }
    guard let found else { throw TimeoutError("new peers have not agreed within 30 seconds") }
    return (Instant.now - start, found.term)
}

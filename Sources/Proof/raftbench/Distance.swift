import RaftClient
import RaftCommandLine
import RaftHTTP
import RaftJSON
import RaftTesting

extension Benchmark {
    static let distance = Benchmark(
        syntax: CommandSyntax(
            "distance", "how fast the log is between peers that are 50 ms apart",
            explanation: """
                Measures a value of 64 KiB, and how long an emptied follower takes to get 4 MiB, over
                links with a round trip of 50 ms. --delay adds jitter.
                """,
            flags: [.rounds, .loss, .delay, .against], excluding: [.peers],
            examples: ["raftbench distance --rounds 3 --loss 1"]),
        minimumPeers: 3
    ) { options, progress in
        try options.variants.map { try measureWithHighLatency($0, options, progress) }
    }
}

/// Measures replication over links with a round-trip time of 50 ms.
///
/// It times writes of 64 KiB, and the catch-up of a follower whose disk was wiped.
private func measureWithHighLatency(
    _ variant: ClusterVariant, _ options: Options, _ progress: ProgressIndicator
) throws -> Report {
    var plan = options.clusterPlan(for: variant)
    plan.isProxied = true
    let cluster = try Cluster.createAndStart(plan, serviceArgument: ServiceLaunch.announceArgument)
    cluster.proxy?.isRecording = false
    let leader = try cluster.waitForStableLeader().leader
    let follower = cluster.ids.filter { $0 != leader }[0]
    let client = try HTTPClient(at: cluster.waitForStoreSocket())
    func measurePutLatency(_ number: Int) throws -> Duration {
        let value = String(repeating: "x", count: 65_536)
        return try client.measureLatency(
            of: HTTPClient.request(.put, "/store/s\(number)", value), in: cluster)
    }
    for number in 0..<62 { _ = try measurePutLatency(number) }
    let maxDelayMilliseconds =
        Duration.milliseconds(25) ... .milliseconds(25 + options.maxDelayMilliseconds)
    cluster.proxy?.setQualityOfAllLinks(
        LinkQuality(loss: Double(options.lossPercent) / 100, delay: maxDelayMilliseconds))
    var changes: [Duration] = []
    var catchUps: [Duration] = []
    try progress.runRounds(options.rounds) {
        changes += try (0..<5).map(measurePutLatency)
        try cluster[follower].kill()
        catchUps.append(try cluster.measureCatchUp(of: follower, with: leader, upTo: .seconds(150)))
    }
    let change = DurationSample(changes)
    let catchUp = DurationSample(catchUps)
    return Report(lines: [
        "a round trip of 50 ms, \(options.lossPercent) % loss, \(options.maxDelayMilliseconds) ms jitter\(variant.titleSuffix)",
        "  a value of 64 KiB: \(change.summary)",
        "  an emptied follower gets 4 MiB: \(catchUp.summary)",
    ]) { json in
        json.writeObject("change") { change.write(to: &$0) }
        json.writeObject("catchUp") { catchUp.write(to: &$0) }
    }
}

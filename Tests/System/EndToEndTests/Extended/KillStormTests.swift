import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

extension RealProcesses {
    /// Kills peers with `kill -9` at random moments during elections, and restarts them.
    ///
    /// For a long run, use:
    /// `RAFT_ONLY=EndToEnd RAFT_KILLS=1000 swift test --filter KillStorm`
    @Suite("KillStorm")
    struct KillStormTests {
        @Test(
            "elections stay safe although peers are repeatedly killed and restarted in the middle of them",
            .long
        )
        func storm() throws {
            var storm = try KillStorm(kills: parameter("RAFT_KILLS", default: 30))
            // A violation may be the reason why the run throws.
            defer { storm.checker.expectNoViolations() }
            try storm.run()
            #expect(storm.checker.voteCount > storm.kills)
            print("KillStorm: \(storm.summary)")
        }
    }
}

/// A cluster of five peers, in which the leader is killed to cause an election, and more peers are
/// killed during that election.
private struct KillStorm {
    /// Checks all datagrams and status reports for violations of Raft's election rules.
    private(set) var checker = TrafficChecker()
    private(set) var kills = 0

    private let targetKills: Int
    private let cluster: Cluster
    private let proxy: DatagramProxy

    init(kills: Int) throws {
        var plan = ClusterPlan(raftd, peers: 5)
        plan.isProxied = true
        plan.timing = Timing(electionTimeout: .milliseconds(200) ... .milliseconds(300))
        targetKills = kills
        cluster = try Cluster(plan)
        proxy = try #require(cluster.proxy)
    }

    var summary: String {
        "\(kills) kills, \(checker.voteCount) votes, terms up to \(checker.lastTerm), "
            + "\(checker.leaderCount) of them led, \(checker.violations.count) violations"
    }

    /// Kills peers until the target number of kills is reached, and expects that the cluster
    /// recovers.
    mutating func run() throws {
        try cluster.startAll()
        proxy.setQualityOfAllLinks(LinkQuality(loss: 0.05, delay: .zero ... .milliseconds(3)))
        while kills < targetKills { try holdElection() }
        proxy.setQualityOfAllLinks(.perfect)
        try cluster.startAll()
        try cluster.waitForLeader(upTo: .seconds(10))
        try serve(for: .milliseconds(200))
    }

    private mutating func holdElection() throws {
        if let leader = try leader() { try kill(leader) }
        let hasElectionStarted = try serve(for: .seconds(1)) { datagram in
            guard case .requestVote(let request) = datagram.message else { return false }
            return !request.isPreVote
        }
        if hasElectionStarted { try serve(for: .microseconds(Int.random(in: 0...4_000))) }
        for victim in cluster.runningIDs.shuffled().prefix(Int.random(in: 1...2)) {
            try kill(victim)
        }
        try serve(for: .milliseconds(Int.random(in: 0...30)))
        try cluster.startAll()
    }

    private mutating func leader() throws -> NodeID? {
        let cluster = cluster
        return try cluster.pollStateReports(for: .milliseconds(600)) { reports in
            recordTraffic(reports)
            return reports.values.agreedLeader(quorum: 3)?.leader
        }
    }

    private mutating func kill(_ victim: NodeID) throws {
        try cluster[victim].kill()
        kills += 1
    }

    /// Runs the cluster for this duration, or until an awaited datagram has reached the proxy, and
    /// returns whether one has.
    @discardableResult
    private mutating func serve(
        for duration: Duration, until isAwaited: (CapturedDatagram) -> Bool = { _ in false }
    ) throws -> Bool {
        let cluster = cluster
        return try cluster.pollStateReports(for: duration) { reports in
            recordTraffic(reports).contains(where: isAwaited) ? true : nil
        } ?? false
    }

    /// Passes the reports and all newly captured datagrams to the checker, and returns the
    /// datagrams.
    @discardableResult
    private mutating func recordTraffic(_ reports: Cluster.Reports) -> [CapturedDatagram] {
        for report in reports.values {
            guard let queryTime = cluster.lastQueryTime(of: report.id) else { continue }
            checker.record(report, requestedAt: queryTime)
        }
        let captured = proxy.takeCapturedDatagrams()
        for datagram in captured { checker.record(datagram) }
        return captured
    }
}

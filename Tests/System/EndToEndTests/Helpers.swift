import RaftPOSIX
import Raft
import RaftClient
import RaftTesting
import RaftWire
import Testing

/// The tests with real processes, which run one after the other because they measure time.
///
/// None of them is asynchronous. A peer dies with the thread that started it, and only a
/// synchronous test stays on one thread.
@Suite("Real processes", .serialized, ClosingLines())
enum RealProcesses {}

/// The path of the `raftd` that was built with these tests.
let raftd = pathOfBuiltProgram("raftd")

/// The path of the `raftctl` that was built with these tests.
let raftctl = pathOfBuiltProgram("raftctl")

/// Starts a cluster of this many peers, and waits until all of them may vote.
func startedCluster(
    _ count: Int, proxied isProxied: Bool = false, timing: Timing = Timing()
) throws -> Cluster {
    var plan = ClusterPlan(raftd, peers: count)
    plan.timing = timing
    plan.isProxied = isProxied
    let cluster = try Cluster(plan)
    try cluster.startAll()
    try cluster.waitUntilAllMayVote()
    // Wait for the first membership record. If it arrived only after a change of leader, it would
    // cause an additional election.
    try cluster.waitUntilMembersAreSaved()
    return cluster
}

/// Two signing keys, in the format of a line of a key file.
enum TestKey {
    static let old = String(repeating: "01", count: 32)
    static let new = String(repeating: "02", count: 32)
}

/// Starts a cluster whose peers share a signing key, and waits until all of them may vote.
func startedKeyedCluster(
    _ count: Int, proxied isProxied: Bool = false, timing: Timing = Timing()
) throws -> Cluster {
    var plan = ClusterPlan(raftd, peers: count)
    plan.isProxied = isProxied
    plan.timing = timing
    plan.keys = [TestKey.old]
    let cluster = try Cluster(plan)
    try cluster.startAll()
    try cluster.waitUntilAllMayVote()
    try cluster.waitUntilMembersAreSaved()
    return cluster
}

extension TrafficChecker {
    /// Fails the test, and saves the trace, if the checker has found a violation.
    func expectNoViolations(sourceLocation: SourceLocation = #_sourceLocation) {
        guard !violations.isEmpty else { return }
        Issue.record("\(violations); \(trace.save())", sourceLocation: sourceLocation)
    }
}

extension ClusterPlan {
    /// Returns a shell command that runs until the file `fail` exists, and then exits with this
    /// status.
    ///
    /// The command removes the file, so that it fails on only one peer.
    static func runUntilFailFileExists(exit status: Int) -> String {
        "until rm fail 2>/dev/null; do sleep 0.01; done; exit \(status)"
    }
}

extension Timing {
    /// A timing with which no follower suspects its leader for two seconds.
    ///
    /// If a successor takes over sooner than that, it must have been asked to, and did not time
    /// out.
    static let slowTimeouts = Timing(electionTimeout: .seconds(2) ... .seconds(3), isProbing: false)
}

/// Returns the number in an environment variable, or a default if there is none.
func parameter(_ name: String, default fallback: Int) -> Int {
    Environment.inherited[name].flatMap(Int.init) ?? fallback
}

extension Cluster {
    /// Expects that leader and term stay the same for all of these peers for a while.
    func expectUnchanged(
        _ leadership: LeaderAndTerm, for duration: Duration, among ids: [NodeID]? = nil
    ) throws {
        let ids = ids ?? runningIDs
        try watchReports(for: duration) { reports in
            for report in ids.compactMap({ reports[$0] }) {
                try #require(report.term == leadership.term, "\(report)")
                try #require(report.leader == leadership.leader, "\(report)")
            }
        }
        #expect(try waitForLeader(among: ids) == leadership)
    }

    /// Waits until there is no leader, and expects that none is elected for this duration.
    ///
    /// A leader may take an election timeout to notice that it has no majority.
    func expectNoLeader(for duration: Duration) throws {
        let count = runningIDs.count
        try waitForCondition("nobody to lead", upTo: .seconds(2)) { reports in
            reports.count == count && !reports.values.contains { $0.isLeader } ? true : nil
        }
        try watchReports(for: duration) { reports in
            let leaders = reports.values.filter(\.isLeader)
            try #require(leaders.isEmpty)
        }
    }

    func others(than id: NodeID) -> [NodeID] { ids.filter { $0 != id } }
}

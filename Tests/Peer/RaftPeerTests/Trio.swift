import Raft
import RaftClient
import RaftPOSIX
import RaftPeer
import RaftTesting
import RaftVerdict
import RaftWire
import Testing

/// Runs the peers of a cluster, three by default, inside the test process.
final class Trio {
    let cluster: Cluster
    private(set) var peers: [NodeID: Peer<Tally>] = [:]
    private var runs: [NodeID: Task<Void, any Error>] = [:]

    /// The state machines with which the peers were started.
    private(set) var stateMachines: [NodeID: Tally] = [:]

    /// The work of peers that are started from now on, for `run(leading:)`.
    var work: (@Sendable (NodeID, Term) async throws -> Void)?

    /// The log lines of all peers.
    let lines = Locked([String]())

    /// The gates at which the threads of frozen peers wait.
    private let logGates = Locked([NodeID: Gate]())

    /// A timing that is slow enough that a busy test machine does not cause an election.
    static let slowTiming = Timing(electionTimeout: .seconds(2) ... .seconds(3), isProbing: false)

    var configuration: String { cluster.directory.file("cluster.json") }

    init(count: Int = 3, keys: [String] = [], timing: Timing = Timing()) throws {
        var plan = ClusterPlan("", peers: count)
        plan.keys = keys
        plan.timing = timing
        cluster = try Cluster(plan)
    }

    /// Runs a test with started peers, and stops them afterwards.
    static func running(
        count: Int = 3, keys: [String] = [], timing: Timing = Timing(),
        stateMachine: @autoclosure () -> Tally = Tally(),
        leading work: (@Sendable (NodeID, Term) async throws -> Void)? = nil,
        _ test: (Trio) async throws -> Void
    ) async throws {
        let trio = try Trio(count: count, keys: keys, timing: timing)
        trio.work = work
        for id in trio.cluster.ids { try trio.start(id, stateMachine()) }
        do {
            try await trio.awaitAgreement()
            try await test(trio)
        } catch {
            Issue.record(error, "\(trio.lines.withLock { $0.suffix(40) }.joined(separator: "\n"))")
        }
        trio.openGates()
        for id in trio.cluster.ids { try await trio.stop(id) }
    }

    func make<Machine: StateMachine>(_ machine: Machine, _ id: NodeID) throws -> Peer<Machine> {
        try Peer(
            machine, configuration: configuration, id: id,
            dataDirectory: cluster.directory.file("data-\(id)")
        ) { [lines, logGates] line in
            lines.withLock { $0.append(line.description) }
            logGates.withLock { $0[id] }?.pass()
        }
    }

    @discardableResult
    func start(_ id: NodeID, _ machine: Tally = Tally()) throws -> Peer<Tally> {
        let peer = try make(machine, id)
        stateMachines[id] = machine
        peers[id] = peer
        runs[id] = Task { [work] in
            guard let work else { return try await peer.run() }
            try await peer.run(leading: { try await work(id, $0) })
        }
        return peer
    }

    /// Blocks a peer's thread in its `log` closure, so that it falls silent without a hand-over.
    func freeze(_ id: NodeID) async throws {
        let gate = Gate()
        logGates.withLock { $0[id] = gate }
        // Every reload logs a line.
        try peers[id]?.reload()
        try await gate.waitForArrivals(1)
    }

    func openGates() {
        for gate in logGates.withLock({ $0.values }) { gate.open() }
        for machine in stateMachines.values {
            for gate in [machine.applying, machine.saving] { gate?.open() }
        }
    }

    func stop(_ id: NodeID) async throws {
        peers[id] = nil
        guard let run = runs.removeValue(forKey: id) else { return }
        run.cancel()
        try await run.value
    }

    /// Waits until all peers know a leader in the same term.
    ///
    /// Before that, a slow candidate could still depose the leader.
    private func awaitAgreement() async throws {
        try await waitUntil("one leader") {
            var all: [PeerStatus] = []
            for peer in peers.values { all.append(await peer.status) }
            return all.allSatisfy { $0.leader != nil && $0.term == all[0].term }
        }
    }

    /// The peer that can answer a linearizable read.
    func leader() async throws -> (id: NodeID, peer: Peer<Tally>) {
        try await eventually("a leader") {
            for (id, peer) in peers where (try? await peer.read { $0.sum }) != nil {
                return (id, peer)
            }
            return nil
        }
    }

    /// Proposes a command repeatedly until a leader confirms it.
    ///
    /// The command may take effect more than once.
    func proposeUntilConfirmed(_ command: [UInt8]) async throws {
        _ = try await eventually("a confirmation") { try? await leader().peer.propose(command) }
    }

    /// Stops a follower and fills the log, so that this follower needs a snapshot.
    func fillLog(without follower: NodeID) async throws {
        try await stop(follower)
        // The leader keeps all entries that a follower lacks for as long as the follower counts as
        // live.
        try await Task.sleep(for: Self.slowTiming.electionTimeout.lowerBound)
        try await fillLog()
    }

    /// Proposes commands until the log exceeds the snapshot threshold.
    func fillLog() async throws {
        for _ in 0..<8 { try await proposeUntilConfirmed([UInt8](repeating: 0, count: 150_000)) }
    }
}

/// The error that `eventually` throws when it gives up.
struct WaitTimedOut: Error { let expected: String }

/// Calls `poll` repeatedly until it returns a value.
func eventually<Value>(_ expected: String, _ poll: () async throws -> Value?) async throws -> Value
{
    // The limit counts attempts instead of time, because other tests may occupy all threads for
    // minutes.
    for _ in 0..<20_000 {
        if let value = try await poll() { return value }
        try await Task.sleep(for: .milliseconds(5))
    }
    throw WaitTimedOut(expected: expected)
}

func waitUntil(_ expected: String, _ isTrue: () async throws -> Bool) async throws {
    _ = try await eventually(expected) { try await isTrue() ? true : nil }
}

extension Trio {
    func hasLogged(_ text: String) -> Bool { lines.withLock { $0.contains { $0.contains(text) } } }

    /// The members, as a running peer reports them.
    func members(of id: NodeID) throws -> [NodeID]? {
        let client = try ClusterClient(cluster.configuration)
        return try client.fetchClusterView(until: .now + .seconds(1)).report(of: id)?.members
    }

    /// The finished outages that a running peer would report to `raftctl history`.
    func outages(of id: NodeID) async throws -> [OutageRecord] {
        let client = try ClusterClient(cluster.configuration)
        let index = try #require(cluster.ids.firstIndex(of: id))
        return try await eventually("the outages") {
            let replies = try client.fetchReplies(
                to: .outages(after: 0), ofPeersAt: [index], until: .now + .seconds(1)
            ).flatMap(\.replies)
            guard case .outages(let page)? = replies.first?.reply else { return nil }
            return page.records
        }
    }

    /// What `raftctl check` would say.
    func verdict() throws -> Verdict {
        try ClusterClient(cluster.configuration).fetchClusterView(until: .now + .seconds(1)).verdict
    }

    /// Waits for a finding with this code, and returns it.
    func finding(_ code: Finding.Code) async throws -> Finding {
        try await eventually(code.rawValue) { try verdict().findings.first { $0.code == code } }
    }

    /// Waits for the finding that a peer is warming up, while a shut gate blocks its state machine.
    ///
    /// If other tests occupy all threads for 10 s, the peer is reported as blocked instead. This
    /// method then lets one command through to clear that finding.
    func warming(_ id: NodeID) async throws -> Finding {
        try await eventually("a warming peer") {
            let verdict = try verdict()
            if verdict.worstFinding(among: [.stateMachineBlocked], about: id) != nil {
                stateMachines[id]?.applying?.admitOne()
                try await Task.sleep(for: .milliseconds(300))
            }
            return verdict.worstFinding(among: [.stateMachineWarming], about: id)
        }
    }

    /// Returns whether a running peer has a membership record.
    func hasRecord(_ id: NodeID) throws -> Bool {
        try ClusterClient(cluster.configuration).fetchMembersReports(until: .now + .seconds(1))
            .contains { $0.id == id && $0.record != nil }
    }

    /// Whether a running peer has replaced a part of its log by a snapshot.
    func hasSnapshot(_ id: NodeID) throws -> Bool {
        let client = try ClusterClient(cluster.configuration)
        let start = "raft_snapshot_bytes{cluster=\"test\",peer=\"\(id)\"} "
        return try client.fetchReplies(to: .metrics(after: 0), until: .now + .seconds(1))
            .flatMap(\.replies).contains { received in
                guard case .metrics(let page) = received.reply else { return false }
                return page.text.split(separator: "\n").contains {
                    $0.hasPrefix(start) && $0 != start + "0"
                }
            }
    }
}

extension Peer {
    /// Runs the peer during a test, and stops it afterwards.
    func whileRunning(_ test: () async throws -> Void) async throws {
        let run = Task { try await self.run() }
        do { try await test() } catch { Issue.record(error) }
        run.cancel()
        try await run.value
    }

    /// Proposes this many copies of a command at the same time, and returns the responses.
    @discardableResult
    func propose(_ count: Int, of command: [UInt8]) async throws -> Set<[UInt8]> {
        try await withThrowingTaskGroup(of: [UInt8].self) { group in
            for _ in 0..<count { group.addTask { try await self.propose(command) } }
            return try await group.reduce(into: []) { $0.insert($1) }
        }
    }
}

/// Returns a command of the given size that adds 1 to a `Tally`.
func one(bytes: Int) -> [UInt8] { [UInt8](repeating: 1, count: bytes) }

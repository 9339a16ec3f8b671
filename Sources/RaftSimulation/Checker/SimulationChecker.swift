internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftStore
internal import SafetyChecker

/// Remembers the whole history, across crashes, and checks Raft's promises (§5.2, Figure 3).
package struct SimulationChecker: Sendable {
    /// The violations, in order.
    package internal(set) var violations: [Violation] = []

    var elections = ElectionChecker()
    var preVotes: PreVoteChecker
    var entries = EntryChecker()
    var clients = ClientChecker()
    var store = StoreChecker()
    var heartbeats: HeartbeatChecker
    var leases: LeaseChecker
    var commands: CommandChecker
    var beliefs: BeliefChecker
    var health: HealthChecker
    var priorities: PriorityChecker
    var hooks: HookChecker

    /// Each peer's node after the last step of its server.
    var nodes: [Int: RaftNode] = [:]

    let settings: Settings

    init(_ settings: Settings) {
        self.settings = settings
        let peers = settings.peers
        preVotes = PreVoteChecker(peers: peers)
        heartbeats = HeartbeatChecker(peers: peers)
        leases = LeaseChecker(peers: peers)
        commands = CommandChecker(
            peers: peers, hasCleanup: settings.command?.plan.hasCleanup == true)
        beliefs = BeliefChecker(settings)
        health = HealthChecker(peers: peers, settings.command?.plan.check)
        priorities = PriorityChecker((0..<peers).map { settings.priority(of: $0) })
        hooks = HookChecker(peers: peers, isOn: settings.mix[.hook] > 0)
    }

    /// How many entries are known to be committed.
    var committedEntries: Int { entries.committed.count }

    /// Records violations of one peer, or of the whole cluster.
    mutating func report(_ broken: [String], by peer: Int? = nil, at now: TrueTime) {
        violations += broken.map { Violation(time: now, peer: peer, text: $0) }
    }

    /// Compares a peer's answers with the clients' history.
    mutating func noteClients(
        _ actions: ServerActions, of index: Int, _ machine: (any StateMachine)?, at now: TrueTime
    ) {
        switch machine {
        case let ledger as Ledger: report(clients.note(actions, by: ledger), by: index, at: now)
        case let store as Store:
            report(self.store.note(actions.applied, by: store), by: index, at: now)
        case _: report(["it has lost its state machine"], by: index, at: now)
        }
    }
}

/// A promise that was broken.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// When that was noticed.
    package let time: TrueTime

    /// The peer that broke it; `nil` for the whole cluster.
    package let peer: Int?

    /// The promise, and what happened instead.
    package let text: String

    /// One line: when, who and what.
    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(peer.map { "peer \(NodeID(at: $0)): " } ?? "")\(text)"
    }
}

/// Checks that no peer sends another one more than ten heartbeats a second.
struct HeartbeatChecker: Sendable {
    private static let limit = 10
    private static let span: Int64 = 1_000_000

    private let peers: Int
    private var times: [TrueTime]
    private var next: [Int]

    init(peers: Int) {
        self.peers = peers
        let longAgo = TrueTime(microseconds: -Self.span)
        times = Array(repeating: longAgo, count: peers * peers * Self.limit)
        next = Array(repeating: 0, count: peers * peers)
    }

    mutating func note(from sender: Int, to receiver: Int, at now: TrueTime) -> [String] {
        let link = sender * peers + receiver
        let index = link * Self.limit + next[link]
        let tenth = times[index]
        times[index] = now
        next[link] = (next[link] + 1) % Self.limit
        guard now - tenth < Self.span else { return [] }
        return ["it sends peer \(NodeID(at: receiver)) more than ten heartbeats within a second"]
    }
}

internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftStore
internal import SafetyChecker

/// What is remembered of the whole history, across crashes, to hold what happens against it: what Raft
/// promises at any time, to anybody, whatever goes wrong (§5.2, Figure 3).
package struct SimulationChecker: Sendable {
    /// What was found to be broken, in order.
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

    /// Notes what is wrong with what a peer does, or with the whole cluster.
    mutating func report(_ broken: [String], by peer: Int? = nil, at now: TrueTime) {
        violations += broken.map { Violation(time: now, peer: peer, text: $0) }
    }

    /// Holds what clients see of a peer against what they know.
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

    /// Who broke it, if it was one peer.
    package let peer: Int?

    /// The promise, and what happened instead.
    package let text: String

    /// One line: when, who and what.
    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(peer.map { "peer \(NodeID(at: $0)): " } ?? "")\(text)"
    }
}

/// When each peer sent AppendEntries to each other one lately: never more than ten in a second.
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

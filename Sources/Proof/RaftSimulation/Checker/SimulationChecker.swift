internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftStore
internal import RaftSafetyChecker

/// Remembers the whole history, across crashes, and checks Raft's promises (§5.2, Figure 3).
///
/// Each check returns its violations, as the checks of its parts do.
struct SimulationChecker: Sendable {
    var elections = ElectionChecker()
    var preVotes: PreVoteChecker
    var entries = EntryChecker()
    var clients = ClientChecker()
    var store = StoreChecker()
    var heartbeats = HeartbeatChecker()
    var leases: LeaseChecker
    var commands: CommandChecker
    var beliefs: BeliefChecker
    var priorities: PriorityChecker
    var health: [HealthChecker]
    var hooks: [HookChecker]

    /// Each peer's node after the last step of its server.
    var nodes: [Int: RaftNode] = [:]

    let settings: Settings

    init(_ settings: Settings) {
        self.settings = settings
        let peers = settings.peers
        preVotes = PreVoteChecker(peers: peers)
        preVotes.hasNewcomers = settings.newcomers > 0
        leases = LeaseChecker(peers: peers)
        commands = CommandChecker(hasCleanup: settings.command?.plan.hasCleanup == true)
        beliefs = BeliefChecker(hasKeys: settings.hasKeys)
        health = Array(repeating: HealthChecker(settings.command?.plan.check), count: peers)
        priorities = PriorityChecker((0..<peers).map { settings.priority(of: $0) })
        hooks = Array(repeating: HookChecker(isOn: settings.mix[.hook] > 0), count: peers)
    }

    /// Compares a peer's answers with the clients' history.
    mutating func noteClients(_ actions: ServiceActions, _ machine: SimulatedMachine?) -> [String] {
        switch machine {
        case .ledger(let ledger): clients.note(actions, by: ledger)
        case .store(let store): self.store.note(actions.peer.applied, by: store)
        case nil: ["it has lost its state machine"]
        }
    }
}

/// A promise that was broken.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// When that was noticed.
    let time: TrueTime

    /// The peer that broke it; `nil` for the whole cluster.
    let peer: Int?

    /// The promise, and what happened instead.
    let text: String

    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(peer.map { "peer \(NodeID(at: $0)): " } ?? "")\(text)"
    }
}

/// Checks that no peer sends another one more than ten heartbeats a second.
struct HeartbeatChecker: Sendable {
    /// By sender and receiver, the times of the last ten heartbeats.
    private var times: [SIMD2<Int>: [TrueTime]] = [:]

    mutating func note(from sender: Int, to receiver: Int, at now: TrueTime) -> [String] {
        let link = SIMD2(sender, receiver)
        times[link, default: []].append(now)
        guard times[link]?.count == 11, let tenth = times[link]?.removeFirst(),
            now - tenth < 1_000_000
        else { return [] }
        return ["it sends peer \(NodeID(at: receiver)) more than ten heartbeats within a second"]
    }
}

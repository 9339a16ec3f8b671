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
    /// The histories in the order of their beginnings, and which of them each record belongs to.
    var lineages = [Lineage(service: 0)]
    var histories: [UInt64: Int] = [:]
    var machines: [Acquaintance] = []

    /// The service that has elected a leader last.
    var latestService = 0

    /// Whether an operator is asking for a recovery in this instant.
    var isAskedToRecover = false

    var preVotes: PreVoteChecker
    var heartbeats = HeartbeatChecker()
    var leases: LeaseChecker
    var commands: CommandChecker
    var beliefs: BeliefChecker
    var priorities: PriorityChecker
    var drains = DrainChecker()
    var health: [HealthChecker] = []
    var hooks: [HookChecker] = []

    /// Each peer's node after the last step of its server.
    var nodes: [Int: RaftNode] = [:]

    let settings: Settings

    init(_ settings: Settings) {
        self.settings = settings
        preVotes = PreVoteChecker(peers: settings.peers)
        preVotes.hasNewcomers = settings.newcomers > 0 || settings.changesMachines
        leases = LeaseChecker(peers: 0)
        commands = CommandChecker(hasCleanup: settings.command?.plan.hasCleanup == true)
        beliefs = BeliefChecker(hasKeys: settings.hasKeys)
        priorities = PriorityChecker((0..<settings.peers).map { settings.priority(of: $0) })
    }

    /// Makes room for one more machine.
    mutating func add(_ peer: SimulatedPeer) {
        beliefs.note(peer.id, peer.file.keys, of: machines.count)
        machines.append(Acquaintance())
        leases.add()
        // The check of a machine ends no command; `provePlacement` times its hand-over.
        health.append(HealthChecker(settings.checksMachines ? nil : settings.command?.plan.check))
        hooks.append(HookChecker(isOn: settings.mix[.hook] > 0))
        if priorities.isDrained.count < machines.count { priorities.isDrained.append(false) }
    }

    /// Notes that a machine has an empty or an earlier disk.
    mutating func noteOtherDisk(of index: Int, _ id: NodeID, upTo term: Term) {
        for lineage in lineages.indices {
            if lineages[lineage].isRecorded {
                lineages[lineage].elections.noteNewVoter(NodeID(at: index))
            } else {
                lineages[lineage].elections.noteWipe(of: NodeID(at: index))
            }
        }
        machines[index].founded = nil
        noteLostLog(of: id, upTo: term)
    }

    mutating func noteLostLog(of id: NodeID, upTo term: Term) {
        for lineage in lineages.indices { lineages[lineage].entries.noteWipe(of: id, upTo: term) }
    }

    /// Compares a peer's answers with the clients' history.
    mutating func noteClients(
        _ actions: ServiceActions, _ machine: SimulatedMachine?, of index: Int
    )
        -> [String]
    {
        let service = service(of: index)
        switch machine {
        case .ledger(let ledger): return lineages[service].clients.note(actions, by: ledger)
        case .store(let store):
            // A peer that has come from another history keeps its store until it gets a snapshot.
            guard lineages.count == 1 || !actions.peer.applied.isEmpty else { return [] }
            return lineages[service].store.note(actions.peer.applied, by: store)
        case nil: return ["it has lost its state machine"]
        }
    }
}

/// A promise that was broken.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// When that was noticed.
    let time: TrueTime

    /// The peer that broke it; `nil` for the whole cluster.
    let subject: String?

    /// The promise, and what happened instead.
    let text: String

    package var description: String {
        "\(time)".leftPadded(to: 12) + "  \(subject.map { "\($0): " } ?? "")\(text)"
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

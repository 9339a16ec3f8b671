internal import Raft
internal import RaftCommandLine
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftSafetyChecker

/// Watches everything that happens in a simulation run, and checks Raft's guarantees (§5.2, Figure
/// 3) and those of `raftd`.
///
/// `SimulatedCluster` calls the checker after every step of a peer, for every message that a peer
/// sends, and whenever a process starts or ends. Unlike a peer, the checker remembers everything
/// across crashes and knows the true time. It can therefore notice, for example, that a peer votes
/// twice in one term with a restart in between.
///
/// Most of the work is done by smaller checkers with one topic each, such as `LeaseChecker` and
/// `CommandChecker`. The checkers for elections, log entries and clients exist once per
/// `TrackedCluster`, because a bootstrap or a recovery begins a new cluster to which the earlier
/// guarantees may not apply.
///
/// Methods whose names begin with `check` return one message for each violation that they find, and
/// most of them also update the checker's state. In a message, "it" is the peer that the caller
/// reports the violation for. Peers are identified by their index in `SimulatedCluster.peers`.
struct SimulationChecker: Sendable {
    /// Every cluster that has been bootstrapped or recovered in this run, in order of creation.
    var clusters = [TrackedCluster(clusterChain: 0)]

    /// The index in `clusters` for each cluster id.
    var clusterIndicesByID: [UInt64: Int] = [:]

    /// What the checker knows about the daemon on each machine, by machine index.
    var machines: [TrackedDaemon] = []

    /// The index of the cluster chain that most recently elected a leader.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
    /// `TrackedCluster`).
    var latestClusterChain = 0

    /// Whether a peer is handling an operator's request for a recovery right now.
    var isAskedToRecover = false

    var preVotes: PreVoteChecker
    var heartbeats = HeartbeatChecker()
    var leases: LeaseChecker
    var commands: CommandChecker
    var acceptedMessages: AcceptedMessageChecker
    var replies = ReplyChecker()
    var priorities: PriorityChecker
    var drains = DrainChecker()
    var pauses = PauseChecker()
    var health: [HealthChecker] = []
    var hooks: [HookChecker] = []

    /// Each peer's Raft node as it was after the last step of its server.
    var nodes: [Int: RaftNode] = [:]

    let settings: Settings

    init(_ settings: Settings) {
        self.settings = settings
        preVotes = PreVoteChecker(peers: settings.peers)
        preVotes.hasChangingMembers = settings.newcomers > 0 || settings.changesMachines
        leases = LeaseChecker(peers: 0)
        commands = CommandChecker(hasCleanup: settings.command?.plan.hasCleanup == true)
        acceptedMessages = AcceptedMessageChecker(hasKeys: settings.hasKeys)
        priorities = PriorityChecker((0..<settings.peers).map { settings.priority(of: $0) })
    }

    /// Starts tracking one more machine.
    mutating func startTracking(_ peer: SimulatedPeer) {
        acceptedMessages.registerMachine(peer.id, peer.file.keys, of: machines.count)
        machines.append(TrackedDaemon())
        leases.addPeer()
        // A health check that runs on every machine does not stop the command. The
        // `SimulatedOperator` checks the time of the resulting hand-over instead.
        health.append(HealthChecker(settings.checksMachines ? nil : settings.command?.plan.check))
        hooks.append(makeHookChecker(for: hooks.count))
        if priorities.isDrained.count < machines.count { priorities.isDrained.append(false) }
    }

    func makeHookChecker(for index: Int) -> HookChecker {
        HookChecker(
            isEnabled: settings.mix[.hook] > 0,
            hasFloatingAddress: settings.command(of: index)?.plan.holdsAddress == true)
    }

    /// Records that a machine's disk has been replaced by an empty disk or by one that it had
    /// earlier.
    mutating func recordDiskReplacement(of index: Int, _ id: NodeID, upTo term: Term) {
        for cluster in clusters.indices {
            if clusters[cluster].hasMembershipRecord {
                clusters[cluster].elections.recordNewVoter(NodeID(at: index))
            } else {
                clusters[cluster].elections.recordLostDisk(of: NodeID(at: index))
            }
        }
        machines[index].bootstrappedCluster = nil
        recordLostLog(of: id, upTo: term)
    }

    /// Records that a peer has lost its log.
    ///
    /// A leader in `term` or an earlier term may still believe that the peer has the lost entries.
    /// The checker therefore excuses that leader's match index for the peer.
    mutating func recordLostLog(of id: NodeID, upTo term: Term) {
        for cluster in clusters.indices {
            clusters[cluster].entries.recordLostDisk(of: id, upTo: term)
        }
    }

    /// Checks a peer's applied commands and its responses against what clients and other peers have
    /// seen before.
    mutating func checkClientGuarantees(
        _ actions: ServiceActions, _ stateMachine: SimulatedStateMachine?, of index: Int
    )
        -> [String]
    {
        let clusterChain = clusterChainIndex(ofMachine: index)
        switch stateMachine {
        case .ledger(let ledger):
            return clusters[clusterChain].clients.checkCommandsAndResponses(actions, by: ledger)
        case .store(let store):
            // A peer that has moved here from another cluster keeps its old store until it receives
            // a snapshot.
            guard clusters.count == 1 || !actions.peer.applied.isEmpty else { return [] }
            return clusters[clusterChain].store.checkAppliedCommands(
                actions.peer.applied, by: store)
        case nil: return ["it has lost its state machine"]
        }
    }
}

/// A guarantee that was broken in a simulation run.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
    /// The time at which the violation was detected.
    let time: TrueTime

    /// The name of the peer that broke the guarantee, or `nil` if the violation concerns the whole
    /// cluster.
    let subject: String?

    /// A description of what went wrong.
    let text: String

    package var description: String {
        "\(time)".padded(to: 12) + "  \(subject.map { "\($0): " } ?? "")\(text)"
    }
}

/// Checks that no peer sends more than ten heartbeats per second to any other peer.
struct HeartbeatChecker: Sendable {
    /// The times of the last ten heartbeats for each pair of sender and receiver.
    private var times: [SIMD2<Int>: [TrueTime]] = [:]

    mutating func checkHeartbeat(from sender: Int, to receiver: Int, at now: TrueTime) -> [String] {
        let link = SIMD2(sender, receiver)
        times[link, default: []].append(now)
        guard times[link]?.count == 11, let tenth = times[link]?.removeFirst(),
            now - tenth < 1_000_000
        else { return [] }
        return ["it sends peer \(NodeID(at: receiver)) more than ten heartbeats within a second"]
    }
}

internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer

/// A cluster in one thread, under one seed, on simulated time.
///
/// The peers are the servers that the daemon runs: bytes go in, and bytes come out. The network,
/// disks, clocks and processes are simulated. An `Operator` or a `ScriptedCluster` drives the
/// cluster. After every step, the `SimulationChecker` checks the whole history for violations.
package struct SimulatedCluster: Sendable {
    let settings: Settings

    private(set) var now = TrueTime.zero

    private var queue = EventQueue<Action>()

    /// The machines, in the order in which they came; the first ones have the ids from 1 on.
    var peers: [SimulatedPeer] = []

    var network: SimulatedNetwork

    var keyFiles: SimulatedKeyFiles

    /// The `cluster.json` that the operator is putting on all machines, and that clients use.
    var file: SimulatedFile

    /// The disks that are in no machine, but may come back.
    var shelf: [SimulatedDisk] = []

    /// The datagrams and the moments that wait for a driver, if ``Settings/changesMachines``.
    ///
    /// So a fault can strike between a step and the departure of its datagrams.
    var departures: [Flight] = [], openings: [Opening] = []

    /// The programs that use the store.
    var clients: [SimulatedClient] = []

    /// The machine to which clients send for the floating address: the last one that claimed it.
    var neighbourCache: Int?

    /// The last reply to a client other than a store client.
    var lastReply: [UInt8] = []

    var chance: Chances

    /// The last number of a guard, a connection or a datagram.
    var serial = 0

    /// The last number of a command, check, clean-up or hook, and those of a proposal and a query.
    var children = 0, proposals: UInt64 = 0, questions: UInt64 = 0

    /// Whether disks, processes and the network still fail by themselves.
    var isFaulty = true

    /// Whether the clients go on while nothing fails, and whether they pause for now.
    var keepsClients = false, areClientsIdle = false

    var checker: SimulationChecker

    /// The violations found; the first one ends the run.
    package private(set) var violations: [Violation] = []

    /// The events so far, or the most recent ones.
    package internal(set) var trace: Trace

    package internal(set) var statistics = RunStatistics()

    /// An action that can be scheduled.
    typealias Action = @Sendable (inout SimulatedCluster) -> Void

    /// One random generator for each part of the world, so that the parts do not affect each other.
    struct Chances: Sendable {
        /// For servers when they start, and in each step.
        var starts, steps: SeededGenerator

        var faults, disks, processes, clients: SeededGenerator
    }

    /// A cluster whose peers all start now, with empty disks.
    package init(_ settings: Settings) {
        self.settings = settings
        file = settings.file(of: nil)
        var seeds = SeededGenerator(seed: settings.seed)
        network = SimulatedNetwork(settings, chance: SeededGenerator(seed: seeds.next()))
        let nodeSeed = seeds.next()
        let hasChance = !settings.leavesNothingToChance
        chance = Chances(
            starts: hasChance ? SeededGenerator(seed: nodeSeed) : .none,
            steps: hasChance ? SeededGenerator(seed: ~nodeSeed) : .noneInSteps,
            faults: SeededGenerator(seed: seeds.next()), disks: SeededGenerator(seed: seeds.next()),
            processes: SeededGenerator(seed: seeds.next()),
            clients: SeededGenerator(seed: settings.seed ^ 0x434C_4945_4E54_0000))
        keyFiles = SimulatedKeyFiles(peers: settings.peers)
        checker = SimulationChecker(settings)
        trace = Trace(settings)
        for _ in 0..<settings.peers { addFirstMachine() }
        for index in peers.indices where peers[index].isUp { begin(index) }
        startClients()
    }

    /// An arbitrary clock reading for a boot.
    mutating func randomReading() -> Int64 { chance.faults.longTailed(from: 1_000, doublings: 40) }

    /// A random clock drift, which is at the permitted limit half of the time.
    mutating func randomDrift() -> Int64 {
        let drift = SimulatedClock.greatestDrift
        guard chance.faults.oneIn(2) else { return chance.faults.number(in: -drift...drift) }
        return chance.faults.oneIn(2) ? drift : -drift
    }

    /// The reading of a peer's own clock.
    func clock(_ index: Int) -> Instant { peers[index].clock.instant(at: now) }

    /// Accesses a peer in place, because calling its server directly would copy the whole peer.
    mutating func look<Value>(at index: Int, _ body: (inout SimulatedPeer) -> Value) -> Value {
        body(&peers[index])
    }

    /// Whether this kind of fault still happens.
    func suffers(_ kind: FaultKind) -> Bool { isFaulty && settings.mix[kind] > 0 }

    /// Records what the world does to a peer, or to the network.
    mutating func record(_ event: WorldEvent, at peer: Int? = nil) {
        trace.add(event, by: peer, at: now)
    }

    /// Records violations by a peer, or by the whole cluster.
    mutating func report(_ broken: [String], by peer: Int? = nil) {
        for text in broken {
            violations.append(Violation(time: now, subject: peer.map(trace.subject), text: text))
        }
    }

    mutating func report(_ broken: String, by peer: Int? = nil) { report([broken], by: peer) }
}

// MARK: Time

extension SimulatedCluster {
    mutating func plan(at time: TrueTime, _ action: @escaping Action) {
        queue.plan(action, at: time)
    }

    mutating func plan(after span: Int64, _ action: @escaping Action) {
        plan(at: now + span, action)
    }

    /// Schedules an action that is dropped if the peer's process dies first.
    mutating func plan(inIncarnationOf index: Int, after span: Int64, _ action: @escaping Action) {
        let incarnation = peers[index].incarnation
        plan(after: span) { if $0.peers[index].incarnation == incarnation { action(&$0) } }
    }

    /// Runs the next scheduled action, and returns whether one was due by this time.
    @discardableResult
    mutating func advance(by end: TrueTime = .never) -> Bool {
        guard let (time, action) = queue.next(by: end) else { return false }
        now = max(now, time)
        action(&self)
        return true
    }

    /// Runs the next scheduled action if it is due by this time, or else lets that time come.
    mutating func advance(orReach end: TrueTime) {
        if !advance(by: end) { now = max(now, end) }
    }

    /// Runs for this span of true time, or until a violation.
    package mutating func run(for span: Duration) {
        let end = now + span.microseconds
        while violations.isEmpty, advance(by: end) {}
        if violations.isEmpty { now = max(now, end) }
    }

    /// Runs until a condition holds, and returns `false` after a violation or `limit` microseconds.
    @discardableResult
    mutating func run(within limit: Int64, until isDone: (SimulatedCluster) -> Bool) -> Bool {
        let end = now + limit
        while violations.isEmpty, now < end {
            if isDone(self) { return true }
            advance()
        }
        return false
    }
}

/// A peer, by its index, and the term that it leads.
struct Leadership: Hashable, Sendable {
    let peer: Int
    let term: Term
}

extension SimulatedCluster {
    /// The first running peer that believes that it leads.
    var leader: Int? { peers.firstIndex(where: \.isLeading) }

    /// The leader that all peers agree on, if they do.
    var agreedLeader: Leadership? { agreedLeader(among: Array(peers.indices)) }

    /// The leader that these peers agree on; `nil` if they disagree or it is not one of them.
    func agreedLeader(among indices: [Int]) -> Leadership? {
        guard let first = indices.first, let leader = peers[first].node.leader,
            indices.contains(leader.index), peers[leader.index].isLeading
        else { return nil }
        let term = peers[first].node.durable.term
        let isShared = indices.allSatisfy { index in
            peers[index].isRunning && peers[index].node.leader == leader
                && peers[index].node.durable.term == term
        }
        return isShared ? Leadership(peer: leader.index, term: term) : nil
    }

    var highestTerm: Term { peers.map(\.node.durable.term).max() ?? .zero }
}

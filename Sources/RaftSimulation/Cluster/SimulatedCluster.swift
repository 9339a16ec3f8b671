package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftStore

/// A cluster in one thread, under one seed, on simulated time.
///
/// The peers are the servers that the daemon runs: bytes go in, and bytes come out. The network,
/// disks, clocks and processes are simulated. An ``Operator`` or a ``ScriptedCluster`` drives the
/// cluster. After every step, the ``SimulationChecker`` checks the whole history for violations.
package struct SimulatedCluster: Sendable {
    package let settings: Settings

    package internal(set) var now = TrueTime.zero

    /// The scheduled actions.
    var queue = EventQueue<Action>()

    /// The machines, in the order of their peers' ids.
    package internal(set) var peers: [SimulatedPeer] = []

    var network: SimulatedNetwork

    /// The key files of all machines.
    var keyFiles: SimulatedKeyFiles

    /// The programs that use the store.
    var clients: [SimulatedClient] = []

    /// The last reply to a client other than a store client.
    var lastReply: [UInt8] = []

    /// The random generators, and the counters for serial numbers.
    var chance: Chances, numbers = Numbers()

    /// Whether disks, processes and the network still fail by themselves.
    var isFaulty = true

    /// The operator's scheduled task, once it is due.
    var errand: Errand?

    package internal(set) var checker: SimulationChecker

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

    /// Counters for serial numbers.
    struct Numbers: Hashable {
        var guards = 0, commands = 0, connections = 0
        var datagrams: UInt64 = 0, proposals: UInt64 = 0

        /// The last proposal's number, as the prefix by which the checker identifies its command.
        var proposalPrefix: [UInt8] {
            (0..<4).map { UInt8(truncatingIfNeeded: proposals >> ($0 * 8)) }
        }
    }

    /// A cluster whose peers all start now, with empty disks.
    package init(_ settings: Settings) {
        self.settings = settings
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
        for index in 0..<settings.peers { addPeer(at: index) }
        for index in peers.indices where peers[index].isUp { begin(index) }
        startClients()
    }

    package init(_ peers: Int, seed: UInt64) {
        self.init(Settings(peers: peers, seed: seed))
    }

    private mutating func addPeer(at index: Int) {
        let clock = newClock()
        let server = newServer(at: index, clock, SimulatedDisk(), nil)
        peers.append(SimulatedPeer(server: server, clock: clock))
        guard settings.startsLate else { return }
        peers[index].process = .down(isHostUp: true)
        peers[index].hasStarted = false
        guard chance.faults.below(4) == 0 else { return planRestart(of: index) }
        planRestart(of: index, after: chance.faults.longTailed(from: 1_000_000, doublings: 5))
    }

    /// Creates a server from this disk, optionally with a stale configuration.
    mutating func newServer(
        at index: Int, _ clock: SimulatedClock, _ disk: SimulatedDisk, _ stale: StaleConfiguration?
    ) -> RaftServer {
        var server = ServerSettings(
            cluster: Wire.cluster, id: NodeID(at: index), peers: configuredPeers(of: stale),
            timing: configuredTiming(of: index, stale),
            isPreempting: settings.mix[.priority] > 0 && settings.isPreempting,
            isDrained: disk.isDrained,
            keys: settings.hasKeys ? KeySettings(keyFiles.ring(of: index)) : nil,
            command: settings.command, hasHook: settings.mix[.hook] > 0)
        server.memory = disk.memory
        server.keepsSteps = true
        server.leastLogBytes = settings.leastLogBytes
        return RaftServer(
            server, restoring: disk.state, log: disk.log, snapshot: disk.snapshot,
            machine: newMachine, at: clock.instant(at: now), using: &chance.starts)
    }

    private var newMachine: (any StateMachine)? {
        guard settings.storeClients == 0 else { return Store() }
        return settings.hasStateMachine ? Ledger() : nil
    }

    private mutating func newClock() -> SimulatedClock {
        guard settings.hasSkewedClocks else { return SimulatedClock(reading: 0) }
        return SimulatedClock(reading: randomReading(), partsPerMillion: randomDrift())
    }

    /// An arbitrary clock reading for a boot.
    mutating func randomReading() -> Int64 { chance.faults.longTailed(from: 1_000, doublings: 40) }

    /// A random clock drift, which is at the permitted limit half of the time.
    mutating func randomDrift() -> Int64 {
        let drift = SimulatedClock.greatestDrift
        guard chance.faults.below(2) == 0 else { return chance.faults.number(in: -drift...drift) }
        return chance.faults.below(2) == 0 ? drift : -drift
    }

    /// The reading of a peer's own clock.
    func clock(_ index: Int) -> Instant { peers[index].clock.instant(at: now) }

    /// Accesses a peer in place, because calling its server directly would copy the whole peer.
    mutating func look<Value>(at index: Int, _ body: (inout SimulatedPeer) -> Value) -> Value {
        body(&peers[index])
    }

    /// Records violations by a peer, or by the whole cluster.
    mutating func report(_ broken: [String], by peer: Int? = nil) {
        checker.report(broken, by: peer, at: now)
    }

    /// The violations found; the first one ends the run.
    package var violations: [Violation] { checker.violations }

    /// Runs for this span of true time, or until a violation.
    package mutating func run(for span: Duration) { run(until: now + span.microseconds) }

    mutating func run(until end: TrueTime) {
        while violations.isEmpty, let next = queue.nextTime, next <= end { advance() }
        if violations.isEmpty { now = max(now, end) }
    }

    /// Counts what is known only at the end.
    mutating func finishStatistics() {
        statistics.runs = 1
        statistics[.simulatedMilliseconds] = Int(now.microseconds / 1_000)
        statistics[.committed] = checker.committedEntries
        statistics[.applied] = checker.clients.appliedCommands
    }

    /// Schedules an action that is dropped if the peer's process dies first.
    mutating func plan(inLifeOf index: Int, at time: TrueTime, _ action: @escaping Action) {
        let life = peers[index].incarnation
        queue.plan({ if $0.peers[index].incarnation == life { action(&$0) } }, at: time)
    }

    /// Runs the next scheduled action.
    mutating func advance() {
        guard let (time, action) = queue.next() else { return }
        now = max(now, time)
        action(&self)
    }
}

/// The leader that peers agree on.
package struct AgreedLeader: Hashable, Sendable {
    package let leader: NodeID

    package let term: Term
}

extension SimulatedCluster {
    /// The leader that all peers agree on, if they do.
    package var agreedLeader: AgreedLeader? { agreedLeader(among: Array(peers.indices)) }

    /// The leader that these peers agree on; `nil` if they disagree or it is not one of them.
    func agreedLeader(among indices: [Int]) -> AgreedLeader? {
        guard let first = indices.first, let leader = peers[first].node.leader,
            indices.contains(leader.index),
            peers[leader.index].isLeading
        else { return nil }
        let term = peers[first].node.durable.term
        let isShared = indices.allSatisfy { index in
            peers[index].isWorking && peers[index].node.leader == leader
                && peers[index].node.durable.term == term
        }
        return isShared ? AgreedLeader(leader: leader, term: term) : nil
    }

    var highestTerm: Term { peers.map(\.node.durable.term).max() ?? .zero }
}

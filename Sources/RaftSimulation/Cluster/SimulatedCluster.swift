package import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftStore

/// A cluster in one thread, under one seed, on simulated time.
///
/// The peers are the servers that the daemon runs: bytes go in, and bytes come out. Everything else
/// is made up: the network, the disks, the clocks and the processes. An ``Operator`` or a
/// ``ScriptedCluster`` does something to it. After every step, the ``SimulationChecker`` holds the whole
/// history against the promises.
package struct SimulatedCluster: Sendable {
    /// What the run is made from.
    package let settings: Settings

    /// The true time.
    package internal(set) var now = TrueTime.zero

    /// What happens next.
    var queue = EventQueue<Action>()

    /// The machines, in the order of their peers' ids.
    package internal(set) var peers: [SimulatedPeer] = []

    /// What is between them.
    var network: SimulatedNetwork

    /// The key files of all machines.
    var keyFiles: SimulatedKeyFiles

    /// The programs that use the store.
    var clients: [SimulatedClient] = []

    /// What a client got last that does not use the store.
    var lastReply: [UInt8] = []

    /// Where chance comes from, and how many there were of what has a number.
    var chance: Chances, numbers = Numbers()

    /// Whether disks, processes and the network still fail by themselves.
    var isFaulty = true

    /// What somebody has planned who drives the cluster, once its time has come.
    var errand: Errand?

    /// What holds all that happens against what was promised.
    package internal(set) var checker: SimulationChecker

    /// What happened so far, or the last part of it.
    package internal(set) var trace: Trace

    /// What was counted so far.
    package internal(set) var statistics = RunStatistics()

    /// What may be planned: something that the cluster does.
    typealias Action = @Sendable (inout SimulatedCluster) -> Void

    /// Sources of chance, one for each part of the world: what one part draws changes no other.
    struct Chances: Sendable {
        /// For servers when they start, and in each step.
        var starts, steps: SeededGenerator

        var faults, disks, processes, clients: SeededGenerator
    }

    /// How many there were of each kind so far.
    struct Numbers: Hashable {
        var guards = 0, commands = 0, connections = 0
        var datagrams: UInt64 = 0, proposals: UInt64 = 0

        /// The last proposal's number, with which its command begins; the checker tells commands by it.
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

    /// A server that begins, with what this disk has and, perhaps, a configuration of its own.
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
        guard settings.hasRoughEdges else { return SimulatedClock(reading: 0) }
        return SimulatedClock(reading: randomReading(), partsPerMillion: randomDrift())
    }

    /// What a clock shows at a boot: anything.
    mutating func randomReading() -> Int64 { chance.faults.longTailed(from: 1_000, doublings: 40) }

    /// The rate of a clock, half of the time as far from true time as it may be.
    mutating func randomDrift() -> Int64 {
        let drift = SimulatedClock.greatestDrift
        guard chance.faults.below(2) == 0 else { return chance.faults.number(in: -drift...drift) }
        return chance.faults.below(2) == 0 ? drift : -drift
    }

    /// What a peer's own clock shows.
    func clock(_ index: Int) -> Instant { peers[index].clock.instant(at: now) }

    /// Looks at a peer in place: for a call of its server, the compiler would copy the whole peer.
    mutating func look<Value>(at index: Int, _ body: (inout SimulatedPeer) -> Value) -> Value {
        body(&peers[index])
    }

    /// Notes what is wrong with what a peer does, or with the whole cluster.
    mutating func report(_ broken: [String], by peer: Int? = nil) {
        checker.report(broken, by: peer, at: now)
    }

    /// The violations that were found; the run is over with the first.
    package var violations: [Violation] { checker.violations }

    /// Lets so much true time pass, or less if a promise is broken.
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

    /// Plans something that is void if the peer's process is another one by then.
    mutating func plan(inLifeOf index: Int, at time: TrueTime, _ action: @escaping Action) {
        let life = peers[index].incarnation
        queue.plan({ if $0.peers[index].incarnation == life { action(&$0) } }, at: time)
    }

    /// Takes what comes next.
    mutating func advance() {
        guard let (time, action) = queue.next() else { return }
        now = max(now, time)
        action(&self)
    }
}

/// The leader that peers agree on.
package struct AgreedLeader: Hashable, Sendable {
    /// Who leads.
    package let leader: NodeID

    package let term: Term
}

extension SimulatedCluster {
    /// The leader that all peers agree on, if they do.
    package var agreedLeader: AgreedLeader? { agreedLeader(among: Array(peers.indices)) }

    /// The leader that these peers agree on, being one of them, if they do.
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

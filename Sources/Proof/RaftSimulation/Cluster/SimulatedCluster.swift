internal import Raft
internal import RaftService
internal import RaftGuard

/// A deterministic simulation of a whole cluster, which runs on one thread and in simulated time.
///
/// Each peer runs the same event loop, server and guard logic as `raftd`, and the peers exchange
/// encoded datagrams. Everything around that code is simulated: the network, the disks, the clocks,
/// the child processes and systemd. All randomness comes from the seed in the ``Settings``, so the
/// same settings always produce the same run.
///
/// The simulation is a queue of scheduled actions, such as the arrival of a datagram or the end of
/// a disk write. `runNextAction(dueBy:)` jumps to the time of the next action and runs it. That
/// usually gives an input to a peer, whose outputs schedule further actions. The extensions in this
/// folder each simulate one part of the world.
///
/// A driver decides what happens to the cluster. `SimulatedOperator` injects random faults and then
/// heals them, `MembershipChangeOperator` changes the members, and `ScriptedCluster` follows the
/// script of a test. After every step of a peer, the `SimulationChecker` compares the peer with
/// everything that has happened so far. The first violation ends the run.
///
/// Methods identify a machine by its index in `peers`, and take durations as `Int64` microseconds.
/// "The daemon" is the simulated `raftd` process on a machine. "The guard" is the separate process
/// that runs the service for the daemon, and stops it before the leader's lease expires.
///
/// The cluster is a value, so a driver can try something out on a copy without affecting the run.
package struct SimulatedCluster: Sendable {
    let settings: Settings

    private(set) var now = TrueTime.zero

    private var queue = EventQueue<Action>()

    /// The machines, in the order in which they were added.
    ///
    /// The initial machines have the peer ids 1, 2, 3 and so on. A machine that is added later can
    /// have any id.
    var peers = SimulatedPeers()

    var network: SimulatedNetwork

    var keyFiles: SimulatedKeyFiles

    /// The `cluster.json` that the operator is rolling out to all machines, and that the clients
    /// use.
    var file: SimulatedClusterFile

    /// The disks that have been removed from their machines but may be put back.
    var removedDisks: [SimulatedDisk] = []

    /// The packets that peers have sent, but that are not on the network yet.
    ///
    /// Packets wait here only if `Settings.changesMachines` is set. The driver of the run
    /// dispatches them, so it can inject a fault between a step and the departure of its datagrams.
    var pendingPackets: [InFlightPacket] = []

    /// The steps of a membership change that have just happened, and after which a fault would do
    /// the most harm.
    ///
    /// The driver of the run reads this list to time its faults. The list is filled only if
    /// `Settings.changesMachines` is set.
    var faultOpportunities: [FaultOpportunity] = []

    /// The simulated programs that read and write the key-value store.
    var clients: [SimulatedClient] = []

    /// The index of the machine that receives the clients' traffic for the floating address, as in
    /// an ARP cache.
    ///
    /// This is the machine that last claimed the address, or `nil` if none has.
    var neighbourCache: Int?

    /// The most recent reply that a peer has sent to a client.
    ///
    /// Replies to the simulated clients of the key-value store are not included.
    var lastReply: [UInt8] = []

    var generators: RandomGenerators

    /// The most recently assigned serial number, from a sequence shared by guard processes,
    /// connections, datagrams and disks.
    var lastSerialNumber = 0

    /// The number of the most recently started child process, which is a command, a health check, a
    /// cleanup or a hook.
    var lastProcessNumber = 0

    /// The number of the most recent proposal or read, from which its ticket is derived.
    var lastProposalNumber: UInt64 = 0

    /// The sequence number of the most recent query that a client has sent to a peer.
    var lastQueryNumber: UInt64 = 0

    /// Whether random faults are still being injected.
    ///
    /// This becomes false when the cluster is healed.
    var isFaulty = true

    /// Whether the clients keep working even while no faults are being injected.
    var runsClientsWithoutFaults = false

    /// Whether the store's clients are temporarily kept from starting new operations.
    var areClientsIdle = false

    var checker: SimulationChecker

    var serviceHistory: ServiceHistory

    /// The violations that have been found, the first of which ends the run.
    package private(set) var violations: [Violation] = []

    /// The events of the run so far, or only the most recent events unless the settings ask for the
    /// whole trace.
    package internal(set) var trace: Trace

    package internal(set) var statistics = RunStatistics()

    /// A change to the cluster that can be scheduled for a later time.
    typealias Action = @Sendable (inout SimulatedCluster) -> Void

    /// A separate random generator for each part of the simulated world.
    ///
    /// An additional draw in one part then does not change the numbers that the other parts get.
    struct RandomGenerators: Sendable {
        /// The generator from which each server draws random numbers while it starts.
        var starts: SeededGenerator

        /// The generator that the servers use in their steps.
        var steps: SeededGenerator

        var faults, disks, processes, clients: SeededGenerator
    }

    /// Creates a cluster whose peers have empty disks, and starts the peers unless the settings
    /// delay their start.
    package init(_ settings: Settings) {
        self.settings = settings
        file = settings.clusterFile(of: nil)
        var seeds = SeededGenerator(seed: settings.seed)
        network = SimulatedNetwork(settings, generator: SeededGenerator(seed: seeds.next()))
        let nodeSeed = seeds.next()
        let isRandomized = !settings.hasFixedTimeouts
        generators = RandomGenerators(
            starts: isRandomized ? SeededGenerator(seed: nodeSeed) : .constantForStarts,
            steps: isRandomized ? SeededGenerator(seed: ~nodeSeed) : .constantForSteps,
            faults: SeededGenerator(seed: seeds.next()), disks: SeededGenerator(seed: seeds.next()),
            processes: SeededGenerator(seed: seeds.next()),
            clients: SeededGenerator(seed: settings.seed ^ 0x434C_4945_4E54_0000))
        keyFiles = SimulatedKeyFiles(peers: settings.peers)
        checker = SimulationChecker(settings)
        serviceHistory = ServiceHistory(hasCheck: settings.command?.plan.check != nil)
        trace = Trace(settings)
        for _ in 0..<settings.peers { addInitialMachine() }
        for index in peers.indices where peers[index].isUp { runStartup(of: index) }
        startClients()
    }

    /// Returns an arbitrary value for a machine's clock to show when the machine boots.
    mutating func randomClockReading() -> Int64 {
        generators.faults.longTailedNumber(from: 1_000, doublings: 40)
    }

    /// Returns a random clock drift in parts per million.
    ///
    /// Half of the time, the result is at the permitted limit, either fast or slow.
    mutating func randomDrift() -> Int64 {
        let drift = SimulatedClock.greatestDrift
        guard generators.faults.oneIn(2) else {
            return generators.faults.number(in: -drift...drift)
        }
        return generators.faults.oneIn(2) ? drift : -drift
    }

    /// Returns the current time on a peer's own clock.
    func localTime(of index: Int) -> Instant { peers[index].clock.instant(at: now) }

    /// Returns whether faults of this kind are enabled in this run and are still being injected.
    func isInjecting(_ kind: FaultKind) -> Bool { isFaulty && settings.mix[kind] > 0 }

    /// Adds an external event to the trace, for the given peer or, if `peer` is `nil`, for the
    /// network.
    mutating func record(_ event: ExternalEvent, at peer: Int? = nil) {
        trace.add(event, by: peer, at: now)
    }

    /// Records violations that the given peer has committed or, if `peer` is `nil`, that concern
    /// the whole cluster.
    mutating func reportViolations(_ messages: [String], by peer: Int? = nil) {
        for text in messages {
            violations.append(Violation(time: now, subject: peer.map(trace.peerName), text: text))
        }
    }

    mutating func reportViolation(_ message: String, by peer: Int? = nil) {
        reportViolations([message], by: peer)
    }
}

// MARK: Time

extension SimulatedCluster {
    mutating func schedule(at time: TrueTime, _ action: @escaping Action) {
        queue.schedule(action, at: time)
    }

    mutating func schedule(after delay: Int64, _ action: @escaping Action) {
        schedule(at: now + delay, action)
    }

    /// Schedules an action that is dropped if the peer's current daemon process dies before the
    /// action is due.
    mutating func scheduleDaemonAction(
        inIncarnationOf index: Int, after delay: Int64, _ action: @escaping Action
    ) {
        let incarnation = peers[index].incarnation
        schedule(after: delay) { if $0.peers[index].incarnation == incarnation { action(&$0) } }
    }

    /// Runs the next scheduled action if it is due by `end`, and returns whether there was such an
    /// action.
    @discardableResult
    mutating func runNextAction(dueBy end: TrueTime = .never) -> Bool {
        guard let (time, action) = queue.popNext(dueBy: end) else { return false }
        now = max(now, time)
        action(&self)
        return true
    }

    /// Runs the next scheduled action if it is due by `end`, and otherwise moves the time forward
    /// to `end`.
    mutating func runNextAction(orAdvanceTo end: TrueTime) {
        if !runNextAction(dueBy: end) { now = max(now, end) }
    }

    /// Runs the cluster for this much simulated time, or until a violation is found.
    package mutating func run(for duration: Duration) {
        let end = now + duration.microseconds
        while violations.isEmpty, runNextAction(dueBy: end) {}
        if violations.isEmpty { now = max(now, end) }
    }

    /// Runs the cluster until a condition holds, and returns `true` if it does.
    ///
    /// The result is `false` if a violation is found or `limit` microseconds pass first.
    @discardableResult
    mutating func run(within limit: Int64, until isDone: (SimulatedCluster) -> Bool) -> Bool {
        let end = now + limit
        while violations.isEmpty, now < end {
            if isDone(self) { return true }
            runNextAction()
        }
        return false
    }

    /// Like `run(within:until:)`, but reports `violation` if the time runs out.
    @discardableResult
    mutating func run(
        within limit: Int64, orReport violation: String, by peer: Int? = nil,
        until isDone: (SimulatedCluster) -> Bool
    ) -> Bool {
        if run(within: limit, until: isDone) { return true }
        if violations.isEmpty { reportViolation(violation, by: peer) }
        return false
    }
}

/// A leader, identified by the index of its machine, and the term in which it leads.
struct LeaderIndexAndTerm: Hashable, Sendable {
    let peer: Int
    let term: Term
}

extension SimulatedCluster {
    /// The index of the first running peer that considers itself the leader, or `nil` if there is
    /// none.
    var leader: Int? { peers.firstIndex(where: \.isLeading) }

    /// The leader and term on which all peers agree, or `nil` if they do not agree.
    var agreedLeader: LeaderIndexAndTerm? { agreedLeader(among: Array(peers.indices)) }

    /// Returns the leader and term on which the given peers agree.
    ///
    /// The result is `nil` if the peers disagree, if any of them is not running, or if the leader
    /// is not one of them.
    func agreedLeader(among indices: [Int]) -> LeaderIndexAndTerm? {
        guard let first = indices.first, let leader = peers[first].node.leader,
            indices.contains(leader.index), peers[leader.index].isLeading
        else { return nil }
        let term = peers[first].node.durable.term
        let isShared = indices.allSatisfy { index in
            peers[index].isRunning && peers[index].node.leader == leader
                && peers[index].node.durable.term == term
        }
        return isShared ? LeaderIndexAndTerm(peer: leader.index, term: term) : nil
    }

    var highestTerm: Term { peers.map(\.node.durable.term).max() ?? .zero }
}

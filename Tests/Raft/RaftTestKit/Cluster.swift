import Raft
import Testing

/// A simulated computer in a `Cluster`, with a process that runs a peer and a disk that outlives
/// the process.
struct Machine {
    let id: NodeID
    var node: RaftNode?
    var disk: DurableState
    var log: Log
    /// Whether the host refuses datagrams for a dead process, rather than dropping them.
    var isHostUp = true
    /// The pending disk writes, in order.
    var writes: [Write] = []

    /// A pending disk write, with the replies and committed entries that are held back until it
    /// ends.
    struct Write {
        let change: DurableChange?
        let promises: Output.Promises
        let end: Instant
    }
}

/// One direction of the link between two peers.
struct Link: Hashable {
    let from: NodeID
    let to: NodeID
}

/// A simulated cluster of real `RaftNode`s, for tests that involve several peers.
///
/// The peers exchange messages in memory, with a shared clock and a fixed delay. All randomness
/// comes from the seed. Within an instant, messages are handled before timers, just as a server
/// drains its socket first. The cluster depends only on the `Raft` module, so it builds in seconds.
struct Cluster {
    let membership: Membership
    let timing: Timing
    var machines: [Machine]
    var cut: Set<Link> = []

    /// Returns whether the network drops a message.
    var drops: @Sendable (Message) -> Bool = { _ in false }
    private(set) var now = Instant(microseconds: 1_000_000)
    private(set) var trace: [(at: Instant, id: NodeID, what: Observation)] = []
    private(set) var winners: [Term: NodeID] = [:]
    private(set) var applied: [LogIndex: LogEntry] = [:]

    /// The number of requests that have been sent so far.
    private(set) var requests = 0

    private var deliveries: [Delivery] = []
    private var generator: SplitMix64
    private var iterationsInInstant = 0

    /// The maximum number of iterations without the clock advancing.
    ///
    /// Any more mean that a peer's deadline is stuck.
    private static let maxIterationsPerInstant = 10_000

    /// The one-way delay of a datagram.
    let delay: Duration

    /// How long a disk write takes, during which the peer keeps running.
    ///
    /// If it is `nil`, writes take no time.
    var flush: ClosedRange<Duration>?

    /// A datagram or a connection-refused error that is on its way to a peer.
    private struct Delivery {
        let arrival: Instant
        let to: NodeID
        let event: Event
    }

    /// Starts all peers at once, by default with saved state.
    init(
        _ count: Int, seed: UInt64 = 1, timing: Timing = Timing(),
        restoring disk: DurableState = .remembering(1), delay: Duration = .microseconds(500)
    ) {
        self.delay = delay
        membership = Membership((0..<UInt64(count)).map { NodeID($0) })
        self.timing = timing
        generator = SplitMix64(seed: seed)
        machines = membership.members.map { Machine(id: $0, disk: disk, log: Log()) }
        for id in membership.members { start(id) }
    }

    subscript(id: NodeID) -> Machine {
        get { machines[Int(id.number)] }
        set { machines[Int(id.number)] = newValue }
    }

    /// Starts a peer's process from the state on its disk.
    mutating func start(_ id: NodeID) {
        self[id].isHostUp = true
        self[id].node = RaftNode(
            id, in: membership, timing: timing, limits: .small, restoring: self[id].disk,
            log: self[id].log, at: now, using: &generator)
    }

    mutating func run(for duration: Duration) {
        run(until: now + duration) { _ in false }
    }

    /// Runs until the condition holds, or returns `false` if `end` comes first.
    @discardableResult
    mutating func run(until end: Instant, _ isDone: (Cluster) -> Bool) -> Bool {
        while !isDone(self) {
            guard let next = nextInstant, next <= end else {
                now = end
                return isDone(self)
            }
            iterationsInInstant = next > now ? 0 : iterationsInInstant + 1
            guard iterationsInInstant < Cluster.maxIterationsPerInstant else {
                Issue.record("time stands still at \(now)")
                return false
            }
            now = max(now, next)
            runIteration()
        }
        return true
    }

    private var nextInstant: Instant? {
        let deadlines = machines.compactMap { $0.node?.deadline }
        let writes = machines.compactMap { $0.writes.first?.end }
        return (deadlines + writes + deliveries.map(\.arrival)).min()
    }

    private mutating func runIteration() {
        if let index = deliveries.indices.first(where: { deliveries[$0].arrival <= now }) {
            let delivery = deliveries.remove(at: index)
            handle(delivery.event, at: delivery.to)
        } else if let id = machines.first(where: { $0.writes.first.map { $0.end <= now } ?? false }
        )?
        .id {
            finish(self[id].writes.removeFirst(), at: id)
        } else {
            for id in membership.members where (self[id].node?.deadline).map({ $0 <= now }) ?? false
            {
                handle(.clockAdvanced, at: id)
            }
        }
    }

    /// Runs one step of a peer: saves, sends, and records what happened.
    mutating func handle(_ event: Event, at id: NodeID) {
        guard var node = self[id].node else { return }
        let output = node.handle(event, at: now, using: &generator)
        self[id].node = node
        for observation in output.observations { record(observation, at: id) }
        requests += output.requests.count
        for request in output.requests { send(request, from: id) }
        var change: DurableChange?
        let promises = output.release { change = $0 }
        save(change, promises, at: id)
    }

    /// Writes a change at once, or queues it until the disk is done.
    private mutating func save(
        _ change: DurableChange?, _ promises: Output.Promises, at id: NodeID
    ) {
        var end = self[id].writes.last?.end ?? now
        if change != nil, let flush { end = end + generator.randomDuration(from: flush) }
        let write = Machine.Write(change: change, promises: promises, end: end)
        if end > now { self[id].writes.append(write) } else { finish(write, at: id) }
    }

    /// Releases a step's promises once its change is on disk.
    private mutating func finish(_ write: Machine.Write, at id: NodeID) {
        if let state = write.change?.state { self[id].disk = state }
        if let change = write.change { self[id].log.apply(change) }
        for reply in write.promises.replies { send(reply, from: id) }
        for entry in write.promises.committed { apply(entry) }
        if let change = write.change { handle(.persisted(change), at: id) }
    }

    /// Records that a peer has applied an entry, and checks State Machine Safety (Figure 3).
    private mutating func apply(_ entry: LogEntry) {
        #expect(
            applied[entry.index] ?? entry == entry, "entry \(entry.index) is applied twice over")
        applied[entry.index] = entry
    }

    private mutating func send(_ envelope: Envelope, from id: NodeID) {
        guard !cut.contains(Link(from: id, to: envelope.to)), !drops(envelope.message) else {
            return
        }
        let isRefused = self[envelope.to].node == nil
        guard !isRefused || self[envelope.to].isHostUp else { return }
        deliveries.append(
            Delivery(
                arrival: now + delay, to: isRefused ? id : envelope.to,
                event: isRefused
                    ? .connectionRefused(by: envelope.to)
                    : .received(envelope.message, from: id, sequence: envelope.sequence)))
    }

    /// Adds an observation to the trace, and checks that "at most one leader can be elected in a
    /// given term" (Figure 3).
    private mutating func record(_ observation: Observation, at id: NodeID) {
        trace.append((now, id, observation))
        guard case .leadershipWon(let term, _, _, _) = observation else { return }
        #expect(winners[term] == nil, "term \(term) has two leaders")
        winners[term] = id
    }
}

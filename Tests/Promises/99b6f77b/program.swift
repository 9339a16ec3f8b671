import Raft

/// A text to which each command is appended.
struct Text: StateMachine {
    var bytes: [UInt8] = []

    init() {}

    init?(snapshot: [UInt8]) { bytes = snapshot }

    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] {
        bytes += command
        return [UInt8(bytes.count)]
    }

    func snapshot() -> [UInt8] { bytes }
}

/// A node with its state machine and its disk.
struct Peer {
    var node: RaftNode
    var applier: Applier
    var saved = DurableState.empty
    var responses: [[UInt8]] = []

    var text: String { String(decoding: applier.machine.snapshot(), as: UTF8.self) }
}

/// Three peers and a network without delay, from which one peer can be cut off.
struct Cluster {
    static let ids = (1...3).map { NodeID($0) }

    var peers: [Peer] = []
    var cutOff: Int?
    var now = Instant.zero
    var invariants = Invariants()
    private var events: [(to: Int, Event)] = []
    private var generator = SplitMix64(seed: 1)

    init() {
        for id in Self.ids {
            let node = node(id, .empty, Log(), nil)
            peers.append(Peer(node: node, applier: Self.applier(nil)))
        }
    }

    var leader: Int? { peers.firstIndex { $0.node.lease(at: now) != nil } }

    private mutating func node(
        _ id: NodeID, _ state: DurableState, _ log: Log, _ snapshot: Snapshot?
    ) -> RaftNode {
        RaftNode(
            id, in: Membership(Self.ids, priorities: [NodeID(1): 2]), timing: Timing(),
            limits: ReplicationLimits(requestBytes: 480, entryBytes: 50), restoring: state,
            log: log, snapshot: snapshot, at: now, using: &generator)
    }

    private static func applier(_ snapshot: Snapshot?) -> Applier {
        guard let applier = Applier(Text(), restoring: snapshot) else { fatalError("unreadable") }
        return applier
    }

    mutating func restart(_ index: Int) {
        let old = peers[index]
        peers[index].node = node(old.node.id, old.saved, old.node.log, old.node.snapshot)
        peers[index].applier = Self.applier(old.node.snapshot)
    }

    mutating func send(_ event: Event, to index: Int) { events.append((index, event)) }

    mutating func run(line: UInt = #line, until isDone: (Cluster) -> Bool) {
        let end = now + .seconds(60)
        while !isDone(self) || !events.isEmpty {
            precondition(now < end, "the cluster is stuck", line: line)
            now = now + .microseconds(100)
            let due = peers.indices.filter { peers[$0].node.deadline <= now }
            let present = events + due.map { ($0, Event.clockAdvanced) }
            events = []
            for (index, event) in present { handle(event, at: index) }
        }
    }

    private mutating func handle(_ event: Event, at index: Int) {
        let output = peers[index].node.handle(event, at: now, using: &generator)
        invariants.check(peers[index].node)
        if case .refused(let refusal)? = output.proposal { fatalError("\(refusal)") }
        let requests = output.requests
        let promises = output.release { change in
            peers[index].saved = change.state ?? peers[index].saved
            send(.persisted(change), to: index)
        }
        if let snapshot = promises.snapshot { precondition(peers[index].applier.restore(snapshot)) }
        for entry in promises.committed {
            guard let applied = peers[index].applier.apply(entry) else { continue }
            peers[index].responses.append(applied.response)
        }
        for envelope in requests + promises.replies {
            guard let to = Self.ids.firstIndex(of: envelope.to), cutOff != to, cutOff != index
            else { continue }
            let sender = Self.ids[index]
            send(.received(envelope.message, from: sender, sequence: envelope.sequence), to: to)
        }
    }
}

/// Replicates a state machine with the library alone: a command in parts, a snapshot for a peer
/// that was cut off, a restart, a drain, a hand-over, and a read.
@main
struct Program {
    static func main() {
        var cluster = Cluster()
        cluster.run { $0.leader != nil && $0.peers.allSatisfy(\.node.mayVote) }
        guard let first = cluster.leader else { fatalError("there is no leader") }
        let (late, next) = ((first + 1) % 3, (first + 2) % 3)

        cluster.cutOff = late
        let parts = EntryKind.entries(of: Array("hello".utf8), bytes: 3)
        cluster.send(.proposedTogether(parts), to: first)
        cluster.run { $0.peers[first].responses == [[5]] }
        // A leader keeps its entries for a follower that it has heard recently.
        let later = cluster.now + .seconds(2)
        cluster.run { $0.now >= later }
        precondition(cluster.peers[first].applier.isBetweenCommands)
        cluster.send(.snapshotTaken(cluster.peers[first].applier.snapshot()), to: first)
        cluster.run { $0.peers[first].node.log.entries.isEmpty }

        cluster.cutOff = nil
        cluster.run { $0.peers[late].node.snapshot != nil }
        cluster.restart(late)

        cluster.send(.willingness(false), to: first)
        cluster.send(.transferRequested(to: Cluster.ids[next]), to: first)
        cluster.run { $0.leader == next && $0.peers[first].node.isDrained }
        precondition(cluster.peers[next].node.cause == .leadershipTransfer)
        precondition(cluster.peers[next].node.lacksOwnEntry)
        cluster.send(.proposed(command: [EntryKind.empty.rawValue]), to: next)
        let asked = cluster.now
        cluster.run { $0.peers[next].node.mayRead(askedAt: asked, at: $0.now) }
        cluster.run { $0.peers.allSatisfy { $0.node.leader == Cluster.ids[next] } }

        precondition(cluster.invariants.broken.isEmpty, "\(cluster.invariants.broken)")
        let leaders = cluster.peers.compactMap(\.node.leader).count
        let terms = Set(cluster.peers.map(\.node.durable.term)).count
        let texts = Set(cluster.peers.map(\.text))
        print(
            "\(leaders) of 3 peers follow one leader in \(terms) term, and all have \(texts.joined())"
        )
    }
}

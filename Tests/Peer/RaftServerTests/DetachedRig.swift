import Raft
import RaftWire

@testable import RaftServer

/// Drives peer 1 as the `RaftPeer` library does, with its state machine outside the event loop.
///
/// The test plays the state machine's thread and the other peers.
struct DetachedRig {
    typealias Input = EmbeddedServer<DetachedStateMachine>.Input

    var server: EmbeddedServer<DetachedStateMachine>
    var now = Instant.zero + .seconds(1_000)
    private var generator = SplitMix64(seed: 1)

    /// The state machine's jobs that have not run yet.
    private(set) var queue: [StateMachineJob] = []

    /// The state machine's jobs that have run.
    private(set) var done: [StateMachineJob] = []

    /// All responses to clients since the start.
    private(set) var responses: [ClientResponse] = []

    /// All orders for the leader's work since the start.
    private(set) var orders: [LeaderWorkOrder] = []

    /// The messages that the other peers have not seen yet.
    private var sent: [Envelope] = []

    /// Returns the settings of a cluster with the given number of peers.
    static func settings(peers: UInt64 = 3) -> ServerSettings {
        Rig.settings(peers: (1...peers).map(Rig.peer))
    }

    init(_ settings: ServerSettings = settings(), log: Log = Log()) {
        server = EmbeddedServer(
            RaftServer(
                settings, restoring: Rig.voter, log: log, stateMachine: DetachedStateMachine(),
                at: now,
                using: &generator))
    }

    var node: RaftNode { server.peer.node }

    /// Returns log entries with the given indexes, each with a command of `bytes` bytes.
    static func entries(_ indexes: ClosedRange<UInt64>, term: UInt64, bytes: Int = 400)
        -> [LogEntry]
    {
        let command = [UInt8](repeating: 0, count: bytes)
        return indexes.map { LogEntry(term: Term(term), index: LogIndex($0), command: command) }
    }

    /// Passes the inputs to the server, and confirms any resulting disk write immediately.
    mutating func take(_ inputs: Input...) {
        let output = server.runStep(inputs, at: now, using: &generator)
        queue += output.actions.jobs
        responses += output.actions.responses
        orders += output.actions.orders
        sent += (output.immediateDatagrams + output.actions.peer.datagrams).compactMap(\.envelope)
        if let change = output.durableChange { take(.peer(.event(.persisted(change)))) }
        if output.actions.peer.record != nil { take(.peer(.recordSaved(failure: nil))) }
    }

    /// Runs the state machine's jobs, including newly queued ones, and stops before the first job
    /// that matches.
    mutating func runJobs(until isLeft: (StateMachineJob) -> Bool = { _ in false }) {
        while let job = queue.first, !isLeft(job) {
            done.append(queue.removeFirst())
            switch job {
            case .apply, .restore: break
            case .report(let progress): take(.stateMachineReached(progress))
            case .takeSnapshot(let last):
                take(.peer(.event(.snapshotTaken(Snapshot(last: last, data: [7])))))
            }
        }
    }

    /// Delivers an AppendEntries request from peer 2 in term 5, and returns the last index that
    /// peer 1 acknowledges.
    @discardableResult
    mutating func follow(
        _ entries: [LogEntry] = [], after previous: LogPosition? = nil, commit: UInt64,
        piece: SnapshotPiece? = nil
    ) -> LogIndex? {
        let request = AppendEntries(
            term: Term(5), leader: NodeID(2), previous: previous ?? node.log.last, entries: entries,
            commit: LogIndex(commit), snapshot: piece)
        sent = []
        hear(.appendEntries(request), from: NodeID(2), sequence: 7)
        guard case .appendEntriesReply(let reply)? = sent.last?.message else { return nil }
        return reply.match
    }

    /// Advances the clock while the other peers cooperate, until `isDone` returns true or the
    /// duration has passed.
    mutating func run(
        for duration: Duration = .seconds(2), until isDone: (Self) -> Bool = { _ in false }
    ) {
        let end = now + duration
        replyAsPeers()
        while !isDone(self), now < end {
            now = max(server.deadline, now + .microseconds(1))
            take(.peer(.tick))
            replyAsPeers()
        }
    }

    /// Grants every pending vote request and acknowledges every pending AppendEntries request.
    mutating func replyAsPeers() {
        while !sent.isEmpty {
            let envelope = sent.removeFirst()
            let term = node.durable.term
            let reply: Message
            if case .requestVote(let request) = envelope.message {
                reply = .requestVoteReply(
                    .init(term: term, isGranted: true, isPreVote: request.isPreVote))
            } else if case .appendEntries(let request) = envelope.message {
                let last = request.entries.last?.index ?? request.previous.index
                reply = .appendEntriesReply(.init(term: term, isSuccess: true, match: last))
            } else {
                continue
            }
            hear(reply, from: envelope.to, sequence: envelope.sequence)
        }
    }

    private mutating func hear(_ message: Message, from peer: NodeID, sequence: UInt64) {
        var advertisedConfiguration = server.peer.advertisedConfiguration
        advertisedConfiguration.membershipHeader?.disk = Rig.disk(peer.number)
        let datagram = Datagram.peer(
            from: peer, to: NodeID(1), sequence: sequence, message,
            configuration: advertisedConfiguration)
        let bytes = (try? Rig.codec.encode(datagram, maximumBytes: .max)) ?? []
        take(.peer(.datagram(IncomingDatagram(bytes, from: Rig.endpoint(peer.number)))))
    }
}

extension [StateMachineJob] {
    /// The log indexes of the commands that these jobs apply.
    var commands: [UInt64] {
        compactMap { if case .apply(_, let position) = $0 { position.index.number } else { nil } }
    }

    /// The last included index of each snapshot that these jobs take.
    var snapshots: [UInt64] {
        compactMap { if case .takeSnapshot(let last) = $0 { last.index.number } else { nil } }
    }
}

public import Raft

/// The result of a server's step: a change to save, datagrams to send, and other actions.
///
/// A promise cannot leave before the state that it depends on is saved (Figure 2). Requests and log
/// lines leave at once.
@usableFromInline
package struct ServerOutput<Actions: HeldActions>: Hashable, Sendable {
    @usableFromInline var durableChange: DurableChange?

    /// The actions; only the ``EventLoop`` knows when they may be performed.
    @usableFromInline package internal(set) var actions = Actions()

    /// The requests to other peers and the grants of pre-votes, which leave before anything is saved.
    @usableFromInline package internal(set) var requests: [OutgoingDatagram] = []

    @usableFromInline package internal(set) var log: [LogLine] = []

    /// The steps of the algorithm within this step, if ``ServerSettings/keepsSteps``.
    package internal(set) var steps: [NodeStep] = []
}

/// The actions of a step, which the ``EventLoop`` holds back until a term or a vote is saved.
@usableFromInline
package protocol HeldActions: Hashable, Sendable {
    /// No actions.
    init()

    /// The actions of the peer itself.
    var peer: ServerActions { get set }

    /// The action that ends the server, alone; `nil` if the server goes on.
    var exit: Self? { get }

    /// Takes the actions that depend on a lease, and so must never wait for the disk.
    mutating func takeUrgent() -> Self?
}

/// A step of the algorithm within a step of its server.
package struct NodeStep: Hashable, Sendable {
    /// The position of the input that caused it; the number of inputs if it follows from them all.
    package let input: Int

    /// `nil` for a change of the members.
    package let event: Event?
    package let old, new: RaftNode
    package let output: Output
}

/// A peer's actions after a step, to be done in the order of the properties.
@usableFromInline
package struct ServerActions: Hashable, Sendable {

    /// The replies to peers and clients.
    package internal(set) var datagrams: [OutgoingDatagram] = []

    /// The newly committed entries, in order; a server hands out each entry once.
    package internal(set) var committed: [LogEntry] = []

    /// The snapshot from which the state machine started over, before ``applied``.
    package internal(set) var installed: Snapshot?

    package internal(set) var applied: [AppliedCommand] = []

    package internal(set) var snapshotJobs: [SnapshotJob] = []

    /// The peers whose names to look up, and these names with their ports.
    package internal(set) var lookups: [NodeID] = []
    package internal(set) var names: [NodeID: String] = [:]

    /// The membership record to save; answer with ``ServerInput/recordSaved(failure:)``.
    package internal(set) var record: [UInt8]?

    /// Whether to keep a copy of the saved log before ``record``; if that fails, so does the record.
    ///
    /// The copy is made when the action is performed. So the server must take no entry or snapshot
    /// of the later history until the record is saved, and must set this again with each retry.
    package internal(set) var setsLogAside = false

    /// The peer's memory of the others, if it is time to save it; nothing waits for that.
    package internal(set) var memory: ClusterMemory?

    package internal(set) var logLevel: LogLevel?

    @usableFromInline package init() {}
}

extension ServerActions: HeldActions {
    @usableFromInline package var peer: ServerActions {
        get { self }
        set { self = newValue }
    }

    @usableFromInline package var exit: ServerActions? { nil }

    @usableFromInline package func takeUrgent() -> ServerActions? { nil }
}

@usableFromInline
package struct OutgoingDatagram: Hashable, Sendable {
    package let bytes: [UInt8]
    package let destination: SocketAddress

    /// The message in the datagram, if it goes to a peer.
    package let envelope: Envelope?
}

/// The news about a change of leader.
package struct ChangeNotice: Hashable, Sendable {
    package let term: Term
    package let leader: NodeID?
    package let address: String?
    package let reason: String

    package init(term: Term, leader: NodeID?, address: String?, reason: String) {
        self.term = term
        self.leader = leader
        self.address = address
        self.reason = reason
    }
}

/// A step that a peer is taking: its time, its randomness, and its results so far.
package struct Turn {
    /// The peer's clock, read once for the whole step.
    package let now: Instant

    /// The randomness of timeouts, which anybody may guess.
    var generator: SplitMix64

    var secrets = SecretGenerator()

    /// How many inputs were handled.
    package var input = 0

    /// The size of the entries that were applied to the state machine.
    var appliedBytes = 0

    /// The leader's last requests, which the algorithm has not seen yet.
    var joined: JoinedRequests?

    /// The commands that clients want applied, with their tickets.
    var commands: [(command: [UInt8], ticket: UInt64)] = []

    /// The jobs for a ``DetachedMachine``, in order.
    var machineJobs: [MachineJob] = []

    /// The answers to proposals and reads, and the changes of leader, for the peer's owner.
    package internal(set) var answers: [ClientAnswer] = []
    package var changes: [ChangeNotice] = []

    var output = ServerOutput<ServerActions>()

    init(at now: Instant, seed: UInt64) {
        self.now = now
        generator = SplitMix64(seed: seed)
    }

    mutating func save(_ change: DurableChange) {
        output.durableChange = output.durableChange.take()?.followed(by: change) ?? change
    }

    package mutating func note(_ line: LogLine?) { if let line { output.log.append(line) } }
    package mutating func note(_ lines: [LogLine]) { output.log += lines }

    /// Ends the step, with the actions of the peer's owner.
    package func end<Actions>(adding actions: consuming Actions) -> ServerOutput<Actions> {
        actions.peer = output.actions
        return ServerOutput(
            durableChange: output.durableChange, actions: actions, requests: output.requests,
            log: output.log, steps: output.steps)
    }
}

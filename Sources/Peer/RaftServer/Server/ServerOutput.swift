public import Raft
package import RaftWire

/// The result of one step of a server: a change to save, datagrams to send, and other actions.
///
/// A reply that makes a promise must not leave before the state that it depends on is saved (Figure
/// 2). Requests and log lines leave at once.
@usableFromInline
package struct ServerOutput<Actions: DeferrableActions>: Hashable, Sendable {
    @usableFromInline var durableChange: DurableChange?

    /// The actions of the step.
    ///
    /// They may have to wait for the disk, so perform them only when the ``EventLoop`` releases
    /// them.
    @usableFromInline package internal(set) var actions = Actions()

    /// The datagrams that may leave before anything is saved, such as requests to other peers and
    /// granted pre-votes.
    @usableFromInline package internal(set) var immediateDatagrams: [OutgoingDatagram] = []

    @usableFromInline package internal(set) var log: [LogLine] = []

    /// The steps that the Raft node took during this server step.
    ///
    /// The value is empty unless ``ServerSettings/recordsNodeSteps`` is set.
    package internal(set) var steps: [NodeStep] = []
}

/// The actions of a server step, which the ``EventLoop`` holds back until any new term or vote is
/// saved.
@usableFromInline
package protocol DeferrableActions: Hashable, Sendable {
    /// Creates a value with no actions.
    init()

    /// The actions that come from the ``RaftServer`` itself.
    var peer: ServerActions { get set }

    /// A copy of these actions that keeps only the order to stop the server.
    ///
    /// The value is `nil` if there is no such order.
    var exit: Self? { get }

    /// Removes and returns the actions that depend on a lease, and so must never wait for the disk.
    ///
    /// Returns `nil` if there are none.
    mutating func takeUrgentActions() -> Self?
}

/// One step of the Raft node within a server step, recorded so that the simulator can check it.
package struct NodeStep: Hashable, Sendable {
    /// The index of the server input that caused this step.
    ///
    /// It equals the number of inputs if the step was taken after all of them.
    package let inputIndex: Int

    package let cause: Cause
    package let old, new: RaftNode
    package let output: Output

    /// What made the node take a step.
    package enum Cause: Hashable, Sendable {
        case event(Event)
        case reconfiguration
        case workInterruption

        package var event: Event? { if case .event(let event) = self { event } else { nil } }
    }
}

/// The actions that the host must perform after a step of a ``RaftServer``.
///
/// The host performs them in the order in which the properties are declared.
@usableFromInline
package struct ServerActions: Hashable, Sendable {

    /// The replies to send to peers and clients.
    package internal(set) var datagrams: [OutgoingDatagram] = []

    /// The newly committed log entries, in order.
    ///
    /// A server reports each entry only once.
    package internal(set) var committed: [LogEntry] = []

    /// The snapshot that the state machine was restored from in this step, if any.
    ///
    /// The commands in ``applied`` come after it.
    package internal(set) var installed: Snapshot?

    package internal(set) var applied: [AppliedCommand] = []

    package internal(set) var snapshotJobs: [SnapshotJob] = []

    /// The peers that need a DNS lookup.
    package internal(set) var lookups: [NodeID] = []
    /// The host name and port to look up for each peer in ``lookups``.
    package internal(set) var names: [NodeID: String] = [:]

    /// The encoded membership record to save, if any.
    ///
    /// The host reports the result with ``ServerInput/recordSaved(failure:)``.
    package internal(set) var record: [UInt8]?

    /// Whether to make a backup of the saved log before saving ``record``.
    ///
    /// If the cluster was recovered without this peer, its old log may hold the last copy of a
    /// committed entry. The log must not change before the host has made the backup. So the server
    /// accepts no entry or snapshot from the recovered cluster until the record is saved.
    ///
    /// If the backup fails, saving the record fails too. The server must then set this flag again
    /// for each retry.
    package internal(set) var backsUpLog = false

    /// What this peer remembers about the other peers, if it is due to be saved.
    ///
    /// No action waits for this save.
    package internal(set) var memory: ClusterMemory?

    /// The addresses at which the members have last answered, if they are due to be saved.
    ///
    /// No action waits for this save.
    package internal(set) var addressBook: AddressBook?

    /// The outages of the service, if they are due to be saved.
    ///
    /// No action waits for this save.
    package internal(set) var history: SavedHistory?

    package internal(set) var logLevel: LogLevel?

    @usableFromInline package init() {}
}

extension ServerActions: DeferrableActions {
    @usableFromInline package var peer: ServerActions {
        get { self }
        set { self = newValue }
    }

    @usableFromInline package var exit: ServerActions? { nil }

    @usableFromInline package func takeUrgentActions() -> ServerActions? { nil }
}

@usableFromInline
package struct OutgoingDatagram: Hashable, Sendable {
    package let bytes: [UInt8]
    package let destination: SocketAddress

    /// The Raft message in the datagram.
    ///
    /// The value is `nil` if the datagram carries something else, such as a reply to a client.
    package let envelope: Envelope?
}

/// Reports that the cluster has a new leader, or has lost its leader.
package struct LeaderChangeEvent: Hashable, Sendable {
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

/// One step of a ``RaftServer`` in progress, with the step's time, its random numbers, and the
/// results so far.
///
/// A step handles all inputs that have arrived together. It is passed `inout` through the server's
/// methods, which add their results to it, and ``makeOutput(adding:)`` turns it into a
/// ``ServerOutput``.
package struct ServerStep {
    /// The time on the peer's monotonic clock, which is read once for the whole step.
    package let now: Instant

    /// The random number generator for timeouts.
    ///
    /// Its numbers are predictable, so it must not be used for secrets.
    var generator: SplitMix64

    var secrets = SecretGenerator()

    /// The index of the input that is being handled, which equals the number of inputs handled so
    /// far.
    var inputIndex = 0

    /// The size in bytes of the entries that this step has applied to the state machine.
    var appliedBytes = 0

    /// Whether the current input is a command, or brings, acknowledges or saves entries, and has led
    /// to nothing but commits.
    var isInputRoutine = false

    /// Whether any input or result of this step was not routine (see `SupervisionSchedule`).
    var needsSupervision = false

    /// The commands that clients have submitted in this step, each with the ticket that identifies
    /// its request.
    var commands: [(command: [UInt8], ticket: UInt64)] = []

    /// The jobs for the thread of a ``DetachedStateMachine``, in order.
    var stateMachineJobs: [StateMachineJob] = []

    /// The responses to commands and reads, which the caller passes on to the clients.
    package internal(set) var responses: [ClientResponse] = []
    /// The changes of leader that this step has observed.
    package var leaderChanges: [LeaderChangeEvent] = []

    var output = ServerOutput<ServerActions>()

    init(at now: Instant, seed: UInt64) {
        self.now = now
        generator = SplitMix64(seed: seed)
    }

    /// Adds a change that the host must write to the disk after this step.
    mutating func save(_ change: DurableChange) {
        if !change.changesOnlyLog { requireSupervision() }
        output.durableChange = output.durableChange.take()?.followed(by: change) ?? change
    }

    package mutating func log(_ line: LogLine?) { if let line { output.log.append(line) } }
    package mutating func log(_ lines: [LogLine]) { output.log += lines }

    /// Updates the generator that began this step, if the step has drawn secrets from its copy.
    package func returnGenerator(to generator: inout some RandomNumberGenerator) {
        if secrets.wasUsed { secrets.copy(to: &generator) }
    }

    /// Ends the step, and returns its output combined with the caller's own actions.
    package func makeOutput<Actions>(adding actions: consuming Actions) -> ServerOutput<Actions> {
        actions.peer = output.actions
        return ServerOutput(
            durableChange: output.durableChange, actions: actions,
            immediateDatagrams: output.immediateDatagrams,
            log: output.log, steps: output.steps)
    }
}

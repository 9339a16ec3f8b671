package import Raft
package import RaftGuard
package import RaftStore

/// The result of a server's step: a change to save, datagrams to send, and other actions.
///
/// A promise cannot leave before the state that it depends on is saved (Figure 2). Requests and log
/// lines leave at once.
package struct ServerOutput: Hashable, Sendable {
    var durableChange: DurableChange?
    var actions = ServerActions()

    /// The requests to other peers and the grants of pre-votes, which leave before anything is saved.
    package internal(set) var requests: [OutgoingDatagram] = []

    package internal(set) var log: [LogRecord] = []

    /// The steps of the algorithm within this step, if ``ServerSettings/keepsSteps``.
    package internal(set) var steps: [NodeStep] = []

    /// Saves the change, and only then returns the actions.
    package consuming func release<Failure: Error>(
        afterSavingWith save: (DurableChange) throws(Failure) -> Void
    ) throws(Failure) -> ServerActions {
        if let durableChange { try save(durableChange) }
        var actions = actions
        actions.persisted = durableChange
        return actions
    }
}

/// A step of the algorithm within a step of its server.
package struct NodeStep: Hashable, Sendable {
    /// The position of the input that caused it; the number of inputs if it follows from them all.
    package let input: Int

    package let event: Event
    package let old, new: RaftNode
    package let output: Output
}

/// The actions after a step, to be done in the order of the properties.
package struct ServerActions: Hashable, Sendable {
    /// The orders to the guard, which must know of a lease before anybody relies on that lease.
    package internal(set) var guardOrders: [GuardOrder] = []

    /// The replies to peers and clients.
    package internal(set) var datagrams: [OutgoingDatagram] = []

    /// The newly committed entries, in order; a server hands out each entry once.
    package internal(set) var committed: [LogEntry] = []

    /// The snapshot from which the state machine started over, before ``applied``.
    package internal(set) var installed: Snapshot?

    package internal(set) var applied: [AppliedCommand] = []
    package internal(set) var answers: [ClientAnswer] = []

    package internal(set) var jobs: [ServerJob] = []
    package internal(set) var hook: [HookAction] = []

    /// The peers whose names to look up.
    package internal(set) var lookups: [NodeID] = []

    /// Whether to read the configuration and the key file again, and to report what they contain.
    package internal(set) var readsFiles = false

    /// The peer's memory of the others, if it is time to save it; nothing waits for that.
    package internal(set) var memory: ClusterMemory?

    package internal(set) var logLevel: LogLevel?
    package internal(set) var notifications: [ServiceNotification] = []

    /// The change that was saved; hand it in as `Event.persisted(_:)` after all other actions.
    package fileprivate(set) var persisted: DurableChange?

    package internal(set) var exitStatus: Int32?
}

/// Work on a copy of the state machine that takes too long for the event loop.
package enum ServerJob: Hashable, Sendable {
    case snapshot(Applier)
    case listing(StoreQuestion, Store, ticket: UInt64)

    /// Does the work on any thread, and returns the result as an input for the server.
    package func run() -> ServerInput {
        switch self {
        case .snapshot(let applier): .event(.snapshotTaken(applier.snapshot()))
        case .listing(let question, let store, let ticket):
            .listed(store.answer(to: question).encoded, ticket: ticket)
        }
    }
}

package struct OutgoingDatagram: Hashable, Sendable {
    package let bytes: [UInt8]
    package let destination: SocketAddress

    /// The message in the datagram, if it goes to a peer.
    package let envelope: Envelope?
}

/// A notification for the service manager.
package enum ServiceNotification: Hashable, Sendable {
    case ready
    case status(String)
    case stopping

    package var text: String {
        switch self {
        case .ready: "READY=1"
        case .status(let status): "STATUS=\(status)"
        case .stopping: "STOPPING=1"
        }
    }
}

/// A step that a server is taking: its time, its randomness, and its results so far.
struct Turn {
    /// The peer's clock, read once for the whole step.
    let now: Instant

    /// The randomness of timeouts, which anybody may guess.
    var generator: SplitMix64

    var secrets = SecretGenerator()

    /// How many inputs were handled.
    var input = 0

    /// The commands that clients want applied, with their tickets.
    var commands: [(command: [UInt8], ticket: UInt64)] = []
    var output = ServerOutput()

    init(at now: Instant, seed: UInt64) {
        self.now = now
        generator = SplitMix64(seed: seed)
    }

    mutating func save(_ change: DurableChange) {
        output.durableChange = output.durableChange?.followed(by: change) ?? change
    }

    mutating func note(_ record: LogRecord?) { if let record { output.log.append(record) } }
    mutating func note(_ records: [LogRecord]) { output.log += records }
}

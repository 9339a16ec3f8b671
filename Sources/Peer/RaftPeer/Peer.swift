@_exported public import struct Raft.LogIndex
@_exported public import struct Raft.LogPosition
@_exported public import struct Raft.NodeID
@_exported public import protocol Raft.StateMachine
@_exported public import struct Raft.Term
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// One peer of a Raft cluster that runs inside this process, and handles its own networking,
/// storage and authentication.
///
/// Create a peer with your state machine, and call ``run()`` in a task. While the peer runs, you
/// can:
///
/// - change the replicated state with ``propose(_:)``;
/// - read the state with ``read(_:)`` on the leader, or with ``readLocally(_:)`` on any peer;
/// - react to changes of the state with ``watch(_:)``;
/// - run work on only one peer at a time with ``lead(_:)`` or ``run(leading:)``;
/// - follow the changes of leader with ``statuses``.
///
/// This is the same implementation that `raftd` runs. The peer has its own thread, and the state
/// machine has another, so a slow command does not delay heartbeats. A peer starts no processes,
/// handles no signals, and prints nothing. Several peers can live in one process.
public final class Peer<Machine: StateMachine>: Sendable {
    private let mailbox: Mailbox
    private let stateMachineThread: StateMachineThread
    private let listenAddress: PeerAddress?
    private let log: (@Sendable (PeerLogLine) -> Void)?
    private let readFiles: @Sendable () throws -> ReloadedFiles

    /// Creates a peer from a configuration file.
    ///
    /// This initializer reads the configuration and the keys, and locks and reads the data
    /// directory.
    ///
    /// - Parameters:
    ///   - machine: The state machine in its initial state, which must be the same on all peers. If
    ///     it is a class or holds one, give each `Peer` a new instance.
    ///   - configuration: The path of `cluster.json`.
    ///   - id: The id of this peer in that file.
    ///   - dataDirectory: The directory for the peer's durable state, which is created if it is
    ///     missing. If the path is relative, the working directory must not change while the peer
    ///     runs.
    ///   - listen: The address to listen on, such as `0.0.0.0:7001` in a container with a published
    ///     port. The default is this peer's address in the configuration.
    ///   - keyFile: The path of the key file. The default is the `keyFile` of the configuration.
    ///   - log: Receives the lines of the peer's log, on the peer's thread. It must not block.
    /// - Throws: ``PeerError/failed(_:)`` if a file cannot be used, or if `listen` is not a valid
    ///   address.
    public convenience init(
        _ machine: Machine, configuration: String, id: NodeID, dataDirectory: String,
        listen: String? = nil, keyFile: String? = nil, log: (@Sendable (PeerLogLine) -> Void)? = nil
    ) throws {
        let cluster = try PeerError.wrappingErrors {
            let file = try ClusterConfiguration.load(
                configuration, ifMissing: "create it, or pass another path as configuration:")
            return file.addingUnlistedPeer(owning: dataDirectory)?.file ?? file
        }
        guard cluster.peer(id) != nil else {
            throw PeerError.failed("\(configuration) has no peer with the id \(id)")
        }
        let keyFile = keyFile ?? cluster.keyFile
        try self.init(machine, cluster, at: configuration, id: id, listen, keyFile: keyFile, log) {
            try PeerFiles(
                id, of: cluster, directory: dataDirectory, keys: PeerFiles.loadKeys(from: keyFile),
                lockTimeout: PeerThread.releaseTimeout)
        }
    }

    init(
        _ machine: Machine, _ cluster: ClusterConfiguration, at configuration: String, id: NodeID,
        _ listen: String?, keyFile: String?, _ log: PeerThread.Log?, open: () throws -> PeerFiles
    ) throws {
        listenAddress = try listen.map(Self.parseListenAddress)
        self.log = log
        readFiles = {
            let file = try ClusterConfiguration.load(
                configuration, ifMissing: "restore it, and reload again")
            let keys = try PeerFiles.loadKeys(from: keyFile)
            return ReloadedFiles(
                configuration: file, change: cluster.configurationChange(to: file, for: id),
                keys: keys)
        }
        (mailbox, self.stateMachineThread) = try PeerError.wrappingErrors {
            let files = try open()
            let snapshot = files.storage.snapshot
            let mailbox = try Mailbox(files)
            // The reference is weak, so that the data directory is unlocked as soon as this peer is
            // released.
            let thread = try StateMachineThread(machine, restoring: snapshot) { [weak mailbox] in
                _ = mailbox?.post($0)
            }
            return (mailbox, thread)
        }
    }

    private static func parseListenAddress(_ text: String) throws -> PeerAddress {
        do { return try PeerAddress(listeningOn: text) } catch {
            throw PeerError.failed("listen: must be \(error.expected), not \"\(text)\"")
        }
    }

    /// Runs the peer until the task is cancelled.
    ///
    /// On cancellation, a leader first hands over to another peer. When this method returns or
    /// throws, the port and the data directory are free, and the state machine gets no further
    /// commands.
    ///
    /// - Throws: ``PeerError/failed(_:)`` if the port is in use, the disk fails, the state machine
    ///   refuses a snapshot, or the peer finds no cluster to join and lacks the key to create one.
    ///   A second call throws ``PeerError/alreadyRunning`` or ``PeerError/stopped``.
    public func run() async throws {
        try mailbox.markRunning()
        try await runThread()
    }

    /// Runs the peer like ``run()``, and starts the given work with ``lead(_:)`` each time this
    /// peer becomes the leader.
    ///
    /// If the work throws without being cancelled, the peer logs the error and hands over. If no
    /// other peer can take over, the work is retried after a delay that grows from 0.1 s to 10 s.
    /// If the work returns, the peer logs that, and remains the leader. This method does not return
    /// until the work has ended.
    public func run(leading work: @escaping @Sendable (Term) async throws -> Void) async throws {
        try mailbox.markRunning()
        _ = mailbox.post(.input(.workExpected))
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await self.runUntilPeerStops(work) }
            group.addTask { try await self.runThread() }
        }
    }

    /// Runs the work whenever this peer leads, and passes a cancellation on to it only after the
    /// peer has been asked to stop.
    ///
    /// Otherwise, quick work could end first, and `raftctl history` would not learn why.
    private func runUntilPeerStops(_ work: @escaping @Sendable (Term) async throws -> Void)
        async throws
    {
        let runs = Task { try await runWheneverLeading(work) }
        try await withTaskCancellationHandler {
            try await runs.value
        } onCancel: {
            _ = mailbox.post(.input(.stop))
            runs.cancel()
        }
    }

    private func runWheneverLeading(_ work: @escaping @Sendable (Term) async throws -> Void)
        async throws
    {
        do {
            while !Task.isCancelled {
                let finished: Term? = try await lead { [mailbox] term in
                    var failure: String?
                    do { try await work(term) } catch { failure = "\(error)" }
                    guard !Task.isCancelled else { return nil }
                    _ = mailbox.post(.input(.workFinished(error: failure)))
                    return failure == nil ? term : nil
                }
                for await status in statuses where status.term != finished { break }
            }
        } catch PeerError.stopped, is CancellationError {}
    }

    private func runThread() async throws {
        let end = Promise<Void>()
        let mailbox = mailbox
        do {
            try SystemThread.startWithoutSignals { [stateMachineThread, listenAddress, log] in
                let result = Result {
                    try PeerThread.runPeerUntilStopped(
                        mailbox, stateMachineThread, listening: listenAddress, log: log)
                }
                stateMachineThread.stop { end.resolve(result) }
            }
        } catch {
            mailbox.close()
            stateMachineThread.stop {}
            throw PeerError.failed("\(error)")
        }
        try await end.value { _ = mailbox.post(.input(.stop)) }
    }

    /// Reads the configuration and the keys again, as `raftd` does after SIGHUP.
    ///
    /// The members of the cluster change once enough peers have the new file. The log says which
    /// other changes need a restart.
    ///
    /// - Throws: ``PeerError/failed(_:)`` if a file cannot be used, in which case nothing changes,
    ///   or ``PeerError/stopped`` if the peer has stopped.
    public func reload() throws {
        let files = try PeerError.wrappingErrors(readFiles)
        guard mailbox.post(.reload(files)) else { throw PeerError.stopped }
    }

    /// Appends a command to the log, and returns the response of the state machine when the command
    /// is committed and applied.
    ///
    /// - Throws: ``PeerError/outcomeUnknown`` if the command may still take effect, as when the
    ///   task is cancelled. After any other ``PeerError``, nothing was done.
    @discardableResult
    public func propose(_ command: [UInt8]) async throws -> [UInt8] {
        let proposal = Proposal(command)
        if Task.isCancelled { proposal.cancel() }
        try mailbox.postIfRunning(.propose(proposal))
        return try await proposal.response.value { proposal.cancel() }
    }

    /// Reads the leader's state machine, which reflects every command that was confirmed before the
    /// call.
    ///
    /// `body` runs on the state machine's thread, so commands and other reads wait for it.
    ///
    /// - Throws: ``PeerError/notLeader(_:)``, ``PeerError/stopped``, `CancellationError`, or the
    ///   error of `body`.
    public func read<Value: Sendable>(
        _ body: @escaping @Sendable (Machine) throws -> Value
    ) async throws -> Value {
        let result = Promise<Value>()
        try mailbox.postIfRunning(
            .read { machine in
                if !result.isResolved {
                    result.resolve(Result { try body(Self.downcast(machine.get())) })
                }
            })
        return try await result.value { result.fail(CancellationError()) }
    }

    /// Reads this peer's copy of the state machine, which may be out of date.
    ///
    /// This method works on any peer, even before and after ``run()``. It waits for the command or
    /// snapshot that the state machine is busy with, but normally goes ahead of queued commands. So
    /// that those commands are not starved, slow reads get only half of the state machine's time
    /// while commands are waiting.
    public func readLocally<Value: Sendable>(
        _ body: @escaping @Sendable (Machine) -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            stateMachineThread.readLocally {
                continuation.resume(returning: body(Self.downcast($0)))
            }
        }
    }

    /// Returns a stream with the present value of `body`, and each later value that differs from
    /// the one before it.
    ///
    /// Like ``readLocally(_:)``, `body` reads this peer's copy of the state machine, on the state
    /// machine's thread. It runs when you ask for the next value, and again after each batch of
    /// commands or restored snapshot, until its result differs. So a slow reader skips to the newest
    /// value, and never gets one that is older than its own last proposal.
    ///
    /// A follower learns of a commit with the leader's next message, which can take one heartbeat
    /// interval. All watches of a peer together yield about 10,000 values a second at most.
    ///
    /// The stream is for one reader. It ends when that task is cancelled, or the peer has stopped.
    public func watch<Value: Equatable & Sendable>(
        _ body: @escaping @Sendable (Machine) -> Value
    ) -> AsyncStream<Value> {
        let previous = Locked(Value?.none)
        return AsyncStream { [stateMachineThread] in
            await stateMachineThread.firstResult { machine -> Value? in
                let value = body(Self.downcast(machine))
                return previous.withLock { previous in
                    guard previous != .some(value) else { return nil }
                    previous = value
                    return value
                }
            }
        }
    }

    private static func downcast(_ machine: any StateMachine) -> Machine {
        guard let machine = machine as? Machine else {
            preconditionFailure("a state machine keeps its type")
        }
        return machine
    }

    /// The term and the leader, as far as this peer knows them.
    public var status: PeerStatus { get async { mailbox.status } }

    /// A stream that yields the current status, and then the newest status after each change.
    ///
    /// The stream ends when the peer has stopped.
    public var statuses: AsyncStream<PeerStatus> { mailbox.makeStatusStream() }

    /// Waits until this peer holds the leader's lease, and then runs the work once, passing it the
    /// current term.
    ///
    /// The lease is the period in which no other peer can start such work. The work starts only
    /// when the state machine has applied every confirmed command.
    ///
    /// The work is cancelled shortly before the lease can end, before a hand-over to another peer,
    /// and when the calling task is cancelled. A hand-over waits until the work has returned, but
    /// at most 10 s. A second call waits until the first has returned, and the log warns if that
    /// takes 10 s on the leader.
    ///
    /// Nothing can kill work that ignores its cancellation, so use the term as a fencing token.
    ///
    /// - Returns: The result of the work.
    /// - Throws: The error of the work, or ``PeerError/stopped`` or `CancellationError` if the work
    ///   has not started yet.
    @discardableResult
    public func lead<Value: Sendable>(
        _ work: sending @escaping @isolated(any) (Term) async throws -> Value
    ) async throws -> Value {
        let (call, term) = try await waitForLease()
        defer { _ = mailbox.post(.release(call)) }
        // The work has a task of its own, so that its cancellation does not reach the caller.
        let task = Task { try await work(term) }
        call.setCancellationHandler { task.cancel() }
        defer { call.scheduleCancellation(at: .zero) }
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            task.cancel()
        }
    }

    /// Waits until this peer holds the leader's lease, and starts the watchdog for it.
    ///
    /// If the lease has expired by the time this task resumes, the wait starts again.
    private func waitForLease() async throws -> (LeaderWorkRequest, Term) {
        while true {
            let call = LeaderWorkRequest()
            guard mailbox.post(.lead(call)) else { throw PeerError.stopped }
            var hasValidLease = false
            defer { if !hasValidLease { _ = mailbox.post(.release(call)) } }
            let term = try await call.term.value { call.term.fail(CancellationError()) }
            hasValidLease = try PeerError.wrappingErrors { try call.startWatchdog() }
            if hasValidLease { return (call, term) }
        }
    }
}

extension Peer: CustomReflectable {
    /// A mirror that shows only the peer's status, because `dump` and `#expect` crash on the
    /// noncopyable values inside a peer.
    public var customMirror: Mirror { Mirror(self, children: ["status": mailbox.status]) }
}

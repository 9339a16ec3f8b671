@_exported public import struct Raft.LogIndex
@_exported public import struct Raft.LogPosition
@_exported public import struct Raft.NodeID
@_exported public import protocol Raft.StateMachine
@_exported public import struct Raft.Term
internal import RaftAuthentication
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// One peer of a Raft cluster, with UDP, disk and keys, inside this process.
///
/// It is the peer that `raftd` runs, on a thread of its own; the state machine has another one. It
/// starts no process, takes no signal, and writes to no stream. Several peers can live in one process.
public final class Peer<Machine: StateMachine>: Sendable {
    private let mailbox: Mailbox
    private let machine: MachineThread
    private let listening: PeerAddress?
    private let log: (@Sendable (String) -> Void)?
    private let readFiles: @Sendable () throws -> ReloadedFiles

    /// Reads the configuration and the keys, and locks and reads the data directory.
    ///
    /// - Parameters:
    ///   - machine: The state machine in its initial state, which is the same on all peers. If it is
    ///     a class or holds one, give each `Peer` a new instance.
    ///   - configuration: The path of `cluster.json`.
    ///   - id: The id of this peer in that file.
    ///   - dataDirectory: The directory for the peer's durable state, created if it is missing.
    ///     If the path is relative, the working directory must not change while the peer runs.
    ///   - listen: Where to listen, such as `0.0.0.0:7001` in a container with a published port; by
    ///     default, at this peer's address in the configuration.
    ///   - keyFile: The path of the key file; by default, the `keyFile` of the configuration.
    ///   - log: Receives the lines of the peer's log, on the peer's thread. It must not block.
    /// - Throws: ``PeerError/failed(_:)``, if a file cannot be used, or `listen` is no address.
    public convenience init(
        _ machine: Machine, configuration: String, id: NodeID, dataDirectory: String,
        listen: String? = nil, keyFile: String? = nil, log: (@Sendable (String) -> Void)? = nil
    ) throws {
        let cluster = try PeerError.describing {
            let file = try ClusterConfiguration.load(configuration)
            return file.includingOwner(of: dataDirectory)?.file ?? file
        }
        guard cluster.peer(id) != nil else {
            throw PeerError.failed("\(configuration) has no peer with the id \(id)")
        }
        let keyFile = keyFile ?? cluster.keyFile
        try self.init(machine, cluster, at: configuration, id: id, listen, keyFile: keyFile, log) {
            try PeerFiles(
                id, of: cluster, directory: dataDirectory, keys: PeerFiles.keys(in: keyFile),
                patience: .zero)
        }
    }

    init(
        _ machine: Machine, _ cluster: ClusterConfiguration, at configuration: String, id: NodeID,
        _ listen: String?, keyFile: String?, _ log: PeerThread.Log?, open: () throws -> PeerFiles
    ) throws {
        listening = try listen.map(Self.address)
        self.log = log
        readFiles = {
            let file = try ClusterConfiguration.load(configuration)
            let keys = try PeerFiles.keys(in: keyFile)
            return ReloadedFiles(
                configuration: file, change: cluster.change(to: file, for: id), keys: keys)
        }
        (mailbox, self.machine) = try PeerError.describing {
            let files = try open()
            let snapshot = files.storage.snapshot
            let mailbox = try Mailbox(files)
            // The directory must be free as soon as this peer is released.
            let thread = try MachineThread(machine, restoring: snapshot) { [weak mailbox] in
                _ = mailbox?.post($0)
            }
            return (mailbox, thread)
        }
    }

    private static func address(_ text: String) throws -> PeerAddress {
        do { return try PeerAddress(listeningOn: text) } catch {
            throw PeerError.failed("listen: must be \(error.expected), not \"\(text)\"")
        }
    }

    /// Runs the peer until the task is cancelled.
    ///
    /// Then a leader hands over. When this returns or throws, the port and the directory are free,
    /// and the state machine gets no further command.
    ///
    /// - Throws: ``PeerError/failed(_:)`` if the port is in use, the disk fails, or the state machine
    ///   refuses a snapshot. A second call throws ``PeerError/alreadyRunning`` or
    ///   ``PeerError/stopped``.
    public func run() async throws {
        try mailbox.start()
        try await runThread()
    }

    /// Runs the peer like ``run()``, and the work in each leadership like ``lead(_:)``.
    ///
    /// If the work throws without being cancelled, the peer logs that and hands over. Without a
    /// successor, it tries again after a pause that grows from 0.1 s to 10 s. If the work returns, the
    /// peer leads on. This call ends only after the work.
    public func run(leading work: @escaping @Sendable (Term) async throws -> Void) async throws {
        try mailbox.start()
        _ = mailbox.post(.input(.workExpected))
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await self.repeatInEachLeadership(work) }
            group.addTask { try await self.runThread() }
        }
    }

    private func repeatInEachLeadership(_ work: @escaping @Sendable (Term) async throws -> Void)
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
            try SystemThread.startWithoutSignals { [machine, listening, log] in
                let result = Result {
                    try PeerThread.run(mailbox, machine, listening: listening, log: log)
                }
                machine.stop { end.resolve(result) }
            }
        } catch {
            mailbox.close()
            throw PeerError.failed("\(error)")
        }
        try await end.value { _ = mailbox.post(.input(.stop)) }
    }

    /// Reads the configuration and the keys again, as `raftd` does after SIGHUP.
    ///
    /// The members change when enough peers have the new file. The log says which other changes need a
    /// restart.
    ///
    /// - Throws: ``PeerError/failed(_:)`` if a file cannot be used, and then nothing changes; or
    ///   ``PeerError/stopped``.
    public func reload() throws {
        let files = try PeerError.describing(readFiles)
        guard mailbox.post(.reload(files)) else { throw PeerError.stopped }
    }

    /// Appends a command to the log, and returns the response of the state machine when the command
    /// is committed and applied.
    ///
    /// - Throws: ``PeerError/outcomeUnknown`` if the command may still take effect, as when the task
    ///   is cancelled. After any other ``PeerError``, nothing was done.
    @discardableResult
    public func propose(_ command: [UInt8]) async throws -> [UInt8] {
        let proposal = Proposal(command)
        if Task.isCancelled { proposal.cancel() }
        try mailbox.ask(.propose(proposal))
        return try await proposal.response.value { proposal.cancel() }
    }

    /// Reads the state machine of the leader, with every command that was confirmed before the call.
    ///
    /// `body` runs on the state machine's thread, so commands and other reads wait for it.
    ///
    /// - Throws: ``PeerError/notLeader(_:)``, ``PeerError/stopped``, `CancellationError`, or the error
    ///   of `body`.
    public func read<Value: Sendable>(
        _ body: @escaping @Sendable (Machine) throws -> Value
    ) async throws -> Value {
        let result = Promise<Value>()
        try mailbox.ask(
            .read { machine in
                if !result.isResolved {
                    result.resolve(Result { try body(Self.own(machine.get())) })
                }
            })
        return try await result.value { result.fail(CancellationError()) }
    }

    /// Reads this peer's copy of the state machine, which may be old.
    ///
    /// It works on any peer, even before and after ``run()``. It waits for the command or the
    /// snapshot that the state machine is busy with, but not for the commands after that. While
    /// commands wait, slow readers get half of the thread's time.
    public func readLocally<Value: Sendable>(
        _ body: @escaping @Sendable (Machine) -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            machine.readLocally { continuation.resume(returning: body(Self.own($0))) }
        }
    }

    private static func own(_ machine: any StateMachine) -> Machine {
        guard let machine = machine as? Machine else {
            preconditionFailure("a state machine keeps its type")
        }
        return machine
    }

    /// The term and the leader, as far as this peer knows them.
    public var status: PeerStatus { get async { mailbox.status } }

    /// The present status, and then the newest after each change; it ends when the peer has stopped.
    public var statuses: AsyncStream<PeerStatus> { mailbox.observe() }

    /// Waits until this peer holds the lease, and runs the work once, with the term of that lease.
    ///
    /// The work starts only when the state machine has applied every confirmed command.
    ///
    /// The work is cancelled shortly before the lease can end, before a hand-over, and with the calling
    /// task. A hand-over waits until the work has returned, but at most 10 s. A second call waits
    /// until the first has returned.
    ///
    /// Nothing can kill work that ignores its cancellation, so use the term as a fencing token.
    ///
    /// - Returns: The result of the work.
    /// - Throws: The error of the work; before it starts, ``PeerError/stopped`` or `CancellationError`.
    @discardableResult
    public func lead<Value: Sendable>(
        _ work: sending @escaping @isolated(any) (Term) async throws -> Value
    ) async throws -> Value {
        let (leadership, term) = try await waitForLease()
        defer { _ = mailbox.post(.release(leadership)) }
        // The work has a task of its own, so that its cancellation does not reach the caller.
        let task = Task { try await work(term) }
        leadership.attach { task.cancel() }
        defer { leadership.cancel(at: .zero) }
        return try await withTaskCancellationHandler {
            try await task.value
        } onCancel: {
            task.cancel()
        }
    }

    /// Waits for a lease that is still valid when this task gets a processor.
    private func waitForLease() async throws -> (Leadership, Term) {
        while true {
            let leadership = Leadership()
            guard mailbox.post(.lead(leadership)) else { throw PeerError.stopped }
            var isKept = false
            defer { if !isKept { _ = mailbox.post(.release(leadership)) } }
            let term = try await leadership.term.value { leadership.term.fail(CancellationError()) }
            isKept = try PeerError.describing { try leadership.startWatchdog() }
            if isKept { return (leadership, term) }
        }
    }
}

extension Peer: CustomReflectable {
    /// Shows the status alone, because `dump` and `#expect` crash on a noncopyable value.
    public var customMirror: Mirror { Mirror(self, children: ["status": mailbox.status]) }
}

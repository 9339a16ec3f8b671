internal import Raft
internal import RaftAuthentication
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// The type of server that a `Peer` runs, whose state machine lives on a separate thread.
typealias LibraryServer = EmbeddedServer<DetachedStateMachine>

/// A request to the peer's thread, sent by one of the user's tasks or by the state machine's
/// thread.
enum PeerRequest: Sendable {
    case propose(Proposal)
    case read(StateMachineThread.Reader)
    case lead(LeaderWorkRequest)
    /// A call of `Peer.lead` has ended, either because its work has returned or because it has
    /// given up waiting for the lease.
    case release(LeaderWorkRequest)
    case reload(ReloadedFiles)
    case input(LibraryServer.Input)
    /// The peer must stop with this error.
    case fail(PeerError)

    /// Fails the request with `PeerError.stopped`, if a caller is waiting for it.
    func failAsStopped() {
        switch self {
        case .propose(let proposal): proposal.response.fail(PeerError.stopped)
        case .read(let reader): reader(.failure(.stopped))
        case .lead(let leadership): leadership.term.fail(PeerError.stopped)
        case .release, .reload, .input, .fail: break
        }
    }
}

/// The contents of the cluster file and the key file, as read by `Peer.reload()`.
struct ReloadedFiles: Sendable {
    let configuration: ClusterConfiguration
    var change: ConfigurationChange
    let keys: KeyRing?

    var inputs: [ServerInput] {
        [.configurationRead(change)] + (keys.map { [.keysRead($0)] } ?? [])
    }
}

/// The thread-safe channel between the user's tasks and the peer's thread.
///
/// Tasks post requests, which wake the peer's event loop through `descriptor`. In the other
/// direction, the peer's thread publishes its status, which tasks can read or observe.
///
/// The mailbox also tracks whether the peer has started or stopped, and holds the locked data
/// directory until the peer's thread takes it over.
final class Mailbox: Sendable {
    private enum PeerLifecyclePhase { case prepared, running, stopped }

    private struct MailboxState {
        var phase = PeerLifecyclePhase.prepared
        var status: PeerStatus
        var requests: [PeerRequest] = []
        var observers: [Int: AsyncStream<PeerStatus>.Continuation] = [:]
        var lastObserver = 0
    }

    private let state: Locked<MailboxState>
    private let files: Locked<PeerFiles?>
    private let bell: WakeupPipe

    init(_ files: consuming PeerFiles) throws {
        let status = PeerStatus(term: files.storage.state.term)
        bell = try WakeupPipe()
        state = Locked(MailboxState(status: status))
        self.files = Locked(files)
    }

    // MARK: The tasks' side

    var status: PeerStatus { state.withLock { $0.status } }

    /// Marks the peer as running, or throws if `Peer.run()` has been called before.
    func markRunning() throws {
        try state.withLock { state in
            guard state.phase != .running else { throw PeerError.alreadyRunning }
            guard state.phase != .stopped else { throw PeerError.stopped }
            state.phase = .running
        }
    }

    /// Posts a request to the peer's thread, and returns `false` if the peer has stopped.
    ///
    /// If the peer has not started yet, the request waits until it does.
    func post(_ request: PeerRequest) -> Bool { post(request, mayWait: true) != .stopped }

    /// Posts a request to the peer's thread, or throws if the peer is not running.
    func postIfRunning(_ request: PeerRequest) throws {
        switch post(request, mayWait: false) {
        case .prepared: throw PeerError.notLeader(nil)
        case .running: break
        case .stopped: throw PeerError.stopped
        }
    }

    private func post(_ request: PeerRequest, mayWait: Bool) -> PeerLifecyclePhase {
        let (phase, isFirst) = state.withLock { state in
            let waitsForStart = state.phase == .prepared && mayWait
            guard state.phase == .running || waitsForStart else { return (state.phase, false) }
            state.requests.append(request)
            return (state.phase, state.requests.count == 1)
        }
        if isFirst { bell.wake() }
        return phase
    }

    func makeStatusStream() -> AsyncStream<PeerStatus> {
        let (stream, observer) = AsyncStream.makeStream(
            of: PeerStatus.self, bufferingPolicy: .bufferingNewest(1))
        let number: Int? = state.withLock { state in
            // No task is reading the stream yet, so this cannot resume a task while the lock is
            // held.
            observer.yield(state.status)
            guard state.phase != .stopped else { return nil }
            state.lastObserver += 1
            state.observers[state.lastObserver] = observer
            return state.lastObserver
        }
        guard let number else {
            observer.finish()
            return stream
        }
        observer.onTermination = { [weak self] _ in
            _ = self?.state.withLock { $0.observers.removeValue(forKey: number) }
        }
        return stream
    }

    // MARK: The thread's side

    /// The descriptor that becomes readable when there are requests for the peer's thread.
    var descriptor: CInt { bell.descriptor }

    /// Whether a request to stop is waiting in the mailbox, because the task that called
    /// `Peer.run()` was cancelled.
    var hasStopRequest: Bool {
        state.withLock {
            $0.requests.contains { if case .input(.stop) = $0 { true } else { false } }
        }
    }

    func takeOwnershipOfPeerFiles() -> PeerFiles? { files.withLock { $0.take() } }

    func drainRequests() -> [PeerRequest] {
        bell.reset()
        return state.withLock { state in
            defer { state.requests = [] }
            return state.requests
        }
    }

    func publish(_ status: PeerStatus) {
        let observers = state.withLock { state in
            defer { state.status = status }
            return state.status == status ? [] : Array(state.observers.values)
        }
        for observer in observers { observer.yield(status) }
    }

    /// Marks the peer as stopped, which fails all pending and future requests and ends the status
    /// streams.
    func close() {
        _ = takeOwnershipOfPeerFiles()
        var last = status
        last.leader = nil
        last.isLeader = false
        publish(last)
        let (pending, observers) = state.withLock { state in
            state.phase = .stopped
            defer {
                state.requests = []
                state.observers = [:]
            }
            return (state.requests, state.observers.values)
        }
        for request in pending { request.failAsStopped() }
        for observer in observers { observer.finish() }
    }
}

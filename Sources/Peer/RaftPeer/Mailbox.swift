internal import Raft
internal import RaftAuthentication
internal import RaftConfiguration
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// The server of the library, whose state machine has a thread of its own.
typealias LibraryServer = EmbeddedServer<DetachedMachine>

/// A request to the peer's thread, of a task or of the state machine's thread.
enum Request: Sendable {
    case propose(Proposal)
    case read(MachineThread.Reader)
    case lead(Leadership)
    /// The work has returned, or no longer waits.
    case release(Leadership)
    case reload(ReloadedFiles)
    case input(LibraryServer.Input)
    /// The peer cannot go on.
    case fail(PeerError)

    /// Answers the request after the peer has stopped.
    func refuse() {
        switch self {
        case .propose(let proposal): proposal.response.fail(PeerError.stopped)
        case .read(let reader): reader(.failure(.stopped))
        case .lead(let leadership): leadership.term.fail(PeerError.stopped)
        case .release, .reload, .input, .fail: break
        }
    }
}

/// What `reload` has read.
struct ReloadedFiles: Sendable {
    let configuration: ClusterConfiguration
    var change: ConfigurationChange
    let keys: KeyRing?

    var inputs: [ServerInput] {
        [.configurationRead(change)] + (keys.map { [.keysRead($0)] } ?? [])
    }
}

/// Everything that the tasks share with the peer's thread.
final class Mailbox: Sendable {
    private enum Phase { case prepared, running, stopped }

    private struct State {
        var phase = Phase.prepared
        var status: PeerStatus
        var requests: [Request] = []
        var observers: [Int: AsyncStream<PeerStatus>.Continuation] = [:]
        var lastObserver = 0
    }

    private let state: Locked<State>
    private let files: Locked<PeerFiles?>
    private let bell: Bell

    init(_ files: consuming PeerFiles) throws {
        let status = PeerStatus(term: files.storage.state.term)
        bell = try Bell()
        state = Locked(State(status: status))
        self.files = Locked(files)
    }

    // MARK: The tasks' side

    var status: PeerStatus { state.withLock { $0.status } }

    /// Notes the call of `run`, which must be the first.
    func start() throws {
        try state.withLock { state in
            guard state.phase != .running else { throw PeerError.alreadyRunning }
            guard state.phase != .stopped else { throw PeerError.stopped }
            state.phase = .running
        }
    }

    /// Posts a request that may wait for `run`; false if the peer has stopped.
    func post(_ request: Request) -> Bool { post(request, mayWait: true) != .stopped }

    /// Posts a request that only a running peer takes.
    func ask(_ request: Request) throws {
        switch post(request, mayWait: false) {
        case .prepared: throw PeerError.notLeader(nil)
        case .running: break
        case .stopped: throw PeerError.stopped
        }
    }

    private func post(_ request: Request, mayWait: Bool) -> Phase {
        let (phase, isFirst) = state.withLock { state in
            guard state.phase == .running || state.phase == .prepared && mayWait else {
                return (state.phase, false)
            }
            state.requests.append(request)
            return (state.phase, state.requests.count == 1)
        }
        if isFirst { bell.ring() }
        return phase
    }

    func observe() -> AsyncStream<PeerStatus> {
        let (stream, observer) = AsyncStream.makeStream(
            of: PeerStatus.self, bufferingPolicy: .bufferingNewest(1))
        let number: Int? = state.withLock { state in
            // No task reads the stream yet, so this resumes nothing under the lock.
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

    /// The descriptor to wait on: readable when there are requests.
    var descriptor: CInt { bell.descriptor }

    /// Whether `run` was cancelled, if the requests were not taken yet.
    var isAskedToStop: Bool {
        state.withLock {
            $0.requests.contains { if case .input(.stop) = $0 { true } else { false } }
        }
    }

    func takeFiles() -> PeerFiles? { files.withLock { $0.take() } }

    func takeRequests() -> [Request] {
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

    /// Refuses all present and later requests.
    func close() {
        _ = takeFiles()
        var last = status
        last.leader = nil
        last.isLeader = false
        publish(last)
        let (left, observers) = state.withLock { state in
            state.phase = .stopped
            defer {
                state.requests = []
                state.observers = [:]
            }
            return (state.requests, state.observers.values)
        }
        for request in left { request.refuse() }
        for observer in observers { observer.finish() }
    }
}

internal import Raft
internal import RaftHost
internal import RaftPOSIX
internal import RaftServer
internal import RaftStorage

/// A request of a task to the peer's thread.
enum Request<Machine: StateMachine>: Sendable {
    case propose([UInt8], Promise<[UInt8]>)
    case read(@Sendable (Result<Machine, PeerError>) -> Void)
    case readLocally(@Sendable (Machine) -> Void)
    case lead(Leadership)
    /// The work has returned, or no longer waits.
    case release(Leadership)
    case reload([ServerInput])
    case stop

    /// Answers the request after the peer has stopped with this state machine.
    func refuse(with machine: Machine) {
        switch self {
        case .propose(_, let response): response.fail(PeerError.stopped)
        case .read(let reader): reader(.failure(.stopped))
        case .readLocally(let reader): reader(machine)
        case .lead(let leadership): leadership.term.fail(PeerError.stopped)
        case .release, .reload, .stop: break
        }
    }
}

/// Everything that the tasks share with the peer's thread.
final class Mailbox<Machine: StateMachine>: Sendable {
    private enum Phase { case prepared, running, stopped }

    private struct State {
        var phase = Phase.prepared

        /// The initial state machine, and after the stop the last one.
        ///
        /// A current copy would make the next `apply` copy the whole state.
        var machine: Machine
        var status: PeerStatus
        var requests: [Request<Machine>] = []
        var observers: [Int: AsyncStream<PeerStatus>.Continuation] = [:]
        var lastObserver = 0
    }

    private let state: Locked<State>
    private let files: Locked<PeerFiles?>
    private let bell: Bell

    init(_ machine: Machine, _ files: consuming PeerFiles) throws {
        let status = PeerStatus(term: files.storage.state.term)
        bell = try Bell()
        state = Locked(State(machine: machine, status: status))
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
    func post(_ request: Request<Machine>) -> Bool { post(request, mayWait: true) != .stopped }

    /// Posts a request that only a running peer takes.
    func ask(_ request: Request<Machine>) throws {
        switch post(request, mayWait: false) {
        case .prepared: throw PeerError.notLeader(nil)
        case .running: break
        case .stopped: throw PeerError.stopped
        }
    }

    func readLocally(_ reader: @escaping @Sendable (Machine) -> Void) {
        if post(.readLocally(reader), mayWait: false) != .running { reader(machine) }
    }

    private func post(_ request: Request<Machine>, mayWait: Bool) -> Phase {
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

    var machine: Machine { state.withLock { $0.machine } }

    /// Whether `run` was cancelled, if the requests were not taken yet.
    var isAskedToStop: Bool {
        state.withLock { $0.requests.contains { if case .stop = $0 { true } else { false } } }
    }

    func takeFiles() -> PeerFiles? { files.withLock { $0.take() } }

    func takeRequests() -> [Request<Machine>] {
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

    /// Refuses all present and later requests, and keeps the last state machine, if there is one.
    func close(with machine: Machine?) {
        _ = takeFiles()
        var last = status
        (last.leader, last.isLeader) = (nil, false)
        publish(last)
        let (left, machine, observers) = state.withLock { state in
            (state.phase, state.machine) = (.stopped, machine ?? state.machine)
            defer { (state.requests, state.observers) = ([], [:]) }
            return (state.requests, state.machine, state.observers.values)
        }
        for request in left { request.refuse(with: machine) }
        for observer in observers { observer.finish() }
    }
}

internal import Raft
internal import RaftPOSIX
internal import RaftServer

/// The thread that owns the user's state machine, from the creation of a peer until its release.
///
/// Nothing else touches the state machine. So it is never copied, and however slow it is, the peer's
/// thread goes on. The server decides what is queued here (`MachineQueue`).
///
/// It is not generic, because the runtime would look the types up for every command.
final class MachineThread: Sendable {
    typealias Reader = @Sendable (Result<any StateMachine, PeerError>) -> Void

    enum Job: Sendable {
        /// A job of the server, and the caller that waits for its response, if any.
        case server(MachineJob, Promise<[UInt8]>? = nil)
        case read(Reader)
        case call(@Sendable () -> Void)

        /// Ends a job that will never be done, because the peer stops.
        fileprivate func drop() {
            switch self {
            case .server(_, let response): response?.fail(PeerError.outcomeUnknown)
            case .read(let reader): reader(.failure(.stopped))
            case .call(let body): body()
            }
        }
    }

    private struct State {
        /// The initial state machine, until the thread takes it: a closure would keep a copy.
        var worker: Worker?
        var jobs: ArraySlice<Job> = []

        /// The readers that accept an old state, and so go before the jobs.
        var localReaders: ArraySlice<@Sendable (any StateMachine) -> Void> = []
        var activity: MachineActivity? = MachineActivity()
        var isReleased = false
    }

    private let state: Locked<State>
    private let wakeup = Wakeup()

    /// Starts the thread, which restores the snapshot first, if there is one.
    init(
        _ machine: any StateMachine, restoring snapshot: Snapshot?,
        tell: @escaping @Sendable (Request) -> Void
    ) throws {
        state = Locked(State(worker: Worker(machine: machine, saved: snapshot, tell: tell)))
        try SystemThread.startWithoutSignals { [state, wakeup] in
            guard var worker = state.withLock({ $0.worker.take() }) else { return }
            while worker.work(on: state, wakeup) {}
        }
    }

    deinit {
        state.withLock { $0.isReleased = true }
        wakeup.ring()
    }

    /// Where the thread is; `nil` if it is idle.
    var activity: MachineActivity? { state.withLock { $0.activity } }

    func add(_ jobs: [Job]) {
        state.withLock { $0.jobs += jobs }
        wakeup.ring()
    }

    func readLocally(_ reader: @escaping @Sendable (any StateMachine) -> Void) {
        state.withLock { $0.localReaders.append(reader) }
        wakeup.ring()
    }

    /// Drops the jobs that wait, and calls `body` when the present one is done.
    func stop(then body: @escaping @Sendable () -> Void) {
        let dropped = state.withLock { state in
            defer { state.jobs = [] }
            return state.jobs
        }
        for job in dropped { job.drop() }
        add([.call(body)])
    }

    /// The thread's own side.
    private struct Worker {
        var machine: any StateMachine

        /// The snapshot of the data directory, until it is restored.
        var saved: Snapshot?
        let tell: @Sendable (Request) -> Void

        /// Whether the state machine has refused a snapshot, so that no later job fits its state.
        var isLost = false
        var activity = MachineActivity()

        /// How much more time the local readers have had than the jobs, since a job began to wait.
        var readersAhead = Duration.zero

        /// Does the next piece of work, or waits for one; false if none can come.
        mutating func work(on state: Locked<State>, _ wakeup: Wakeup) -> Bool {
            if let snapshot = saved.take() { restore(snapshot, from: "in the data directory") }
            activity.call += 1
            let (reader, job, isReleased) = state.withLock { state in
                if state.jobs.isEmpty { readersAhead = .zero }
                let mayRead = !state.localReaders.isEmpty && readersAhead < .milliseconds(10)
                let reader = mayRead ? state.localReaders.popFirst() : nil
                let job = reader == nil ? state.jobs.popFirst() : nil
                state.localReaders.releaseRemoved()
                state.jobs.releaseRemoved()
                state.activity = reader == nil && job == nil ? nil : activity
                return (reader, job, state.isReleased)
            }
            if let reader {
                let start = Instant.now
                reader(machine)
                readersAhead += Instant.now - start
            } else if let job {
                let start = readersAhead > .zero ? Instant.now : nil
                if isLost { job.drop() } else { perform(job) }
                if let start { readersAhead = max(.zero, readersAhead - (Instant.now - start)) }
            } else {
                if isReleased { return false }
                wakeup.wait()
            }
            return true
        }

        private mutating func perform(_ job: Job) {
            switch job {
            case .server(.apply(let command, let position), let caller):
                let response = machine.apply(command, at: position)
                activity.lastApplied = position.index
                caller?.resolve(.success(response))
            case .server(.restore(let snapshot), _): restore(snapshot, from: "of the leader")
            case .server(.takeSnapshot(let last), _):
                let snapshot = Snapshot(last: last, data: machine.snapshot())
                // Restoring every snapshot would double its time and memory.
                if snapshot.data.isEmpty, type(of: machine).init(snapshot: []) == nil {
                    return tell(.input(.snapshotRefused(snapshot)))
                }
                tell(.input(.peer(.event(.snapshotTaken(snapshot)))))
            case .server(.report(let progress), _):
                activity.lastApplied = progress.position.index
                tell(.input(.reached(progress)))
            case .read(let reader): reader(.success(machine))
            case .call(let body): body()
            }
        }

        private mutating func restore(_ snapshot: Snapshot, from origin: String) {
            if let restored = type(of: machine).init(snapshot: snapshot.data) {
                activity.lastApplied = snapshot.last.index
                return machine = restored
            }
            isLost = true
            let reason =
                "\(type(of: machine)) refuses the snapshot \(origin); run the same state machine on all "
                + "peers, and let it read the snapshots of its earlier versions"
            tell(.fail(.failed(reason)))
        }
    }
}

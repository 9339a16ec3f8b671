internal import Raft
internal import RaftPOSIX
internal import RaftServer

/// The thread that owns the user's state machine for the whole lifetime of a `Peer`.
///
/// No other thread touches the state machine. So it is never copied, and a slow state machine does
/// not hold up the peer's thread. The server's `StateMachineQueue` decides which jobs are queued
/// here.
///
/// The thread has one queue for jobs, such as applying a command or taking a snapshot, and one for
/// calls of `readLocally`. Jobs run in order. Local reads normally go first, but must not starve
/// the jobs. So reads have to wait once they have used 10 ms more than the jobs have. For example,
/// after a local read of 50 ms, waiting jobs run for about 40 ms before the next local read starts.
/// A watch is a local read that is repeated after each batch of jobs that changes the state.
///
/// This class is not generic, because the runtime would have to look up type metadata for every
/// command.
final class StateMachineThread: Sendable {
    typealias Reader = @Sendable (Result<any StateMachine, PeerError>) -> Void
    typealias LocalReader = @Sendable (any StateMachine) -> Void

    enum Job: Sendable {
        /// A job that the server has requested.
        ///
        /// If a `propose` call is waiting for the job's response, the job carries that call's
        /// promise.
        case server(StateMachineJob, Promise<[UInt8]>? = nil)
        case read(Reader)
        case call(@Sendable () -> Void)

        fileprivate var changesState: Bool {
            switch self {
            case .server(.apply, _), .server(.restore, _): true
            default: false
            }
        }

        /// Discards a job without using the state machine, because the peer is stopping.
        ///
        /// A proposal or read that waits for the job fails. The closure of a `.call` job is still
        /// run.
        fileprivate func abandon() {
            switch self {
            case .server(_, let response): response?.fail(PeerError.outcomeUnknown)
            case .read(let reader): reader(.failure(.stopped))
            case .call(let body): body()
            }
        }
    }

    private struct JobQueueState {
        /// The worker and its initial state machine, held here until the thread starts.
        ///
        /// If the thread's closure captured the state machine instead, it would keep a copy alive.
        var worker: Worker?
        var jobs: ArraySlice<Job> = []

        /// The pending calls of `readLocally`, which may run before the queued jobs because they
        /// accept an outdated state.
        var localReaders: ArraySlice<LocalReader> = []

        /// The watches whose task has asked for the next value, and that wait for `admissionTime`.
        var newWatches: [LocalReader] = []
        var admissionTime = Instant.zero

        /// The local reads that wait for a change of the state, by the identity of their promise.
        var watches: [ObjectIdentifier: LocalReader] = [:]
        var activity: StateMachineActivity? = StateMachineActivity()
        var hasPeerStopped = false
        var isReleased = false

        /// Queues the new watches, but at most 10,000 a second.
        ///
        /// Waking a hundred tasks after every command would take longer than replicating it. So
        /// such tasks get a value every 10 ms, and skip the values in between.
        mutating func admitNewWatches() {
            guard !newWatches.isEmpty, case let now = Instant.now, now >= admissionTime else {
                return
            }
            admissionTime = now + .microseconds(100 * newWatches.count)
            localReaders += newWatches
            newWatches = []
        }

        mutating func queueWatches() {
            localReaders += watches.values
            watches.removeAll(keepingCapacity: true)
        }
    }

    private let state: Locked<JobQueueState>
    private let wakeup = WakeupCondition()

    /// Starts the thread, which first restores the state machine from the snapshot, if there is
    /// one.
    init(
        _ stateMachine: any StateMachine, restoring snapshot: Snapshot?,
        post: @escaping @Sendable (PeerRequest) -> Void
    ) throws {
        state = Locked(
            JobQueueState(
                worker: Worker(stateMachine: stateMachine, initialSnapshot: snapshot, post: post))
        )
        try SystemThread.startWithoutSignals { [state, wakeup] in
            guard var worker = state.withLock({ $0.worker.take() }) else { return }
            while worker.runNextJobOrRead(from: state, wakeup) {}
        }
    }

    deinit {
        state.withLock { $0.isReleased = true }
        wakeup.wake()
    }

    /// The thread's current progress, which lets the server detect a blocked state machine.
    ///
    /// The value is `nil` while the thread is idle.
    var activity: StateMachineActivity? { state.withLock { $0.activity } }

    func enqueue(_ jobs: [Job]) {
        state.withLock { [state] in
            $0.jobs += jobs
            guard jobs.contains(where: \.changesState) else { return }
            $0.jobs.append(.call { state.withLock { $0.queueWatches() } })
        }
        wakeup.wake()
    }

    func readLocally(_ reader: @escaping LocalReader) {
        state.withLock { $0.localReaders.append(reader) }
        wakeup.wake()
    }

    /// Calls `check` soon, and again after each change of the state, until it returns a value.
    ///
    /// The result is `nil` if the task is cancelled or the peer stops before that.
    func firstResult<Value: Sendable>(
        of check: @escaping @Sendable (any StateMachine) -> Value?
    ) async -> Value? {
        let result = Promise<Value>()
        let id = ObjectIdentifier(result)
        @Sendable func read(_ stateMachine: any StateMachine) {
            if let value = check(stateMachine) { return result.resolve(.success(value)) }
            let hasPeerStopped = state.withLock { state in
                // Nobody would remove the watch of a task that was cancelled during the check.
                if !state.hasPeerStopped, !result.isResolved { state.watches[id] = read }
                return state.hasPeerStopped
            }
            if hasPeerStopped { result.fail(PeerError.stopped) }
        }
        let isFirst = state.withLock { state in
            state.newWatches.append(read)
            return state.newWatches.count == 1
        }
        if isFirst { wakeup.wake() }
        return try? await result.value {
            result.fail(CancellationError())
            _ = state.withLock { $0.watches.removeValue(forKey: id) }
        }
    }

    /// Abandons all queued jobs, ends the watches, and calls `body` on the thread once the current
    /// job has finished.
    func stop(then body: @escaping @Sendable () -> Void) {
        let dropped = state.withLock { state in
            state.hasPeerStopped = true
            state.queueWatches()
            defer { state.jobs = [] }
            return state.jobs
        }
        for job in dropped { job.abandon() }
        enqueue([.call(body)])
    }

    /// The state machine, together with the other data that only its thread may access.
    private struct Worker {
        var stateMachine: any StateMachine

        /// The snapshot from the data directory, or `nil` if there is none or it has been restored.
        var initialSnapshot: Snapshot?
        /// Posts a request to the peer's thread.
        let post: @Sendable (PeerRequest) -> Void

        /// Whether the state machine has rejected a snapshot.
        ///
        /// All later jobs are then abandoned, because they assume the state in that snapshot.
        var hasRejectedSnapshot = false
        var activity = StateMachineActivity()

        /// How much more time the thread has spent on local reads than on jobs.
        ///
        /// This keeps slow reads from starving the jobs. It is reset whenever no job is waiting.
        var excessReadTime = Duration.zero

        /// Runs the next job or local read, or waits until one arrives.
        ///
        /// The result is `false` when the thread should exit, because nothing is queued and the
        /// `StateMachineThread` has been deallocated.
        mutating func runNextJobOrRead(from state: Locked<JobQueueState>, _ wakeup: WakeupCondition)
            -> Bool
        {
            if let snapshot = initialSnapshot.take() {
                restore(snapshot, from: "in the data directory")
            }
            activity.callNumber += 1
            let (reader, job, isReleased) = state.withLock { state in
                state.admitNewWatches()
                if state.jobs.isEmpty { excessReadTime = .zero }
                let mayRead = !state.localReaders.isEmpty && excessReadTime < .milliseconds(10)
                let reader = mayRead ? state.localReaders.popFirst() : nil
                let job = reader == nil ? state.jobs.popFirst() : nil
                state.localReaders.releaseRemovedElements()
                state.jobs.releaseRemovedElements()
                let isIdle = reader == nil && job == nil
                state.activity = isIdle ? nil : activity
                return (reader, job, state.isReleased)
            }
            if let reader {
                let start = Instant.now
                reader(stateMachine)
                excessReadTime += Instant.now - start
            } else if let job {
                let start = excessReadTime > .zero ? Instant.now : nil
                if hasRejectedSnapshot { job.abandon() } else { perform(job) }
                if let start { excessReadTime = max(.zero, excessReadTime - (Instant.now - start)) }
            } else {
                if isReleased { return false }
                wakeup.wait(
                    until: state.withLock { $0.newWatches.isEmpty ? nil : $0.admissionTime })
            }
            return true
        }

        private mutating func perform(_ job: Job) {
            switch job {
            case .server(.apply(let command, let position), let caller):
                let response = stateMachine.apply(command, at: position)
                activity.lastApplied = position.index
                caller?.resolve(.success(response))
            case .server(.restore(let snapshot), _): restore(snapshot, from: "of the leader")
            case .server(.takeSnapshot(let last), _):
                let snapshot = Snapshot(last: last, data: stateMachine.snapshot())
                // Only an empty snapshot is tested, because restoring every one would double the
                // time and memory that a snapshot takes.
                if snapshot.data.isEmpty, type(of: stateMachine).init(snapshot: []) == nil {
                    return post(.input(.snapshotRefused(snapshot)))
                }
                post(.input(.peer(.event(.snapshotTaken(snapshot)))))
            case .server(.report(let progress), _):
                activity.lastApplied = progress.position.index
                post(.input(.stateMachineReached(progress)))
            case .read(let reader): reader(.success(stateMachine))
            case .call(let body): body()
            }
        }

        private mutating func restore(_ snapshot: Snapshot, from origin: String) {
            if let restored = type(of: stateMachine).init(snapshot: snapshot.data) {
                activity.lastApplied = snapshot.last.index
                return stateMachine = restored
            }
            hasRejectedSnapshot = true
            let reason =
                "\(type(of: stateMachine)) refuses the snapshot \(origin); run the same state machine on all "
                + "peers, and let it read the snapshots of its earlier versions"
            post(.fail(.failed(reason)))
        }
    }
}

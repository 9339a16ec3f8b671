package import Raft
internal import RaftWire

/// The server of the library and of `raftlab`: a peer whose clients and whose work are in its own
/// process.
package struct EmbeddedServer<Machine: StateMachine>: Server {
    package enum Input: Hashable, Sendable {
        case peer(ServerInput)
        case command([UInt8], ticket: UInt64)
        case read(ticket: UInt64)
        /// A ``DetachedMachine`` has come to this ``MachineJob/report(_:)``.
        case reached(MachineProgress)
        /// A sample of its thread, several times a second; `nil` if it is idle.
        case sampled(MachineActivity?)
        /// It has taken this snapshot, and cannot restore it.
        case snapshotRefused(Snapshot)
        /// The work should run in each leadership, and tells of its ends with ``workFinished(error:)``.
        case workExpected
        /// The work has returned or thrown before it saw a cancellation.
        case workFinished(error: String?)
        /// Work waits for the lease, until ``LeaseOrder/start(_:cancelAt:)``.
        case workWaits
        /// The work has returned, or no longer waits.
        case workEnded
        /// The peer hands over, and then stops (``Actions/hasStopped``).
        case stop
    }

    package struct Actions: HeldActions {
        package internal(set) var orders: [LeaseOrder] = []
        package var peer = ServerActions()

        /// The jobs for a ``DetachedMachine``; the answers count as given after these jobs.
        package internal(set) var jobs: [MachineJob] = []
        package internal(set) var answers: [ClientAnswer] = []
        package internal(set) var hasStopped = false

        package init() {}

        package var exit: Actions? {
            var exit = Actions()
            exit.hasStopped = true
            return hasStopped ? exit : nil
        }

        package mutating func takeUrgent() -> Actions? {
            guard !orders.isEmpty else { return nil }
            var urgent = Actions()
            swap(&urgent.orders, &orders)
            return urgent
        }
    }

    package var peer: RaftServer<Machine>
    private var work = LeaderWork()
    private var attempts: WorkAttempts?
    private var health = StateMachineHealth()

    package init(_ peer: RaftServer<Machine>) { self.peer = peer }

    package var deadline: Instant {
        @_specialize(where Machine == DetachedMachine)
        get { peer.deadline.orEarlier(work.deadline(of: peer.node)) }
    }

    package static func input(_ input: ServerInput) -> Input { .peer(input) }

    package mutating func handle(
        _ inputs: [Input], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput<Actions> {
        var turn = peer.beginTurn(at: now, using: &generator)
        let order = begin(with: inputs, &turn)
        peer.finish(&turn, using: &generator)
        return end(&turn, with: order)
    }

    @_specialize(where Machine == DetachedMachine)
    private mutating func begin(with inputs: [Input], _ turn: inout Turn) -> LeaseOrder? {
        let now = turn.now
        for input in inputs {
            take(input, &turn)
            peer.work = work.state
            turn.input += 1
        }
        reportWork(at: now)
        peer.plan(&turn)
        let mayStart = peer.hasAllConfirmed && now >= attempts?.failures.pauseEnd ?? now
        let order = work.follow(peer.node, isWanted: peer.wantsWork, mayStart: mayStart, &turn)
        if case .start(let term, _) = order { peer.noteWorkStarted(in: term, at: now) }
        attempts?.follow(work, peer.node, at: now)
        reportWork(at: now)
        return order
    }

    @_specialize(where Machine == DetachedMachine)
    private func end(_ turn: inout Turn, with order: LeaseOrder?) -> ServerOutput<Actions> {
        var actions = Actions()
        if let order { actions.orders = [order] }
        actions.jobs = turn.machineJobs
        actions.answers = turn.answers
        actions.hasStopped = peer.hasLeft
        return turn.end(adding: actions)
    }

    private mutating func reportWork(at now: Instant) {
        peer.work = work.state
        var fitness = Fitness(isWarming ? .warming : .cold, failure: attempts?.failures.last)
        fitness.hasFailedLately = now < attempts?.failures.unpreferredUntil ?? now
        peer.fitness = work.state == .stuck ? .unable(.stuck) : fitness
    }

    /// Whether the work would have to wait for the state machine.
    ///
    /// Once a leader has served, a slow state machine costs it no leadership.
    private var isWarming: Bool {
        let isSlow = health.isLagging || health.isBlocked
        guard !peer.node.isLeader else { return isSlow && !peer.hasAllConfirmed && !peer.isSealed }
        return isSlow || !peer.hasCaughtUp && peer.isDetached && peer.node.log.last != .zero
    }

    private mutating func finishWork(error: String?, _ turn: inout Turn) {
        // A proposal can fail for a lost leadership before the cancellation reaches the work.
        guard error == nil || work.runs(at: turn.now) && peer.wantsWork, peer.node.isLeader else {
            return
        }
        attempts?.finish(in: peer.node.durable.term, error: error, &turn)
        if error != nil { peer.resign() }
    }

    private mutating func take(_ input: Input, _ turn: inout Turn) {
        switch input {
        case .peer(let input): if let query = peer.take(input, &turn) { answer(query, &turn) }
        case .command(let command, let ticket): peer.propose(command, ticket: ticket, &turn)
        case .read(let ticket): peer.read(ticket: ticket, &turn)
        case .reached(let progress): peer.replica?.queue?.note(progress)
        case .sampled(let activity): health.note(activity, committed: peer.node.commitIndex, &turn)
        case .snapshotRefused(let snapshot): peer.take(snapshot, isRefused: true, &turn)
        case .workExpected: attempts = WorkAttempts(at: turn.now)
        case .workFinished(let error): finishWork(error: error, &turn)
        case .workWaits: work.wait()
        case .workEnded: work.end()
        case .stop: if !peer.isStopping { peer.leave(&turn) }
        }
    }

    private mutating func answer(_ query: ClientQuery, _ turn: inout Turn) {
        switch query {
        case .state(let asksForLease, let client):
            var state = peer.state(at: turn.now)
            state.command = attempts?.report(peer.fitness, at: turn.now)
            state.stateMachine = health.isBlocked ? .blocked : isWarming ? .warming : nil
            if peer.snapshots.isRefused || peer.isSnapshotTooLarge {
                state.stateMachine = state.stateMachine ?? .snapshotFails
            }
            peer.reply(state, withLease: asksForLease, to: client, &turn)
        case .metrics(let line, let client):
            peer.reply(peer.prometheus(at: turn.now), afterLine: line, to: client, &turn)
        case .store(_, let client): peer.reply(.noStore, to: client, &turn)
        }
    }
}

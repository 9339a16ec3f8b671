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

    package init(_ peer: RaftServer<Machine>) { self.peer = peer }

    package var deadline: Instant { peer.deadline.orEarlier(work.deadline(of: peer.node)) }

    package static func input(_ input: ServerInput) -> Input { .peer(input) }

    package mutating func handle(
        _ inputs: [Input], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput<Actions> {
        var (turn, actions) = (peer.beginTurn(at: now, using: &generator), Actions())
        for input in inputs {
            take(input, &turn)
            reportWork()
            turn.input += 1
        }
        peer.plan(&turn)
        if let order = work.follow(
            peer.node, isWanted: peer.wantsWork, mayStart: peer.hasAllConfirmed, &turn)
        {
            actions.orders.append(order)
            if case .start(let term, _) = order { peer.noteWorkStarted(in: term, at: now) }
        }
        reportWork()
        peer.finish(&turn, using: &generator)
        (actions.jobs, actions.answers) = (turn.machineJobs, turn.answers)
        actions.hasStopped = peer.hasLeft
        return turn.end(adding: actions)
    }

    private mutating func reportWork() {
        peer.work = work.state
        peer.fitness = work.state == .stuck ? .unable(.stuck) : Fitness()
    }

    private mutating func take(_ input: Input, _ turn: inout Turn) {
        switch input {
        case .peer(let input): if let query = peer.take(input, &turn) { answer(query, &turn) }
        case .command(let command, let ticket): peer.propose(command, ticket: ticket, &turn)
        case .read(let ticket): peer.read(ticket: ticket, &turn)
        case .reached(let progress): peer.replica?.queue?.note(progress)
        case .workWaits: work.wait()
        case .workEnded: work.end()
        case .stop: if !peer.isStopping { peer.leave(&turn) }
        }
    }

    private mutating func answer(_ query: ClientQuery, _ turn: inout Turn) {
        switch query {
        case .state(let asksForLease, let client):
            peer.reply(peer.state(at: turn.now), withLease: asksForLease, to: client, &turn)
        case .metrics(let line, let client):
            peer.reply(peer.prometheus(at: turn.now), afterLine: line, to: client, &turn)
        case .store(_, let client): peer.reply(.noStore, to: client, &turn)
        }
    }
}

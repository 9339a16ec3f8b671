package import Raft
internal import RaftWire

/// The server behind the `RaftPeer` library and `raftlab`.
///
/// Its clients and the leader's work run in the same process as the peer.
///
/// This type wraps a ``RaftServer`` and adds what the library needs:
///
/// - Commands and reads arrive as inputs, and their responses leave as actions.
/// - `LeaderWorkController` starts the leader's work (the closure given to `lead`) when the peer
///   holds the lease, and cancels it before the lease ends.
/// - `LeaderWorkAttempts` and `StateMachineHealth` determine the peer's fitness, which is how well
///   it could serve as leader. A peer whose work fails or whose state machine lags hands over to a
///   fitter one.
///
/// `raftd` uses `ServiceServer` instead, which runs the leader's work as a separate process.
package struct EmbeddedServer<Machine: StateMachine>: Server {
    package enum Input: Hashable, Sendable {
        case peer(ServerInput)
        case command([UInt8], ticket: UInt64)
        case read(ticket: UInt64)
        /// The state machine's thread has finished all jobs up to this progress marker (see
        /// ``StateMachineJob/report(_:)``).
        case stateMachineReached(StateMachineProgress)
        /// What the state machine's thread is doing, sampled several times a second.
        ///
        /// `nil` means that the thread is idle.
        case stateMachineSampled(StateMachineActivity?)
        /// The state machine has taken this snapshot, but would not be able to restore it.
        case snapshotRefused(Snapshot)
        /// The application wants its work to run whenever this peer leads.
        ///
        /// It will report the end of each run with ``workFinished(error:)``.
        case workExpected
        /// The leader's work has returned or thrown on its own, without having been cancelled.
        case workFinished(error: String?)
        /// The application has work that is waiting for the lease.
        ///
        /// The work must not run before ``LeaderWorkOrder/start(_:cancelAt:)``.
        case workWaiting
        /// The leader's work has returned, or is no longer waiting for the lease.
        case workEnded
        /// More work has arrived, which has to wait until all earlier work has ended.
        case workQueued(ticket: UInt64)
        /// That work has become the first in the queue, or has been cancelled.
        case workDequeued(ticket: UInt64)
        /// Asks the peer to hand over its leadership and then stop.
        ///
        /// ``Actions/hasStopped`` reports when it has.
        case stop
    }

    package struct Actions: DeferrableActions {
        package internal(set) var orders: [LeaderWorkOrder] = []
        package var peer = ServerActions()

        /// The jobs for the thread of a ``DetachedStateMachine``.
        ///
        /// The responses to clients take effect only after these jobs have run.
        package internal(set) var jobs: [StateMachineJob] = []
        package internal(set) var responses: [ClientResponse] = []
        package internal(set) var hasStopped = false

        package init() {}

        package var exit: Actions? {
            var exit = Actions()
            exit.hasStopped = true
            return hasStopped ? exit : nil
        }

        package mutating func takeUrgentActions() -> Actions? {
            guard !orders.isEmpty else { return nil }
            var urgent = Actions()
            swap(&urgent.orders, &orders)
            return urgent
        }
    }

    package var peer: RaftServer<Machine>
    private var work = LeaderWorkController()
    private var queuedWork = QueuedWorkWatch()
    private var attempts: LeaderWorkAttempts?
    private var health = StateMachineHealth()

    /// The leader that the program is told about, as of the last step.
    package private(set) var trustedLeader: NodeID?

    package init(_ peer: RaftServer<Machine>) { self.peer = peer }

    package var deadline: Instant {
        @_specialize(where Machine == DetachedStateMachine)
        get {
            // A follower that does not probe would otherwise sleep until its election timer.
            let trustEnd = trustedLeader == nil ? nil : peer.node.leaderTrustEnd
            return peer.deadline.orEarlier(work.nextUpdateTime(for: peer.node)).orEarlier(trustEnd)
                .orEarlier(work.state == .ended ? nil : queuedWork.warningTime)
        }
    }

    package static func makeInput(_ input: ServerInput) -> Input { .peer(input) }

    package mutating func runStep(
        _ inputs: [Input], at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> ServerOutput<Actions> {
        var step = peer.beginStep(at: now, using: &generator)
        let order = handleInputs(inputs, &step)
        peer.finishStep(&step)
        step.returnGenerator(to: &generator)
        trustedLeader = peer.node.trustedLeader(at: now)
        return makeOutput(&step, with: order)
    }

    /// Handles the inputs of a step, and returns any resulting order to start or cancel the
    /// leader's work.
    @_specialize(where Machine == DetachedStateMachine)
    private mutating func handleInputs(_ inputs: [Input], _ step: inout ServerStep)
        -> LeaderWorkOrder?
    {
        let now = step.now
        if let term = work.interruptedTerm(at: now) {
            peer.report(.interrupted(in: term))
            reportOutage(.lease, since: work.currentRun?.cancelAt, at: now)
        }
        for input in inputs {
            handleInput(input, &step)
            peer.report(.state(work.state))
            step.finishInput()
        }
        reportWorkStatusToRaftServer(at: now)
        peer.planStep(&step)
        let backoffEnd = attempts?.history.backoffEnd ?? now
        let mayStart = peer.hasAppliedAllAcknowledged && now >= backoffEnd
        if !peer.wantsWork || !peer.node.isLeader { reportOutage(peer.causeOfStop, at: now) }
        let order = work.decideNextOrder(
            peer.node, isWanted: peer.wantsWork, mayStart: mayStart, &step)
        if case .start(let term, _) = order {
            peer.report(.run(.up(since: now), in: term, at: now))
        }
        queuedWork.warnIfOverdue(behind: work.state, isLeader: peer.node.isLeader, &step)
        attempts?.updateReportedState(work, peer.node, at: now)
        reportWorkStatusToRaftServer(at: now)
        return order
    }

    @_specialize(where Machine == DetachedStateMachine)
    private func makeOutput(_ step: inout ServerStep, with order: LeaderWorkOrder?) -> ServerOutput<
        Actions
    > {
        var actions = Actions()
        if let order { actions.orders = [order] }
        actions.jobs = step.stateMachineJobs
        actions.responses = step.responses.map(omittingLostLeader)
        actions.hasStopped = peer.isReadyToExit
        return step.makeOutput(adding: actions)
    }

    /// Keeps a refusal from sending the caller to a leader that this peer has given up on.
    private func omittingLostLeader(from response: ClientResponse) -> ClientResponse {
        guard case .refused(.notLeader) = response.outcome, trustedLeader == nil else {
            return response
        }
        return ClientResponse(ticket: response.ticket, outcome: .refused(.notLeader(nil)))
    }

    /// Begins an outage in `raftctl history`, if the work is running.
    private mutating func reportOutage(
        _ cause: Outage.Cause, since start: Instant? = nil, at now: Instant
    ) {
        guard let term = work.currentRun?.term else { return }
        let down = RunAvailability.down(cause, since: start ?? now, isFromFailedCheck: false)
        peer.report(.run(down, in: term, at: now))
    }

    private mutating func reportWorkStatusToRaftServer(at now: Instant) {
        peer.report(.state(work.state))
        let serviceHealth = serviceHealth
        if let events = attempts?.history.takeEvents() {
            peer.report(.runs(events, serviceHealth, at: now))
        }
        peer.report(.fitness(serviceHealth.fitness(), at: now))
    }

    /// The health of the leader's work, which takes the place of a service in a `RaftPeer`.
    private var serviceHealth: ServiceHealth {
        var health = attempts?.history.health ?? ServiceHealth()
        if isWarming { health.readiness = .warming }
        if work.state == .stuck { health.blocker = .stuck }
        return health
    }

    /// Whether the state machine is so far behind that the leader's work could not start at once on
    /// this peer.
    ///
    /// The value is always false on a leader that has already caught up, so that a slow state
    /// machine does not cost it the leadership.
    private var isWarming: Bool {
        let isSlow = health.isLagging || health.isBlocked
        guard !peer.node.isLeader else {
            return isSlow && !peer.hasAppliedAllAcknowledged && !peer.isLogSealed
        }
        let isCatchingUp =
            !peer.hasCaughtUp && peer.isStateMachineDetached && peer.node.log.last != .zero
        return isSlow || isCatchingUp
    }

    private mutating func finishWork(error: String?, _ step: inout ServerStep) {
        // Ignore an error from work that was about to be cancelled. A proposal can fail because the
        // leadership was lost, before the cancellation has reached the work.
        let isWorkStillWanted = work.isRunning(at: step.now) && peer.wantsWork
        guard error == nil || isWorkStillWanted, peer.node.isLeader else { return }
        attempts?.recordWorkFinished(in: peer.node.durable.term, error: error, &step)
        guard error != nil else { return }
        reportOutage(.failed, at: step.now)
        peer.planResignation()
    }

    /// Begins the shutdown, and with it an outage in `raftctl history`.
    ///
    /// The outage cannot wait for the end of the step, because quick work may have ended by then.
    /// Work that has returned counts as running, so its outage begins here too.
    private mutating func beginShutdown(_ step: inout ServerStep) {
        if let term = work.currentRun?.term ?? attempts?.termOfFinishedWork(peer.node) {
            let down = RunAvailability.down(.stopped, since: step.now, isFromFailedCheck: false)
            peer.report(.run(down, in: term, at: step.now))
        }
        peer.beginShutdown(&step)
    }

    private mutating func handleInput(_ input: Input, _ step: inout ServerStep) {
        switch input {
        case .peer(let input):
            if let query = peer.handle(input, &step) { answerQuery(query, &step) }
        case .command(let command, let ticket): peer.propose(command, ticket: ticket, &step)
        case .read(let ticket): peer.requestLinearizableRead(ticket: ticket, &step)
        case .stateMachineReached(let progress): peer.applyState?.queue?.recordProgress(progress)
        case .stateMachineSampled(let activity):
            health.recordActivitySample(activity, committed: peer.node.commitIndex, &step)
        case .snapshotRefused(let snapshot):
            peer.handleFinishedSnapshot(snapshot, isRefused: true, &step)
        case .workExpected: attempts = LeaderWorkAttempts(at: step.now)
        case .workFinished(let error): finishWork(error: error, &step)
        case .workWaiting: work.markWorkWaitingForLease()
        case .workEnded: work.markWorkEnded()
        case .workQueued(let ticket): queuedWork.addCall(ticket, at: step.now)
        case .workDequeued(let ticket): queuedWork.removeCall(ticket)
        case .stop: if !peer.isStopping { beginShutdown(&step) }
        }
    }

    private mutating func answerQuery(_ query: ClientQuery, _ step: inout ServerStep) {
        switch query {
        case .state(let asksForLease, let client):
            var state = peer.stateReport(at: step.now)
            state.command = attempts?.report(
                peer.addingRecentRuns(to: serviceHealth), peer.node, at: step.now)
            if health.isBlocked {
                state.stateMachineFault = .blocked
            } else {
                state.stateMachineFault = isWarming ? .warming : nil
            }
            if peer.snapshotSchedule.isLastSnapshotUnrestorable || peer.isSnapshotTooLarge {
                state.stateMachineFault = state.stateMachineFault ?? .snapshotFails
            }
            peer.sendStateReport(state, withLease: asksForLease, to: client, &step)
        case .metrics(let line, let client):
            let text =
                peer.metricsBeingRead(afterLine: line, at: step.now)
                ?? peer.prometheusMetrics(at: step.now)
            peer.sendMetricsPage(text, afterLine: line, to: client, &step)
        case .store(_, let client): peer.sendStoreReply(.noStore, to: client, &step)
        }
    }
}

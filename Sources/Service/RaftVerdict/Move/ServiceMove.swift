package import Raft
package import RaftClient
package import RaftWire

/// Moves the service to another machine, waits until it is proven there, and undoes the move if it
/// fails.
///
/// This type does no I/O, so `raftctl` and the simulator run the same code. The caller polls the
/// cluster, passes each view to ``step(_:at:)``, and carries out the action that it gets back.
///
/// Suppose that the service runs on peer 1, and that a bad version is installed on peers 2 and 3.
/// A drain of peer 1 goes through these phases:
///
/// 1. `checking`: nothing is known against peers 2 and 3, so the move may begin.
/// 2. `requesting`: peer 1 is told to drain.
/// 3. `handingOver`: peer 1 stops the service, and peer 2 is elected.
/// 4. `proving`: the service fails on peer 2, and then on peer 3. No successor is left.
/// 5. `lifting`: peer 1 is undrained.
/// 6. `returning`: the leadership is transferred to peer 1, until the service is proven there.
///
/// With `--to`, the request is a transfer, and peer 1 is drained only after the proof, in the phase
/// `draining`. Until then, a failing peer hands the service straight back to peer 1, where it last
/// worked. If peer 1 were drained, the service would go to peer 3 first.
///
/// With `--monitor`, the phase `monitoring` comes last before a success.
///
/// If an operator pauses a peer, the move finishes at once, whatever its phase. See ``PauseTracker``.
package struct ServiceMove: Sendable {
    package enum Goal: Hashable, Sendable {
        /// Drains these peers, and lets the cluster choose where the service goes.
        case drain([NodeID])
        /// Like `drain`, but refuses if the other peers could not reach each other (`drain --all`).
        case vacate([NodeID])
        /// Transfers the leadership to this peer, and gives up at the first failed run.
        case visit(NodeID)
        /// Like `visit`, and then drains the former leader (`drain --to`).
        case drainTo(NodeID, from: NodeID)
    }

    package struct Timeouts: Sendable {
        /// The time for a reply, and for the election of the successor.
        let handOver: Duration

        /// Whether the user has given `--timeout`, which a slow service does not extend.
        let isExplicit: Bool

        /// The time for the service to pass its health check.
        var service: Duration { isExplicit ? handOver : .seconds(30) }

        /// Returns the time for a standby to warm up.
        ///
        /// A rehearsal needs more, because it restarts the standby to which it has to return.
        func warmUp(for goal: Goal) -> Duration {
            goal.isDrain || isExplicit ? service : .seconds(300)
        }

        package init(handOver: Duration, isExplicit: Bool) {
            self.handOver = handOver
            self.isExplicit = isExplicit
        }
    }

    package enum Action: Hashable, Sendable {
        /// Send this request, and pass its reply to ``ServiceMove/handleReply(_:)`` if one arrives.
        case send(Query, to: NodeID)
        /// Wait for ``ServiceMove/pollInterval``.
        case wait
        case finish(MoveOutcome)
    }

    package enum Phase: Hashable, Sendable {
        case checking, requesting, handingOver, proving
        case draining(host: NodeID)
        case monitoring(NodeID)
        case lifting(MoveOutcome)
        case returning(MoveOutcome, to: NodeID)
        case finished(MoveOutcome)
    }

    package static let pollInterval = Duration.milliseconds(100)

    /// How often the service may fail on one successor before a drain gives up.
    ///
    /// With `--on-exit restart`, a failing service stays on its machine, and the other machines are
    /// never tried.
    static let maximumFailuresOnOnePeer = 3

    /// How long a refused transfer is repeated, because a new leader has yet to hear its followers.
    private static let refusalTimeout = Duration.seconds(3)

    /// How long the move waits for a missing report or leader, in case replies were lost.
    private static let incompleteViewTimeout = Duration.seconds(2)

    package let goal: Goal
    let timeouts: Timeouts

    /// How long the service must keep working after its proof, or `nil` if the proof is enough.
    package let monitoringTime: Duration?
    package private(set) var phase = Phase.checking
    private(set) var phaseStart: Instant
    private var handOverDeadline: ServiceDeadline
    var proofDeadline: ProofDeadline
    private(set) var tally = FailureTally()
    package private(set) var pauses: PauseTracker
    private(set) var drains: DrainTracker
    private(set) var isInterrupted = false

    /// The peer that the service is leaving, if the service worked there.
    package private(set) var origin: NodeID?

    /// The peers that this command has drained or tried to drain, and may therefore undrain.
    var ownDrains: [NodeID]

    /// The peers that an earlier command has drained, to which the service cannot return.
    private(set) var earlierDrains: [NodeID] = []

    /// The peer on which the service was proven, and how many runs had failed by then.
    package private(set) var proof: (peer: NodeID, failures: Int)?

    /// The peers that have accepted the request of the current phase.
    private(set) var confirmedPeers: [NodeID] = []

    /// The peer that got the last request, or `nil` once its reply has arrived.
    private var lastRecipient: NodeID?
    private var lastRefusal: ControlReply?
    var nextStayRequest = Instant.zero

    /// Whether the time of `--monitor` is over, and the move waits for a health check to pass.
    var isAwaitingCheck = false

    /// When the previous step was taken, which is before any peer made a report of the current view.
    private(set) var previousStepTime: Instant

    /// When a view last had an agreed leader.
    private(set) var lastAgreement: Instant

    /// When all peers that the goal names last answered, before the move began.
    private var lastContact: Instant

    /// How often the service had failed on `origin` when the return began.
    var failuresBeforeReturn = 0

    /// Creates a move.
    ///
    /// `alreadyDrained` has the peers that the same command has just drained by itself, and `pauses`
    /// has what that command has seen before this move. The wait for a target that does not answer
    /// counts from `targetSilentSince`, if the command has been asking it since then.
    package init(
        _ goal: Goal, _ timeouts: Timeouts, monitoringFor monitoringTime: Duration? = nil,
        alreadyDrained: [NodeID] = [], pauses: PauseTracker = PauseTracker(),
        targetSilentSince: Instant? = nil, at now: Instant
    ) {
        self.monitoringTime = monitoringTime
        self.goal = goal
        self.timeouts = timeouts
        self.pauses = pauses
        drains = DrainTracker(of: goal.peersToDrain, alreadyDrained: alreadyDrained)
        ownDrains = alreadyDrained
        previousStepTime = now
        lastAgreement = now
        lastContact = targetSilentSince ?? now
        phaseStart = now
        handOverDeadline = ServiceDeadline(timeouts.handOver, from: now, extendedWhile: [])
        proofDeadline = ProofDeadline(timeouts, from: now)
    }

    /// The runs that have failed where the service was meant to go.
    package var failedRuns: [FailedRun] { tally.failedRuns.filter { goal.accepts($0.peer) } }

    /// Makes the move give up in its next step, after SIGINT or SIGTERM.
    package mutating func interrupt() { isInterrupted = true }

    /// Records the reply to the last request.
    package mutating func handleReply(_ reply: ControlReply) {
        guard let recipient = lastRecipient.take() else {
            return assertionFailure("each request has at most one reply")
        }
        lastRefusal = reply.isAccepted ? nil : reply
        guard reply.isAccepted else { return }
        confirmedPeers.append(recipient)
        drains.recordAcceptance(by: recipient)
    }

    /// Returns what to do next, given a view that was fetched after the previous action.
    package mutating func step(_ view: ClusterView, at now: Instant) -> Action {
        defer { previousStepTime = now }
        if phase == .checking { tally = FailureTally() }
        tally.record(view, at: now)
        drains.record(view)
        pauses.record(view)
        if view.leaderReport != nil { lastAgreement = now }
        if let peer = pauses.pausedPeer { enter(.finished(outcome(afterPauseOf: peer)), at: now) }
        while true {
            switch decide(view, at: now) {
            case .enter(let next): enter(next, at: now)
            case .act(let action):
                assertInvariants(before: action)
                if case .send(let query, let recipient) = action {
                    lastRecipient = recipient
                    drains.recordRequest(query, to: recipient)
                }
                return action
            }
        }
    }

    /// Returns how things stand when a pause stops the move, or stops its undo.
    private func outcome(afterPauseOf peer: NodeID) -> MoveOutcome {
        let ending: MoveOutcome.Ending =
            switch phase {
            case .checking, .requesting, .handingOver, .proving, .draining, .monitoring:
                .paused(peer)
            case .lifting(let outcome), .returning(let outcome, _), .finished(let outcome):
                outcome.ending
            }
        return MoveOutcome(
            ending: ending, undrained: drains.liftedByMove, stillDrained: drains.stillDrained,
            undrainedByOthers: drains.liftedByOthers, pausedPeer: peer)
    }

    /// What a phase makes of a view: an action for the caller, or a later phase that gets the same
    /// view.
    enum Decision {
        case act(Action)
        case enter(Phase)
    }

    private mutating func decide(_ view: ClusterView, at now: Instant) -> Decision {
        switch phase {
        case .checking: check(view, at: now)
        case .requesting: request(view, at: now)
        case .handingOver: awaitHandOver(view, at: now)
        case .proving: awaitProof(view, at: now)
        case .draining(let host): drainAfterProof(on: host, view, at: now)
        case .monitoring(let host): monitor(host, view, at: now)
        case .lifting(let outcome): liftDrains(outcome, at: now)
        case .returning(let outcome, let origin): bringBack(to: origin, outcome, view, at: now)
        case .finished(let outcome): .act(.finish(outcome))
        }
    }

    private mutating func enter(_ next: Phase, at now: Instant) {
        phase = next
        phaseStart = now
        confirmedPeers = []
        lastRefusal = nil
        lastRecipient = nil
        handOverDeadline = ServiceDeadline(
            timeouts.handOver, from: now, extendedWhile: timeouts.isExplicit ? [] : [.stopping])
        let watch: Duration = if case .monitoring = next { monitoringTime ?? .zero } else { .zero }
        proofDeadline = ProofDeadline(timeouts, from: now + watch)
    }

    private func assertInvariants(before action: Action) {
        switch action {
        case .send(.undrain, let peer): assert(ownDrains.contains(peer), "earlier drains stay")
        case .send(.drain, let peer): assert(goal.peersToDrain.contains(peer))
        case .finish(let outcome) where outcome.isSuccess:
            assert(outcome.undrained.isEmpty, "a successful move undoes nothing")
            assert(outcome.ending == .proven || failedRuns.isEmpty, "a failure needs a proof")
        case .send, .wait, .finish: break
        }
    }
}

// The phases of a move that goes well.
extension ServiceMove {
    /// Ends the move, and leaves any drain in place.
    func finish(_ ending: MoveOutcome.Ending) -> Decision {
        .enter(.finished(MoveOutcome(ending: ending, undrainedByOthers: drains.liftedByOthers)))
    }

    /// Ends the move, and undoes it.
    func giveUp(_ ending: MoveOutcome.Ending) -> Decision {
        .enter(.lifting(MoveOutcome(ending: ending)))
    }

    /// Waits until the service could start at once where it is meant to go.
    private mutating func check(_ view: ClusterView, at now: Instant) -> Decision {
        guard !isInterrupted else { return giveUp(.interrupted) }
        let silent = goal.namedPeers.filter { view.report(of: $0) == nil }
        guard silent.isEmpty else {
            // A rehearsal goes on to the next machine, however long `--timeout` is.
            let limit = goal.isDrain ? timeouts.handOver : Self.incompleteViewTimeout
            return now < lastContact + limit ? .act(.wait) : giveUp(.unreachable(silent))
        }
        lastContact = now
        // Without an agreed leader, the view does not show the successors.
        if view.leaderReport == nil, now < lastAgreement + Self.incompleteViewTimeout {
            return .act(.wait)
        }
        if let blocker = goal.blocker(in: view) {
            let isWarming = blocker.code == .standbysWarming || blocker.code == .stateMachineWarming
            guard isWarming, now < phaseStart + timeouts.warmUp(for: goal) else {
                // The reply of the only able successor may just have been lost.
                let isCertain = view.isComplete || now >= phaseStart + Self.incompleteViewTimeout
                return isCertain ? giveUp(.blocked(blocker)) : .act(.wait)
            }
            return .act(.wait)
        }
        if let leader = view.leaderReport ?? view.reports.first(where: \.holdsLease),
            !goal.accepts(leader.id), view.isServiceWorking(on: leader)
        {
            origin = leader.id
        }
        earlierDrains = goal.peersToDrain.filter {
            view.report(of: $0)?.isDrained == true && !ownDrains.contains($0)
        }
        return .enter(.requesting)
    }

    private mutating func request(_ view: ClusterView, at now: Instant) -> Decision {
        guard !isInterrupted else { return giveUp(.interrupted) }
        if let target = goal.target { return requestTransfer(to: target, view, at: now) }
        return requestDrains(view, at: now) ?? .enter(.handingOver)
    }

    /// Returns the next step of draining the goal's peers, or `nil` once all have confirmed that.
    mutating func requestDrains(_ view: ClusterView, at now: Instant) -> Decision? {
        ownDrains = (ownDrains + goal.peersToDrain.filter { !earlierDrains.contains($0) }).distinct
        // A request whose reply was lost or late may still have arrived.
        if let peer = lastRecipient, view.report(of: peer)?.isDrained == true {
            confirmedPeers.append(peer)
        }
        guard let next = goal.peersToDrain.first(where: { !confirmedPeers.contains($0) }) else {
            return nil
        }
        let hasTimedOut = lastRecipient == next && now >= handOverDeadline.end
        guard lastRefusal != nil || hasTimedOut else { return .act(.send(.drain, to: next)) }
        ownDrains.removeAll { view.report(of: $0)?.isDrained == false }
        return giveUp(.refused(by: next, lastRefusal))
    }

    private mutating func requestTransfer(to target: NodeID, _ view: ClusterView, at now: Instant)
        -> Decision
    {
        let leader = view.leaderReport?.id
        // The transfer may have happened although its reply was lost.
        guard confirmedPeers.isEmpty, leader != target, failedRuns.isEmpty else {
            return .enter(.handingOver)
        }
        guard now < phaseStart + Self.refusalTimeout else {
            return giveUp(leader.map { .refused(by: $0, lastRefusal) } ?? .timedOut)
        }
        return .act(leader.map { .send(.transfer(to: target), to: $0) } ?? .wait)
    }

    private mutating func awaitHandOver(_ view: ClusterView, at now: Instant) -> Decision {
        // A service that fails at once can pass through several leaders between two views.
        let hasSuccessor = view.leaderReport.map { goal.accepts($0.id) } ?? false
        if hasSuccessor || !failedRuns.isEmpty { return .enter(.proving) }
        guard !isInterrupted else { return giveUp(.interrupted) }
        if let command = view.leaderReport?.command {
            handOverDeadline.extendIfNeeded(for: command, at: now)
        }
        guard now >= handOverDeadline.end else { return .act(.wait) }
        guard goal.target == nil else { return giveUp(.timedOut) }
        // A drained leader keeps running the service until a successor appears.
        let leadsOn = goal.peersToDrain.contains { view.report(of: $0)?.isLeader == true }
        return leadsOn ? finish(.notHandedOver) : .enter(.proving)
    }

    private mutating func awaitProof(_ view: ClusterView, at now: Instant) -> Decision {
        if goal.target != nil, !failedRuns.isEmpty { return giveUp(.failed) }
        if let leader = view.provenLeader, goal.accepts(leader) {
            proof = (leader, failedRuns.count)
            if case .drainTo = goal { return .enter(.draining(host: leader)) }
            return monitoringTime == nil ? finish(.proven) : .enter(.monitoring(leader))
        }
        if hasFailedTooOften(view, at: now) { return giveUp(.failed) }
        if let watchedPeer, view.isLed(byOtherThan: watchedPeer) { return giveUp(.displaced) }
        guard !isInterrupted else { return giveUp(.interrupted) }
        guard proofDeadline.allowsWaiting(after: view, at: now) else {
            if view.leaderReport == nil, now < lastAgreement + Self.incompleteViewTimeout {
                return .act(.wait)
            }
            let mayGoOn =
                goal.target == nil && monitoringTime == nil && failedRuns.isEmpty
                && isStartingAtDestination(view)
            return mayGoOn ? finish(.starting) : giveUp(.timedOut)
        }
        if let target = goal.target { return keepService(on: target, view, at: now) }
        guard monitoringTime != nil, let leader = view.leaderReport?.id, goal.accepts(leader) else {
            return .act(.wait)
        }
        return keepService(on: leader, view, at: now)
    }

    private func hasFailedTooOften(_ view: ClusterView, at now: Instant) -> Bool {
        guard let latest = failedRuns.last else { return false }
        return proofDeadline.hasPassed(at: latest.time)
            || failedRuns.contains { tally.count(on: $0.peer) >= Self.maximumFailuresOnOnePeer }
            || !tally.untriedPeers(in: view, at: now).contains(where: goal.accepts)
    }

    /// Returns whether the service is on its way up where it was meant to go.
    func isStartingAtDestination(_ view: ClusterView) -> Bool {
        guard let leader = view.leaderReport, goal.accepts(leader.id) else { return false }
        guard let command = leader.command else { return !leader.lacksCommand }
        // Nothing starts the server on a machine that only takes the address.
        guard !view.isAddressAwaitingCheck else { return false }
        return [.idle, .starting, .running].contains(command.state)
            && command.problem != .obstructed
            && command.health.blocker == nil
    }
}

internal import Raft
internal import RaftGuard
internal import RaftWire
internal import RaftServer

/// Decides when the user's service starts and stops on this peer, so that it runs only while the
/// peer holds the leader's lease.
///
/// The lease is the period during which no other peer can act as the leader. The service itself is
/// run by the guard, a separate process that stops it before the lease ends even if `raftd` hangs
/// or dies. This type does no I/O. `ServiceServer` calls it in every full step, and it appends orders
/// for the guard to the step's actions:
///
/// - `syncServiceWithLease` orders the start when the lease begins, passes on every extension, and
///   orders the stop when leadership is lost. With `--standby`, `manageStandby` starts the service
///   ahead of time.
/// - `handleGuardReport` processes what the guard reports back.
/// - `work` and `health` tell the peer whether a hand-over has to wait for the service, and how
///   suitable this peer is as a leader.
///
/// ## From a failing health check to a hand-over
///
/// Suppose that peer 1 leads term 5 with `--on-exit resign`, and its service stops responding.
///
/// 1. The guard runs the check, and reports each failure as `.checked(.failing)`.
///    `handleGuardReport` passes the result to `handleRunCheckResult`, which records it in the
///    `HealthCheckState`. Peer 1 keeps leading.
/// 2. After three failures in a row (the default), the guard stops the service without waiting for
///    an order. It runs the clean-up, and reports `.ended` with the reason `.check`.
/// 3. That end has the `RunOutcome` `.failedCheck`. `finishRun` records it in the `history`, which
///    starts a backoff, and returns the reaction `.resign`. With `--on-exit restart`, it would
///    return `.restart`, and the service would start again on peer 1 after the backoff.
/// 4. `ServiceServer.applyFailureReaction` calls `RaftServer.planResignation()`. Then
///    `ServiceServer.syncPeerAndService` tells the peer that `work` has ended, and that its
///    `fitness` now includes the failure.
/// 5. The `RaftServer` transfers leadership to the fittest follower that ranks above peer 1, say
///    peer 2. Once peer 2 holds the lease of term 6, its own `syncServiceWithLease` starts the
///    service. If no follower qualifies, peer 1 keeps leading and restarts the service after the
///    backoff.
///
/// With `--check-on all`, the guard only reports the results, and `handleMachineCheckResult`
/// receives them. Enough failures lower this peer's `fitness`, the `RaftServer` plans a hand-over
/// if a follower is fitter, and `syncPeerAndService` orders the stop.
struct LeaderCommand: Hashable, Sendable {
    let settings: CommandSettings
    var phase = Phase.idle
    /// When the current phase began, or when the current run entered its stage.
    private(set) var phaseStartTime: Instant
    var guardState = GuardState.starting
    var history: RunHistory
    var check: HealthCheckState
    var lastExit = ExitDescription()
    /// The latest term whose last run on this peer was killed at its stop timeout.
    var killedTerm: Term?
    /// The start failure that was logged last, so that retries do not log the same failure again.
    var loggedStartFailure: StartFailure?
    var interruptions = LeaseExpiryTracker()
    /// When this peer last checked whether to start the service.
    ///
    /// `nextWakeUpTime(given:)` ignores any start time before this check. Otherwise a start that is
    /// overdue but blocked would make the event loop spin.
    var lastStartCheck: Instant
    /// A description of a process from an earlier run that could not be killed.
    ///
    /// It is `nil` if there was no such process, or if another run has started since.
    var unkillableProcess: String?
    /// The end of the latest lease under which a part of the service may have survived its kill.
    var leaseInUseUntil = Instant.zero
    /// The failed clean-up that has to be retried.
    ///
    /// It becomes `nil` when a retry succeeds or the service starts again under a lease.
    var failedCleanup: FailedCleanup?
    /// How urgently `raftd` is exiting, or `nil` if it is not exiting.
    var exitUrgency: ExitUrgency?
    /// Why the service's Unix socket for the store cannot be created, or `nil` if the socket works.
    var socketProblem: String?
    /// The reason why this machine cannot serve at the floating addresses.
    ///
    /// It is `nil` if the network is usable.
    var networkProblem: String?
    /// A network problem that has not lasted long enough to take effect, or `nil` if there is none.
    var pendingNetworkProblem: PendingNetworkProblem?
    /// Whether the guard process has reported that it holds the floating addresses on this machine.
    var holdsAddress = false
    /// Since when a floating address has been present on this machine, or `nil` if none is present.
    ///
    /// The time is reset whenever the guard process adds or removes the addresses.
    var addressPresentSince: Instant?
    /// The peers from which this leader has not heard for an election timeout.
    ///
    /// The list is empty unless this peer leads and holds the floating addresses.
    var silentPeers: [NodeID] = []
    /// The latest findings about the service's program and systemd units on this machine.
    var inspection = ServiceInspection()
    var startDoubts = StartDoubtTracker()
    /// Whether the guard has reported that systemd does not answer.
    var isSystemdSilent = false
    /// Whether the operator has paused this peer's management of the service with `raftctl pause`.
    var isPaused: Bool { check.isPaused }
    /// Whether the service's units were active when the last run began to end.
    var hasLastRunEndedWhileActive = false
    /// Whether the current guard process has been ordered to pause.
    var isGuardPaused = false
    /// Whether the guard process was told that a passing health check must not end the start-up
    /// grace period early.
    var isFullGracePeriodOrdered = false
    /// The earliest time at which a missing store socket may make this peer resign again.
    ///
    /// Until then, the peer does not take the service back either.
    private(set) var nextSocketResignation = Instant.zero

    /// The smallest extension of the lease that is sent to the guard process.
    ///
    /// In a cluster with a single peer, the lease grows continuously, so every step would otherwise
    /// send an order.
    private static let minimumLeaseExtension = Duration.milliseconds(10)

    /// The minimum time between two resignations of this peer because the store's socket is
    /// missing.
    ///
    /// If the socket is missing on every peer, the service must not keep moving from peer to peer.
    private static let socketResignationInterval = Duration.seconds(600)

    /// Whether the service is running on this peer and, if it is not, the reason why.
    enum Phase: Hashable {
        case idle
        /// The guard process was ordered to start this run, and has not reported its end.
        case ordered(CommandRun)
        /// The last run has failed, and the next start waits for a backoff.
        case backingOff
        case cannotStart(StartFailure)
    }

    /// Whether a guard process is available to run the service.
    enum GuardState: Hashable {
        /// The guard process has not yet reported that it is ready.
        case starting
        case ready
        case cannotStart(StartFailure)
    }

    /// Whether an exiting `raftd` waits for the retry of a failed clean-up (`orderly`) or skips it
    /// (`hurried`).
    enum ExitUrgency: Hashable { case orderly, hurried }

    init(_ settings: CommandSettings, at now: Instant) {
        self.settings = settings
        phaseStartTime = now
        lastStartCheck = now
        history = RunHistory(hasCheck: settings.plan.check != nil)
        check = HealthCheckState(settings.plan.check, on: settings.checkScope)
    }

    /// The run of the service that was ordered and has not ended, or `nil` if there is none.
    ///
    /// Assigning `nil` has no effect. To end the run, enter another phase.
    var run: CommandRun? {
        get { if case .ordered(let run) = phase { run } else { nil } }
        set { if let newValue { phase = .ordered(newValue) } }
    }

    /// Whether a run has become active, and has not begun to end.
    var isRunning: Bool { run?.state == .running }

    /// Whether the service or its clean-up has processes that cannot be killed.
    ///
    /// Nothing new starts on this machine in that state, and a hand-over does not wait for those
    /// processes.
    var isStuck: Bool { run?.isStuck == true || failedCleanup?.isStuck == true }

    /// Whether the service is running, has ended or cannot be killed.
    ///
    /// A hand-over of leadership waits while the service is running. A standby (a service without a
    /// lease) counts as ended.
    var work: WorkState {
        guard run?.isStandby != true else {
            return failedCleanup?.isStuck == true ? .stuck : .ended
        }
        if let run, !run.isStuck { return .running }
        return isStuck ? .stuck : .ended
    }

    /// What `raftctl pause` means for the service.
    ///
    /// Only units are left to the operator. A unit that the operator stops goes back to starting.
    var workPause: WorkPause {
        guard isPaused, settings.plan.service == .units else { return .notPaused }
        let isActive = run.map { $0.stage != .starting } ?? hasLastRunEndedWhileActive
        return isActive ? .leftRunning : .leftStopped
    }

    /// Returns when the guard tells the service to stop, unless the lease is renewed.
    func noticeTime(of run: CommandRun) -> Instant {
        run.leaseUntil - settings.plan.noticeBeforeEnd
    }

    /// Returns the term of the current run, if its lease has not been renewed before the guard asks
    /// the service to stop.
    func interruptedTerm(at now: Instant) -> Term? {
        guard let run, !run.isStandby, !run.isStuck else { return nil }
        return now >= noticeTime(of: run) ? run.term : nil
    }

    mutating func enterPhase(_ next: Phase, at now: Instant) {
        phase = next
        phaseStartTime = now
        check.forgetRun()
    }

    mutating func enterRunStage(_ stage: CommandRun.Stage, at now: Instant) {
        run?.stage = stage
        phaseStartTime = now
    }

    /// Returns the next time at which the event loop must wake up to manage the service.
    ///
    /// That may be the time to start the service, the deadline for its stop, or a retry or timeout
    /// of a failed clean-up. Returns `nil` if nothing is scheduled.
    func nextWakeUpTime(given node: RaftNode) -> Instant? {
        if let run, !canRetryCleanup { return run.endDeadline }
        let cleanup = canRetryCleanup ? failedCleanup?.deadline : nil
        guard guardState != .starting, let start = earliestServiceStart(given: node),
            start > lastStartCheck
        else {
            return cleanup
        }
        return start.orEarlier(cleanup)
    }

    /// Returns the earliest time at which the service may start on this peer.
    ///
    /// Normally the restart backoff must be over, and the leases of all earlier leaders must have
    /// expired. The result is then `nil` if this peer does not lead. A new standby runs without a
    /// lease, so it waits only for the backoff, on any peer.
    func earliestServiceStart(given node: RaftNode) -> Instant? {
        guard !settings.isStandby || run != nil else { return history.backoffEnd }
        return node.leaseFreeFrom.map { max(history.backoffEnd, $0) }
    }

    /// Returns the time that is left of the lease, if that is enough for the service to start its
    /// work.
    ///
    /// Returns `nil` if the lease is too short or this peer has none.
    func remainingLeaseIfEnoughToStart(of node: RaftNode, at now: Instant) -> Duration? {
        node.lease(at: now).flatMap {
            $0 >= settings.plan.noticeBeforeEnd + Timing.minimumRunTime ? $0 : nil
        }
    }
}

// Orders to the guard process.
extension LeaderCommand {
    /// Starts or stops the service so that it runs only while this peer holds the lease.
    ///
    /// The service starts only if the peer wants work. While it runs, each extension of the lease
    /// is sent to the guard process.
    ///
    /// - Returns: What the peer should do if the service cannot be started, and otherwise `nil`.
    mutating func syncServiceWithLease<Machine>(
        of peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) -> FailureReaction? {
        let node = peer.node
        lastStartCheck = step.now
        guard let run else {
            let isWanted = peer.wantsWork
            let reaction = isWanted ? startServiceIfPossible(on: &peer, &step) : nil
            retryCleanupIfDue(before: isWanted && node.isLeader ? node.durable.term : nil, &step)
            return reaction
        }
        advanceTrial(at: step.now)
        if !node.isLeader || node.durable.term != run.term {
            if !run.isStopping { stopService(by: run.leaseUntil, &step) }
        } else if let end = extendedLeaseEnd(of: run, from: node, at: step.now) {
            self.run?.leaseUntil = end
            step.actions.guardOrders.append(.extend(until: end))
        } else if step.now >= run.leaseUntil, settings.plan.service == .units {
            // A long `ExecStop=` outlasts the guard, so no report would say that the unit is still
            // stopping.
            let limit = step.now + settings.plan.longestTimeAfterKill
            self.run?.setEndDeadline(limit)
        }
        return nil
    }

    /// Returns whether the lease may start, extend or end a run now, which must never wait.
    func needsLeaseUpdate(from node: RaftNode, at now: Instant) -> Bool {
        guard let run, !run.isStandby else { return node.isLeader }
        return now >= noticeTime(of: run) || extendedLeaseEnd(of: run, from: node, at: now) != nil
    }

    /// Returns the new end of a run's lease, or `nil` if there is no extension to send to the guard.
    private func extendedLeaseEnd(of run: CommandRun, from node: RaftNode, at now: Instant)
        -> Instant?
    {
        // After the notice, the guard has already asked the service to stop, and ignores extensions.
        guard !run.isStuck, now < noticeTime(of: run), let lease = node.lease(at: now),
            now + lease >= run.leaseUntil + Self.minimumLeaseExtension
        else { return nil }
        return now + lease
    }

    /// Orders the guard process to start the service, if the backoff is over and the lease is long
    /// enough.
    ///
    /// - Returns: What the peer should do if the start fails because there is no guard process, and
    ///   otherwise `nil`.
    private mutating func startServiceIfPossible<Machine>(
        on peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) -> FailureReaction? {
        let node = peer.node
        guard step.now >= history.backoffEnd,
            let lease = remainingLeaseIfEnoughToStart(of: node, at: step.now)
        else { return nil }
        switch guardState {
        case .starting: return nil
        case .cannotStart(let failure):
            // The guard may have died while this peer was a follower, which began no outage.
            let term = node.durable.term
            let down = RunAvailability.down(.lostGuard, since: step.now, isFromFailedCheck: false)
            peer.report(.run(down, in: term, at: step.now))
            return handleStartFailure(failure, in: term, &step)
        case .ready where isSystemdSilent: return nil
        case .ready:
            guard failedCleanup?.hasFinishedAttempt(for: .serviceStart(node.durable.term)) != false
            else {
                return nil
            }
            var run = CommandRun(in: node.durable.term, at: step.now, leaseUntil: step.now + lease)
            if phase == .backingOff, hasFailure {
                run.previousFailureTime = phaseStartTime
            }
            enterPhase(.ordered(run), at: step.now)
            step.actions.guardOrders.append(.start(run.term, leaseUntil: run.leaseUntil))
            return nil
        }
    }

    /// Orders the guard process to stop the service, allowing the full grace period of a planned
    /// stop.
    mutating func stopService(_ step: inout ServiceStep) {
        stopService(by: step.now + settings.plan.plannedGrace, &step)
    }

    /// Orders the guard process to stop the service, and to kill it if it is still running at
    /// `limit`.
    mutating func stopService(by limit: Instant, _ step: inout ServiceStep) {
        guard let run else { return }
        if !run.isStopping { enterRunStage(.stopping, at: step.now) }
        let end = max(step.now, limit) + settings.plan.longestTimeAfterKill
        self.run?.setEndDeadline(end)
        step.actions.guardOrders.append(.stop(by: limit))
    }

    /// Tells the guard process when `raftctl pause` begins or ends.
    mutating func setPaused(_ isPaused: Bool, _ step: inout ServiceStep) {
        if isPaused != self.isPaused {
            if isRunning, check.runCondition.isFailing { enterRunStage(.running, at: step.now) }
            check.setPaused(isPaused, at: step.now)
        }
        guard guardState == .ready, isPaused != isGuardPaused else { return }
        isGuardPaused = isPaused
        step.actions.guardOrders.append(.pause(isPaused))
    }

    /// Stops the service and returns `.resign` if the service has no socket to reach the store.
    ///
    /// Returns `nil` if the socket works, if no service runs under a lease, or if this peer has
    /// recently resigned for the same reason.
    mutating func resignIfStoreSocketIsMissing(_ step: inout ServiceStep) -> FailureReaction? {
        guard socketProblem != nil, let run, !run.isStandby, step.now >= nextSocketResignation
        else {
            return nil
        }
        nextSocketResignation = step.now + Self.socketResignationInterval
        stopService(&step)
        history.disqualify(in: run.term, at: step.now)
        return .resign
    }

    /// Marks the run or the retry of the clean-up as stuck if it has not ended by its deadline.
    mutating func markStuckIfOverdue(_ step: inout ServiceStep) {
        if let endDeadline = run?.endDeadline, step.now >= endDeadline {
            markStuck(
                because: settings.plan.service == .units ? "systemd has not stopped it yet" : "",
                &step)
        }
        if failedCleanup?.markStuckIfOverdue(at: step.now) == true {
            step.log(.commandSurvivedKill("the cleanup", ""))
        }
    }

    /// Marks the run as stuck and logs that, so that a hand-over no longer waits for it.
    mutating func markStuck(because reason: String, _ step: inout ServiceStep) {
        guard !isStuck else { return }
        run?.markStuck(because: reason)
        step.log(.commandSurvivedKill(settings.name, reason))
    }
}

package import Raft

/// The logic of the guard, a small companion process of `raftd` that ends the service before its
/// lease expires and tells the other peers when `raftd` has died.
///
/// The lease is the time during which no other peer will start the service. A separate process
/// enforces it, so that the service ends in time even if `raftd` hangs or crashes. The guard knows
/// nothing about Raft. It only knows until when the service may run, and which datagrams to send
/// after `raftd` has died (the ``LastWill``).
///
/// This type makes no system calls. `GuardProcess` in RaftDaemon, or the simulator, passes each
/// ``GuardInput`` to ``handle(_:at:)`` and performs the returned actions. A run of the service goes
/// through the phases `starting`, `running`, `terminating`, `killing` and `cleaning`, and skips
/// those that it does not need. ``GuardPlan`` has the time limits. In `raftd`, ``GuardSupervisor``
/// takes over if the guard itself fails.
///
/// A failing health check takes the following path:
///
/// 1. `superviseRunningService` starts a check whenever the `HealthCheckSchedule` says that one is
///    due.
/// 2. The check's exit arrives in `handleCheckEnd`, which has the schedule count the failure. If
///    the check times out instead, `HealthCheckSchedule.advance(at:)` counts the failure, and
///    `superviseRunningService` kills the check.
/// 3. `applyHealthCheckResult` reports each counted failure to `raftd`. When the limit is reached
///    (by default, 3 in a row), it calls `beginGracefulStop`, which asks the service to stop.
/// 4. If the service is still running after ``GuardPlan/stopGrace``, `enforcePhaseDeadlines` kills
///    it.
/// 5. When no process is left, `handleAllDescendantsExited` removes the floating addresses and
///    starts the cleanup, if there is one.
/// 6. `finishRun` reports the end with the reason `check`. `raftd` then applies its ``ExitPolicy``,
///    for example by handing the leadership over.
package struct Guard: Hashable, Sendable {
    let plan: GuardPlan
    var phase = Phase.idle
    var daemonState = DaemonState.alive
    private var lastWill = LastWill()
    /// Whether the guard has reported to `raftd` that it is ready to start the service.
    private(set) var isReady = false
    /// The term of the last run, if the cleanup after that run has failed.
    var failedCleanupTerm: Term?
    /// The cleanup that is being retried while the command is on standby, if any.
    var cleanupDuringStandby: CleanupRetry?
    /// When to renew and announce the floating addresses.
    ///
    /// The value is `nil` unless this machine holds them or is adding them.
    var heldAddressSchedule: FloatingAddressSchedule?
    /// The schedule of the health checks that run whether or not this peer leads (`--check-on
    /// all`).
    ///
    /// While it is set, a run of the service has no checks of its own.
    var machineChecks: HealthCheckSchedule?
    /// Whether failed health checks are ignored for the whole grace period, even after a check has
    /// passed.
    ///
    /// `raftd` sets this with ``GuardOrder/keepFullGracePeriod(_:)``.
    var keepsFullGracePeriod = false
    var units = UnitController()
    /// Whether the guard has last told `raftd` that systemd is silent.
    var hasReportedSilence = false
    /// The deadline for repeating the last will, which tells the other peers that `raftd` has died.
    ///
    /// The guard may have to send the last will while the service is still running. It then sends
    /// it again once the service has ended.
    ///
    /// The guard stops waiting for that when the lease expires or when it has to exit. The value is
    /// `nil` if no repeat is pending.
    private var resendWillUntil: Instant?
    /// The end of the latest lease under which a part of the service may have survived its kill.
    private var leaseInUseUntil = Instant.zero
    /// Whether the guard has made its last attempt at a failed cleanup.
    ///
    /// After `raftd` has died or quit, the guard retries the cleanup only once.
    private var hasMadeFinalCleanupAttempt = false

    /// The stage that the service has reached between its start and the end of its cleanup.
    enum Phase: Hashable {
        /// Neither the service nor the cleanup after it is running.
        case idle
        /// The guard is waiting for the floating addresses to be added, or for the command to be
        /// spawned.
        case starting(ServiceRun)
        /// The service is running.
        ///
        /// The schedule is `nil` if this run has no health checks of its own.
        case running(ServiceRun, HealthCheckSchedule?)
        /// The service has been asked to stop, and will be killed if it is still running at
        /// `killAt`.
        case terminating(ServiceRun, because: CommandEnd.RunEndReason, killAt: Instant)
        /// The guard repeatedly kills all remaining processes, at growing intervals, until none is
        /// left.
        ///
        /// This phase begins when the command has exited, or when the service or its cleanup has to
        /// be killed.
        case killing(
            ServiceRun, because: CommandEnd.RunEndReason, nextKill: Instant, interval: Duration)
        /// All processes of the service have exited, and the cleanup is running.
        case cleaning(ServiceRun, CommandEnd, limit: Instant)
    }

    /// One run of the service, either for a term in which this peer leads or as a standby.
    struct ServiceRun: Hashable {
        var term: Term
        var leaseUntil: Instant
        /// The id of the command's main process, or 0 if there is none.
        var process: UInt32 = 0
        /// Whether the command was started as a standby and has not been given a lease yet.
        var isStandby = false
        /// The time at which to kill the service if it has not obeyed a stop order from `raftd`.
        ///
        /// After several such orders, the earliest time applies. The value is `nil` if `raftd` has
        /// not ordered a stop.
        var stopBy: Instant?
        var exit: ProcessEnd?
        /// Why the run ended, if the cause was a problem with a systemd unit or a floating address.
        ///
        /// Otherwise the text is empty.
        var endCause = ""
        var endedUnit: CommandEnd.UnitEnd?
        /// Whether the main process exited successfully but left other processes running.
        var hasLeftProcessesRunning = false
        /// Whether the guard or systemd has killed the service, because it took too long to stop.
        var hasStopTimedOut = false
        /// When to check next whether a signal such as SIGSTOP has suspended a process of the
        /// command.
        var nextSuspensionCheck = Instant.zero
        /// The id of the process that was last found suspended, or `nil` if none was.
        var suspendedProcess: UInt32?
        /// Whether to skip the cleanup command when this run ends.
        ///
        /// A standby needs no cleanup. The flag is also set when the cleanup is killed for timing
        /// out, so that it does not start again.
        var skipsCleanup = false
        /// Whether this run consists only of the retry of a failed cleanup.
        var isCleanupRetry = false
    }

    /// Whether `raftd` is still alive, as seen by the guard.
    ///
    /// Once `raftd` is gone, this also tracks the sending of the last will, the datagrams that tell
    /// the other peers.
    enum DaemonState: Hashable {
        /// `raftd` is running, and the guard obeys its orders.
        case alive
        /// `raftd` has died or is quitting, and the guard is waiting for the service to end before
        /// it sends the last will.
        case gone(since: Instant)
        /// The guard is sending the last will to the other peers.
        ///
        /// It began at `startedAt`, and has sent all messages whose delay is at most `sentUpTo`.
        case sendingLastWill(
            goneSince: Instant, startedAt: Instant, sentUpTo: Duration, isDone: Bool)
    }

    /// Creates an idle guard that waits for orders from `raftd`.
    package init(_ plan: GuardPlan) { self.plan = plan }

    /// Whether a run is in progress, from the start of the service until its processes and its
    /// cleanup have ended.
    package var isBusy: Bool { phase != .idle }

    /// Whether a failed cleanup is being retried, or the processes of such a retry are being
    /// killed.
    package var isRetryingCleanup: Bool {
        guard cleanupDuringStandby == nil else { return true }
        return switch phase {
        case .cleaning(let run, _, _), .killing(let run, _, _, _): run.isCleanupRetry
        case .idle, .starting, .running, .terminating: false
        }
    }

    /// Whether the service has ended on this machine, apart from work that keeps its lease in use.
    ///
    /// This is true even while a standby runs or a failed cleanup is being retried. The next leader
    /// does not wait for either.
    private var hasCommandEnded: Bool { !isBusy || isRetryingCleanup || isStandingBy }

    /// When the guard next needs the input ``GuardInput/clockAdvanced``.
    ///
    /// The value is `nil` if the guard is only waiting for other inputs.
    package var deadline: Instant? {
        [
            phaseDeadline, lastWillDeadline, cleanupDuringStandby?.killAt, addressDeadline,
            units.deadline,
            machineCheckDeadline,
        ]
        .compactMap { $0 }.min()
    }

    /// Handles one input and everything that is due by `now`, and returns the actions to perform,
    /// in order.
    ///
    /// The result of an action comes back before any other input, so it must never make that action
    /// due again, however long the action took. Otherwise the guard would read no other input.
    package mutating func handle(_ input: GuardInput, at now: Instant) -> [GuardAction] {
        var actions: [GuardAction] = []
        switch input {
        case .guardStarted(let term):
            if let term { startCleanupWithoutLease(after: term, isRetry: false, at: now, &actions) }
        case .clockAdvanced: break
        case .order(let order): handleOrder(order, at: now, &actions)
        case .daemonDied: handleDaemonDeath(at: now, &actions)
        case .spawned(let task, let process):
            handleTaskStart(task, startedAs: process, at: now, &actions)
        case .spawnFailed(.command, let errno): handleCommandSpawnFailure(errno, &actions)
        case .spawnFailed(.check, let errno):
            handleCheckEnd(.couldNotStart(errno: errno), at: now, &actions)
        case .spawnFailed(.cleanup, let errno):
            handleCleanupEnd(.couldNotStart(errno: errno), &actions)
        case .taskEnded(.command, let end, let leavingOthers):
            if leavingOthers { updateRun { $0.hasLeftProcessesRunning = true } }
            handleCommandExit(end, at: now, &actions)
        case .taskEnded(.check, let end, _): handleCheckEnd(TaskFailure(end), at: now, &actions)
        case .taskEnded(.cleanup, let end, _): handleCleanupEnd(TaskFailure(end), &actions)
        case .descendantsGone: handleAllDescendantsExited(at: now, &actions)
        case .killRefused(let process, let errno):
            keepLeaseInUse()
            actions.append(.report(.cannotEnd(process: process, errno: errno)))
        case .suspensionChecked(let stopped): reportSuspendedProcess(stopped, at: now, &actions)
        case .addressHeld(let isNew): handleAddressConfirmation(isNew: isNew, at: now, &actions)
        case .addressRefused(let reason): handleAddressRefusal(because: reason, at: now, &actions)
        case .addressNeedsRenewal: scheduleEarlyRenewal()
        case .unit(let event): handleUnitEvent(event, at: now, &actions)
        }
        enforcePhaseDeadlines(at: now, &actions)
        advanceUnits(at: now, &actions)
        maintainAddress(at: now, &actions)
        advanceMachineChecks(at: now, &actions)
        killOverdueCleanupRetry(at: now, &actions)
        reportReadiness(&actions)
        makeFinalCleanupAttempt(at: now, &actions)
        sendLastWillAndExit(at: now, &actions)
        return actions
    }

    /// Keeps the last will from releasing the current run's lease.
    mutating func keepLeaseInUse() {
        guard let run, !hasCommandEnded else { return }
        leaseInUseUntil = run.leaseUntil
    }

    /// Retries a failed cleanup once before the guard exits, because `raftd` is gone and cannot
    /// order a retry.
    private mutating func makeFinalCleanupAttempt(at now: Instant, _ actions: inout [GuardAction]) {
        guard let term = failedCleanupTerm, !isBusy, !hasMadeFinalCleanupAttempt else { return }
        guard let exitTime = exitDeadline, now + GuardPlan.reservedCleanupTime < exitTime else {
            return
        }
        hasMadeFinalCleanupAttempt = true
        startCleanupWithoutLease(after: term, isRetry: true, at: now, &actions)
    }

    /// Tells `raftd` that the guard is ready to start the service.
    ///
    /// If the guard is still cleaning up after its predecessor, the report waits until that has
    /// finished.
    private mutating func reportReadiness(_ actions: inout [GuardAction]) {
        guard !isReady, !isBusy else { return }
        isReady = true
        actions.append(.report(.ready))
    }

    private mutating func handleOrder(
        _ order: GuardOrder, at now: Instant, _ actions: inout [GuardAction]
    ) {
        guard daemonState == .alive else { return }
        switch order {
        case .start(let term, let until): startRun(term, until, at: now, &actions)
        case .standBy(let run): startStandby(run: run, &actions)
        case .lead(let term, let until): promoteStandby(term, until, at: now, &actions)
        case .extend(let until): extendLease(until)
        case .stop(let limit): stopService(by: limit, at: now, &actions)
        case .releaseAddress: releaseAddress(&actions)
        case .announceAddress: restartAnnouncements(at: now)
        case .cleanUp(let term) where isStandingBy:
            retryCleanupDuringStandby(after: term, at: now, &actions)
        case .cleanUp(let term):
            startCleanupWithoutLease(after: term, isRetry: true, at: now, &actions)
        case .checkMachine(let isOn): setMachineChecksEnabled(isOn, at: now, &actions)
        case .keepFullGracePeriod(let isOn): setKeepsFullGracePeriod(isOn)
        case .pause(let isPaused):
            units.setPaused(isPaused)
            setMachineChecksPaused(isPaused, at: now, &actions)
            restartHealthChecks(at: now)
        case .lastWill(let lastWill): self.lastWill = lastWill
        case .quit:
            daemonState = .gone(since: now)
            // A standby has no lease to limit its stop, so it gets the time that a service has when
            // its lease runs out.
            let timeToStop = isStandingBy ? plan.stopTimeAtLeaseEnd : GuardPlan.stopTimeoutAtQuit
            stopService(by: now + timeToStop, at: now, &actions)
        }
    }

    /// Records that `raftd` has died, and kills the service, which must not run without `raftd`.
    private mutating func handleDaemonDeath(at now: Instant, _ actions: inout [GuardAction]) {
        if daemonState == .alive { daemonState = .gone(since: now) }
        killServiceIfRunning(at: now, &actions)
    }

    /// The latest time at which the guard process exits after `raftd` is gone.
    ///
    /// The value is `nil` while `raftd` is alive.
    var exitDeadline: Instant? {
        switch daemonState {
        case .alive: nil
        case .gone(let since), .sendingLastWill(let since, _, _, _):
            since + GuardPlan.longestLifeAfterDaemon
        }
    }

    /// When the guard must next send a message of the last will, or else exit.
    ///
    /// The value is `nil` while `raftd` is alive.
    private var lastWillDeadline: Instant? {
        switch daemonState {
        case .alive: nil
        case .gone(let since): sparedUnitDeadline ?? since + plan.longestWillDelay
        case .sendingLastWill(_, _, _, isDone: true): exitDeadline
        case .sendingLastWill(_, let startedAt, let sentUpTo, isDone: false):
            lastWill.nextSendDelay(after: sentUpTo).map { startedAt + $0 } ?? resendWillUntil
        }
    }

    /// Tells the other peers that `raftd` is gone by sending the last will, and then exits the
    /// guard.
    ///
    /// Each call sends the messages that are due. The guard first waits briefly for the service to
    /// end.
    ///
    /// If the service takes too long, the guard sends anyway, and sends again once the service has
    /// ended. The repeat saves the next leader from waiting for the lease to expire. There is no
    /// repeat after a failed cleanup, so that the rest of the lease remains for retrying the
    /// cleanup.
    private mutating func sendLastWillAndExit(at now: Instant, _ actions: inout [GuardAction]) {
        // The last will was sent while the service was still running. Start over if the service has
        // ended since.
        if let until = resendWillUntil, case .sendingLastWill(let since, _, _, _) = daemonState,
            hasCommandEnded || now >= until
        {
            resendWillUntil = nil
            if hasCommandEnded, failedCleanupTerm == nil { daemonState = .gone(since: since) }
        }
        // A unit that is finishing its `ExecStop=` holds the last will back. If the unit takes too
        // long, no last will is sent.
        if case .gone(let since) = daemonState, let limit = sparedUnitDeadline {
            guard now >= limit else { return }
            daemonState = .sendingLastWill(
                goneSince: since, startedAt: now, sentUpTo: .zero, isDone: true)
            actions.append(.closeSocket)
        }
        if case .gone(let since) = daemonState,
            hasCommandEnded || now >= since + plan.longestWillDelay
        {
            // The negative value makes the messages with a delay of zero due.
            daemonState = .sendingLastWill(
                goneSince: since, startedAt: now, sentUpTo: .microseconds(-1), isDone: false)
            if !hasCommandEnded, let run {
                resendWillUntil = min(run.leaseUntil, since + GuardPlan.longestLifeAfterDaemon)
            }
        }
        guard
            case .sendingLastWill(let since, let startedAt, let sentUpTo, let wasDone) = daemonState
        else {
            return
        }
        let elapsed = now - startedAt
        if !wasDone {
            let due = lastWill.dueMessages(after: sentUpTo, upTo: elapsed)
            let hasServiceEnded = hasCommandEnded && now >= leaseInUseUntil
            for message in due {
                guard let bytes = message.datagram(at: now, hasServiceEnded: hasServiceEnded) else {
                    continue
                }
                actions.append(.send(bytes, to: message.address))
            }
            let isDone = lastWill.nextSendDelay(after: elapsed) == nil && resendWillUntil == nil
            daemonState = .sendingLastWill(
                goneSince: since, startedAt: startedAt, sentUpTo: elapsed, isDone: isDone)
            if isDone { actions.append(.closeSocket) }
        }
        guard case .sendingLastWill(_, _, _, isDone: true) = daemonState,
            let exitTime = exitDeadline
        else { return }
        if !isBusy || now >= exitTime { actions.append(.exit) }
    }
}

extension LastWill {
    /// Returns the messages of the last will that have become due, in their original order.
    ///
    /// A message is due if one of its send delays is greater than `sentUpTo` and at most `elapsed`.
    fileprivate func dueMessages(after sentUpTo: Duration, upTo elapsed: Duration) -> [Message] {
        messages.filter { $0.delays.contains { $0 > sentUpTo && $0 <= elapsed } }
    }

    /// Returns when the next message of the last will is due, or `nil` if none is left to send.
    ///
    /// Both the result and `elapsed` count from the moment at which the sending began.
    fileprivate func nextSendDelay(after elapsed: Duration) -> Duration? {
        messages.flatMap(\.delays).filter { $0 > elapsed }.min()
    }
}

extension Instant {
    /// An instant that is later than any real reading of the clock.
    static let distantFuture = Instant(microseconds: 1 << 53 - 1)
}

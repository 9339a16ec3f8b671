package import Raft

/// Supervises the guard process from within `raftd`, and takes over its job if it fails.
///
/// The guard normally ends the service before its lease expires, but the guard can itself be killed
/// or hang. So `raftd` passes all orders and reports through this type, which handles these cases:
///
/// - If the guard misses a deadline, as judged by `LeaseWatchdog`, `raftd` kills the service
///   itself. If the guard stays silent, it is replaced.
/// - If the guard dies, `raftd` kills the guard's remaining processes and starts a new guard. The
///   new guard first runs any outstanding cleanup.
/// - If `raftd` shuts down, it orders the guard to quit, and waits a limited time for it.
///
/// `raftd` never sends a signal to a healthy guard. No matter how `raftd` exits, the guard sees the
/// stream of orders end, and then exits by itself.
///
/// Like ``Guard``, this type makes no system calls. `GuardDriver` in RaftDaemon passes each input
/// to ``handle(_:at:)`` and performs the returned actions.
package struct GuardSupervisor: Hashable, Sendable {
    private enum Phase: Hashable {
        /// No guard is running, and all processes of the previous guard have exited.
        ///
        /// The next guard starts at `until`.
        case absent(until: Instant)
        /// A guard is running, and the watchdog checks that it meets its deadlines.
        case present(LeaseWatchdog)
        /// The guard is gone, but processes that it started may still be running.
        ///
        /// `raftd` kills them again at `nextKill`, at growing intervals. A killed process that is
        /// blocked on a disk may exit much later.
        case killingLeftovers(nextKill: Instant, interval: Duration)
        /// There is nothing left to wait for, so `raftd` may exit.
        case finished
    }

    private let plan: GuardPlan
    private var phase: Phase
    /// The term in which the service last ran, if the cleanup after that run is still outstanding.
    private var pendingCleanupTerm: Term?
    /// The term of the last run that was ordered, which is zero for a standby.
    private var lastRunTerm = Term.zero
    /// When to report that a failed guard's command has survived its kill, if it is still there.
    private var lingerTime: Instant?
    /// The earliest time at which another guard may start.
    ///
    /// This prevents a tight restart loop if every guard dies immediately.
    private var earliestRestartTime = Instant.zero
    /// The current last will, which is kept so that it can be given to a replacement guard.
    private var lastWill = LastWill()
    /// When `raftd` stops waiting for the guard during a shutdown.
    ///
    /// The value is `nil` unless `raftd` is shutting down.
    private var shutdownDeadline: Instant?
    /// The reason why the last attempt to start a guard failed.
    ///
    /// It is kept so that the same reason is reported only once. The value is `nil` if no attempt
    /// has failed since a guard was last ready.
    private var lastStartError: String?
    /// The controller that kills any systemd units that a failed guard has left running.
    ///
    /// If systemd is silent, the controller may still be killing after the next guard has started.
    private var units = UnitController()
    /// Whether the current guard has last reported that systemd is silent.
    private var hasGuardReportedSilence = false

    /// An event that `raftd` passes to ``GuardSupervisor/handle(_:at:)``.
    package enum Input: Hashable, Sendable {
        /// Time has passed.
        ///
        /// The supervisor needs this input when its ``GuardSupervisor/deadline`` is reached.
        case clockAdvanced
        /// `raftd` has an order for the guard.
        ///
        /// If no guard is running, the order is dropped. Only a last will is kept, and given to the
        /// next guard.
        case order(GuardOrder)
        /// The guard sent a report.
        case report(GuardReport)
        /// The guard has exited, or is unreachable because it has stopped reading and its channel
        /// is full.
        case guardLost
        /// A guard process could not be started, for the given reason.
        case cannotStart(String)
        /// All processes of the failed guard have exited.
        ///
        /// Processes that `raftd` has no permission to kill do not count.
        case leftoversGone
        /// Something has happened to the systemd units that a failed guard has left running.
        case unit(UnitEvent)
        /// `raftd` is shutting down, so the service has to end too.
        ///
        /// The service's lease expires at `leaseUntil`.
        case shutDown(leaseUntil: Instant)
    }

    /// An action that the supervisor asks `raftd` to perform.
    package enum Action: Hashable, Sendable {
        /// Start a new guard process.
        ///
        /// If a term is given, the new guard first runs the outstanding cleanup for that term.
        case start(cleaningUpAfter: Term?)
        /// Send an order to the guard.
        case sendOrder(GuardOrder)
        /// Kill all descendants of the guard that can be found, but not the guard itself.
        case killCommand
        /// Kill the guard and the processes that it has started, and close the channel to it.
        ///
        /// `raftd` then adopts any processes that remain.
        case killGuard
        /// Kill all remaining processes of the failed guard, and reply with ``Input/leftoversGone``
        /// if none is left.
        case killLeftovers
        /// Remove the floating addresses, because the guard has failed to do so.
        ///
        /// This can block for seconds, so it comes after the actions that kill the service.
        case releaseAddress
        /// Perform an action on the systemd units in the guard's place.
        case unit(UnitAction)
        /// Send a report to the rest of `raftd`, in the failed guard's place.
        case report(GuardReport)
        /// Report to the rest of `raftd` that the guard and the service are both gone.
        case reportGone
        /// Report to the rest of `raftd` that no guard can be started, for the given reason.
        case reportStartFailure(String)
    }

    /// How long `raftd` waits for the guard to quit during a shutdown, counted from the end of the
    /// lease.
    static let quitTimeout = Duration.seconds(2)

    /// How long `raftd` waits for the processes of a failed guard before it exits or hands over.
    static let leftoversTimeout = Duration.seconds(1)

    /// The delay before the next attempt if a guard cannot be started or dies immediately.
    static let restartDelay = Duration.seconds(1)

    /// The first and the longest interval between attempts to kill the processes of a failed guard.
    static let leftoverKillIntervals = Duration.milliseconds(1)...Duration.milliseconds(100)

    /// Creates a supervisor for the first guard process, which has just been started with the given
    /// plan.
    package init(_ plan: GuardPlan, at now: Instant) {
        self.plan = plan
        phase = .present(LeaseWatchdog(plan, at: now))
    }

    /// Whether the shutdown is complete, so that `raftd` may exit.
    package var hasShutDown: Bool { phase == .finished }

    /// When the supervisor next needs the input ``Input/clockAdvanced``.
    ///
    /// The value is `nil` if the supervisor is only waiting for other inputs.
    package var deadline: Instant? {
        let next: Instant? =
            switch phase {
            case .absent(let until): until
            case .present(let watchdog): watchdog.deadline
            case .killingLeftovers(let next, _): next
            case .finished: nil
            }
        guard !hasShutDown else { return nil }
        return [next, units.deadline, shutdownDeadline].compactMap(\.self).min()
    }

    /// Handles one input, and returns the actions to perform, in order.
    package mutating func handle(_ input: Input, at now: Instant) -> [Action] {
        let wasSilent = units.isSystemdSilent
        let actions = actions(for: input, at: now) + units.advance(at: now).map(Action.unit)
        guard units.isSystemdSilent != wasSilent else { return actions }
        return actions + [.report(.systemd(isSilent: !wasSilent))]
    }

    /// The action that removes the floating addresses, or an empty list if the service has none.
    private var addressReleaseActions: [Action] { plan.holdsAddress ? [.releaseAddress] : [] }

    private mutating func actions(for input: Input, at now: Instant) -> [Action] {
        switch input {
        case .unit(let event):
            let wasSparing = units.areOnlySparedUnitsLeft
            if units.handle(event, at: now) == .gone {
                return (units.mayHaveLeftWork ? [.report(.workMayRemain)] : []) + [.killLeftovers]
            }
            // Clients must not see the service as running during a wait for systemd.
            if case .searched = event, !units.haveEnded { return [.report(.deactivating)] }
            return units.areOnlySparedUnitsLeft && !wasSparing ? [.report(.deactivating)] : []
        case .clockAdvanced: return advance(at: now)
        case .order(let order): return forwardOrder(order, at: now)
        case .report(let report):
            recordReport(report, at: now)
            return []
        case .guardLost:
            guard case .present = phase else { return [] }
            return killGuardAndService(at: now)
        case .cannotStart(let reason):
            phase = shutdownDeadline == nil ? .absent(until: now + Self.restartDelay) : .finished
            defer { lastStartError = reason }
            return reason == lastStartError ? [] : [.reportStartFailure(reason)]
        case .leftoversGone:
            guard case .killingLeftovers = phase, units.haveEnded else { return [] }
            // The guard may have renewed the addresses while it was being killed.
            guard shutdownDeadline == nil else {
                return addressReleaseActions + finishShutdown(at: now)
            }
            phase = .absent(until: max(now, earliestRestartTime))
            // The server must learn that this guard is gone before a new guard can accept an order.
            return addressReleaseActions + [.reportGone]
        case .shutDown(let lease): return beginShutdown(lease, at: now)
        }
    }

    private mutating func recordReport(_ report: GuardReport, at now: Instant) {
        updateWatchdog { $0.recordReport(report, at: now) }
        switch report {
        case .ready:
            lastStartError = nil
            pendingCleanupTerm = nil
        case .ended, .cannotStart: pendingCleanupTerm = nil
        case .systemd(let isSilent): hasGuardReportedSilence = isSilent
        case .started, .cleaning, .cannotEnd, .lingers, .suspended, .checked, .cleanupFailed,
            .cleanupRetryEnded, .activating, .deactivating, .address, .crashed, .workMayRemain,
            .mainProcessEnded, .checkFailed, .checkIgnored, .checkPassed, .addressesExpired,
            .operatorStop:
            break
        }
    }

    private mutating func updateWatchdog(_ body: (inout LeaseWatchdog) -> Void) {
        guard case .present(var watchdog) = phase else { return }
        body(&watchdog)
        phase = .present(watchdog)
    }

    /// Passes an order on to the guard, unless no guard is running or the guard is not in a state
    /// to accept it.
    private mutating func forwardOrder(_ order: GuardOrder, at now: Instant) -> [Action] {
        switch order {
        case .lastWill(let lastWill): self.lastWill = lastWill
        case .start(let term, _), .lead(let term, _): lastRunTerm = term
        case .standBy: lastRunTerm = .zero
        default: break
        }
        guard case .present(let watchdog) = phase else { return [] }
        // An order to start that was meant for a failed guard must not reach its replacement.
        if case .start(let term, _) = order {
            guard watchdog.isIdle else { return [] }
            pendingCleanupTerm = plan.hasCleanup ? term : nil
        }
        if case .lead(let term, _) = order {
            guard watchdog.isStandingBy else { return [] }
            pendingCleanupTerm = plan.hasCleanup ? term : nil
        }
        if case .standBy = order, !watchdog.isIdle { return [] }
        if case .cleanUp = order, !watchdog.isIdle, !watchdog.isStandingBy { return [] }
        updateWatchdog { $0.recordOrder(order, at: now) }
        return [.sendOrder(order)]
    }

    private mutating func advance(at now: Instant) -> [Action] {
        if let limit = shutdownDeadline, now >= limit { return handleShutdownTimeout(at: now) }
        switch phase {
        case .absent(let until) where now >= until: return startReplacementGuard(at: now)
        case .present(var watchdog):
            let watchdogAction = watchdog.advance(at: now)
            phase = .present(watchdog)
            switch watchdogAction {
            case .nothing: return []
            case .killCommand:
                return [.killCommand] + (plan.service == .units ? [.unit(.kill)] : [])
                    + addressReleaseActions
            case .replaceGuard: return killGuardAndService(at: now)
            }
        case .killingLeftovers(let next, let interval) where now >= next:
            phase = .killingLeftovers(
                nextKill: now + interval,
                interval: min(interval * 2, Self.leftoverKillIntervals.upperBound))
            guard let limit = lingerTime, now >= limit else { return [.killLeftovers] }
            lingerTime = nil
            return [.killLeftovers, .report(.lingers(lastRunTerm))]
        case .absent, .killingLeftovers, .finished: return []
        }
    }

    /// Kills the guard, its processes and its units, and removes the floating addresses.
    private mutating func killGuardAndService(at now: Instant) -> [Action] {
        let interval = Self.leftoverKillIntervals.lowerBound
        phase = .killingLeftovers(nextKill: now + interval, interval: interval)
        if shutdownDeadline != nil { shutdownDeadline = now + Self.leftoversTimeout }
        // A unit may be finishing its `ExecStop=`, and systemd limits that time.
        if plan.service == .command { lingerTime = now + Self.leftoversTimeout }
        let kill = plan.service == .units ? units.kill(at: now).map(Action.unit) : []
        if hasGuardReportedSilence { units.inheritSilence(at: now) }
        hasGuardReportedSilence = false
        // The removal can block for seconds, and the command of a dead guard is among the leftovers.
        return [.killGuard] + kill + [.killLeftovers] + addressReleaseActions
    }

    private mutating func startReplacementGuard(at now: Instant) -> [Action] {
        earliestRestartTime = now + Self.restartDelay
        phase = .present(LeaseWatchdog(plan, at: now, isCleaningUp: pendingCleanupTerm != nil))
        return [.start(cleaningUpAfter: pendingCleanupTerm)]
            + (lastWill.messages.isEmpty ? [] : [.sendOrder(.lastWill(lastWill))])
    }

    /// Completes the shutdown of `raftd`.
    ///
    /// If the service's cleanup is still outstanding, one more guard is started first, to make a
    /// single attempt at it.
    private mutating func finishShutdown(at now: Instant) -> [Action] {
        guard pendingCleanupTerm != nil else {
            phase = .finished
            return []
        }
        defer { pendingCleanupTerm = nil }
        shutdownDeadline = now + Self.quitTimeout
        return startReplacementGuard(at: now) + [.sendOrder(.quit)]
    }

    private mutating func beginShutdown(_ leaseUntil: Instant, at now: Instant) -> [Action] {
        switch phase {
        case .present:
            shutdownDeadline = max(now, leaseUntil) + Self.quitTimeout
            return [.sendOrder(.quit)]
        case .killingLeftovers:
            shutdownDeadline = now + Self.leftoversTimeout
            return []
        case .absent, .finished: return finishShutdown(at: now)
        }
    }

    /// Stops waiting for the guard or its processes, because the shutdown of `raftd` has timed out.
    ///
    /// If the guard is still running, it is killed first.
    private mutating func handleShutdownTimeout(at now: Instant) -> [Action] {
        guard case .present = phase else {
            phase = .finished
            return []
        }
        return killGuardAndService(at: now)
    }
}

package import Raft

/// Decides how to start, monitor, stop and kill the systemd units of the service.
///
/// Each unit has a gate, which is a file that must exist for systemd to start the unit. The
/// controller opens the gate before it starts the units, and shuts the gate before it stops or
/// kills them.
///
/// This type makes no system calls. It returns ``UnitAction`` values, which `UnitDriver` in
/// RaftResources performs, and receives the results in ``handle(_:at:)``. The ``Guard`` has one
/// controller. `raftd` uses its own for units that a failed guard or an earlier `raftd` has left
/// running.
///
/// Killing the processes once is not enough, because a start that has passed the gate survives the
/// kill. Suppose that systemd on peer 1 has checked the gate of `nginx`, but has not spawned
/// `ExecStart=` yet. The lease runs out, so the guard shuts the gate and finds the control group
/// empty. If the guard now reported the end, peer 2 would start `nginx` while systemd goes on to
/// start it on peer 1.
///
/// So the controller repeats the kill every 2 ms. The units count as gone only when systemd has
/// reported them inactive after the gate was shut, and a later kill has found no process.
///
/// If systemd is silent for 10 s while the units have no work, the controller *abandons* them. The
/// service may then move to another peer, but the kills go on until the units are gone.
package struct UnitController: Hashable, Sendable {
    private enum Phase: Hashable {
        case idle
        /// The start has been requested, and systemd has not replied yet.
        case starting
        case running
        /// A unit has ended by itself, and the guard is about to stop the other units.
        case failed
        case stopping
        /// The controller repeatedly kills any process in the units' control groups, without
        /// waiting for systemd to do so.
        case killing(next: Instant, areInactive: Bool)
    }

    /// A change in the state of the units that the caller has to react to.
    package enum StateChange: Hashable, Sendable {
        /// All units are active.
        ///
        /// `process` is the id of the first unit's main process.
        case active(process: UInt32)
        /// The units were all active, but at least one of them no longer is, for example because
        /// systemd is restarting it.
        case activating
        /// All units are active, but systemd has restarted one of them since the previous status.
        ///
        /// That is an outage, after which the health check must pass again.
        case restarted(process: UInt32)
        /// A unit has ended by itself, or cannot be started.
        case ended(CommandEnd)
        /// All processes of the units have exited, and systemd cannot start the units again because
        /// their gate files have been removed.
        case gone
        /// systemd does not answer, and the units have no work.
        ///
        /// No `gone` follows this change.
        case abandoned
    }

    private var phase = Phase.idle
    /// The request to which systemd has yet to reply, if any.
    private var pendingRequest: UnitRequest?
    /// The request to send once the pending request has been answered, if any.
    private var nextRequest: UnitRequest?
    /// When to query the units' status again unless systemd signals a change first.
    ///
    /// The value is `nil` if no query is scheduled.
    private var nextPollTime: Instant?
    /// When to reconnect to systemd after a lost connection.
    ///
    /// The value is `nil` if no reconnection is being delayed.
    private var reconnectTime: Instant?
    private var restartTrackers: [UnitRestartTracker] = []
    private var deadDaemonDetectors: [DeadDaemonDetector] = []
    /// Whether the service has a health check.
    ///
    /// If it has, `DeadDaemonDetector` is more reluctant to declare a unit's daemon dead, and each
    /// run of a unit has to pass the check.
    var hasHealthCheck = false
    /// The crashes that `takeUnreportedCrashes()` has not returned yet.
    ///
    /// They did not end the service, because systemd restarts the unit.
    private var crashes: [CommandEnd] = []
    /// When to read the units' control groups next.
    ///
    /// The value is `nil` if they do not have to be polled.
    private var nextInspection: Instant?
    private var inspectionInterval = UnitController.inspectionIntervals.lowerBound
    /// Whether stopping the units also clears their failed state, like `systemctl reset-failed`.
    ///
    /// systemd counts a kill by the guard as a failure, which is not worth keeping. If a unit ends
    /// by itself, this becomes false, so that the operator can still see the real failure.
    private var resetsFailedState = true
    /// Whether the units have ended completely, in which case the next `advance(at:)` resets the
    /// controller.
    private var isFinishing = false
    private var stalledStopDetector = StalledStopDetector()
    private var silence = SystemdSilence()
    private var areAbandoned = false
    /// The id of the first unit's main process.
    ///
    /// The value is `nil` unless all units are active.
    private var mainProcess: UInt32?
    /// Whether all units that are still running are spared from the kill (see ``UnitWork``).
    private(set) var areOnlySparedUnitsLeft = false
    /// Whether any unit that is still running is spared from the kill (see ``UnitWork``).
    private(set) var hasSparedUnit = false
    /// Whether work outside the units' control groups may have survived the latest kill.
    private(set) var mayHaveLeftWork = false
    /// Whether processes were killed before systemd had finished stopping the units.
    private(set) var hasCutStopShort = false
    /// Whether systemd has killed an active unit, because its `TimeoutStopSec=` was over.
    private(set) var hasStopTimedOut = false
    /// Whether the operator has paused the peer.
    ///
    /// During a pause, the controller starts no unit, and does not treat a unit's end as a failure.
    private(set) var isPaused = false
    /// Whether the operator has stopped a unit, or `nil` if no status of this pause has shown that.
    ///
    /// It becomes false once all units are active.
    private(set) var isStoppedByOperator: Bool?

    /// The time from the end of one kill of the units' processes to the next kill.
    ///
    /// A kill can take longer than this on a slow machine, or on one with many slices. If the time
    /// counted from its beginning, the caller would kill for ever, and never read systemd's reply.
    static let killInterval = Duration.milliseconds(2)
    /// The delay before reconnecting to systemd.
    ///
    /// The same delay separates repeated kills while the only units left are those that may finish
    /// their `ExecStop=`.
    static let reconnectDelay = Duration.milliseconds(20)
    /// The interval between status queries while a unit is starting or stopping.
    static let pollInterval = Duration.milliseconds(250)

    /// The shortest and the longest interval between inspections of the units' control groups.
    ///
    /// After each reply from systemd, the interval starts at the shortest value and then keeps
    /// doubling.
    ///
    /// The first inspection comes early because systemd reports a unit as active just before its
    /// program is executed. So the processes may change right after the reply.
    static let inspectionIntervals = Duration.milliseconds(20)...Duration.milliseconds(500)

    package init() {}

    /// Whether the controller is not running, starting or stopping any units.
    ///
    /// Units that another program has started may still be running.
    package var isIdle: Bool { phase == .idle }

    /// Whether the units no longer keep another peer from starting the service.
    var haveEnded: Bool { isIdle || areAbandoned }

    var areActive: Bool { mainProcess != nil }

    /// Whether systemd has been silent for 10 s, or has yet to stop the units that were abandoned.
    var isSystemdSilent: Bool { silence.hasTimedOut || areAbandoned }

    /// Whether the end of the units waits for an `ExecStop=` that a kill cannot replace.
    ///
    /// A silent systemd cannot say which units are left, so any spared unit counts then.
    var awaitsStopCommand: Bool { areOnlySparedUnitsLeft || hasSparedUnit && silence.hasBegun }

    /// When ``advance(at:)`` has to be called next.
    ///
    /// The value is `nil` if the controller is only waiting for systemd.
    package var deadline: Instant? {
        let phaseDeadline: Instant? =
            switch phase {
            case .killing(let next, _): next
            case .idle, .starting, .running, .failed, .stopping: nil
            }
        return [phaseDeadline, reconnectTime, nextPollTime, nextInspection, silence.nextSearch]
            .compactMap(\.self).min()
    }

    package mutating func start(in term: Term) -> [UnitAction] {
        phase = .starting
        areAbandoned = false
        nextRequest = .start
        return [.openGate(term)]
    }

    /// Returns the unit crashes since the previous call, and clears the list.
    ///
    /// A crash that has ended the service is not included.
    mutating func takeUnreportedCrashes() -> [CommandEnd] {
        defer { crashes = [] }
        return crashes
    }

    /// Records that the units' current runs have passed the health check.
    mutating func recordPassedCheck() {
        for index in restartTrackers.indices { restartTrackers[index].recordPassedCheck() }
    }

    /// Begins or ends a pause (`raftctl pause`).
    ///
    /// When the pause ends, the units are started again if the service should be running.
    mutating func setPaused(_ isPaused: Bool) {
        self.isPaused = isPaused
        isStoppedByOperator = nil
        guard !isPaused, !isIdle, !isEnding else { return }
        phase = .starting
        nextRequest = .start
    }

    /// Asks systemd to stop the units, even if another program has started them.
    package mutating func stop() -> [UnitAction] {
        guard !isEnding else { return [] }
        phase = .stopping
        nextRequest = .stop(resets: resetsFailedState)
        return [.shutGate]
    }

    /// Kills the units, even if another program has started them.
    package mutating func kill(at now: Instant) -> [UnitAction] {
        if case .killing = phase { return [] }
        _ = stop()
        phase = .killing(next: now + Self.killInterval, areInactive: false)
        return [.kill]
    }

    private var isEnding: Bool {
        switch phase {
        case .stopping, .killing: true
        case .idle, .starting, .running, .failed: false
        }
    }

    /// Continues a silence of systemd that a failed guard has reported.
    mutating func inheritSilence(at now: Instant) { silence = .timedOut(at: now) }

    /// Returns the requests, kills and inspections that are due.
    ///
    /// Call this method after every other method that changes the controller.
    package mutating func advance(at now: Instant) -> [UnitAction] {
        guard !isFinishing else {
            let previous = self
            self = UnitController()
            isPaused = previous.isPaused
            deadDaemonDetectors = previous.deadDaemonDetectors
            for index in deadDaemonDetectors.indices { deadDaemonDetectors[index].reset() }
            return [.finish]
        }
        var actions: [UnitAction] = []
        if case .killing(let next, let areInactive) = phase, now >= next {
            let interval = areOnlySparedUnitsLeft ? Self.reconnectDelay : Self.killInterval
            phase = .killing(next: now + interval, areInactive: areInactive)
            actions.append(.kill)
        }
        if phase != .running { nextInspection = nil }
        if let due = nextInspection, now >= due {
            inspectionInterval = min(inspectionInterval * 2, Self.inspectionIntervals.upperBound)
            nextInspection = now + inspectionInterval
            actions.append(.inspectControlGroups)
        }
        if let due = nextPollTime, now >= due { queueStatusRequest(at: now) }
        if let due = reconnectTime, now >= due { reconnectTime = nil }
        if isPaused, nextRequest == .start { nextRequest = .queryStatus }
        if pendingRequest == nil, reconnectTime == nil, let request = nextRequest.take() {
            pendingRequest = request
            silence.recordRequest(at: now)
            actions.append(.sendRequest(request))
        }
        if silence.beginSearchIfDue(at: now) { actions.append(.searchForWork) }
        return actions
    }

    /// Queues a query of the units' status, unless another request is already queued.
    ///
    /// If systemd has cancelled the stop of the units in favour of another job, this queues a new
    /// stop request instead.
    private mutating func queueStatusRequest(at now: Instant) {
        nextPollTime = nil
        switch phase {
        case .starting, .running: nextRequest = nextRequest ?? .queryStatus
        case .stopping, .killing(_, false):
            guard nextRequest == nil else { break }
            let mustRepeat = stalledStopDetector.beginRetryIfDue(at: now)
            nextRequest =
                mustRepeat
                ? .stop(resets: resetsFailedState) : .queryStopProgress(resets: resetsFailedState)
        case .idle, .failed, .killing(_, true): break
        }
    }
}

// The handling of replies from systemd and of the results of kills.
extension UnitController {
    /// Handles an event, and returns the resulting change in the state of the units, if any.
    package mutating func handle(_ event: UnitEvent, at now: Instant) -> StateChange? {
        switch event {
        case .changed:
            // The reply to this request schedules the next inspection.
            nextInspection = nil
            queueStatusRequest(at: now)
        case .disconnected where isIdle: break
        case .disconnected:
            // `systemctl daemon-reexec` closes the connection, and a request may get lost with it.
            pendingRequest = nil
            reconnectTime = now + Self.reconnectDelay
            if phase == .starting { nextRequest = .start }
            if isEnding { nextRequest = .stop(resets: resetsFailedState) }
            queueStatusRequest(at: now)
        case .refused(let reason):
            guard phase == .starting else { break }
            return markFailed(
                CommandEnd(.status(1), because: .itself, cause: "cannot start: \(reason)"))
        case .killed(let isEmpty, let mayHaveLeftWork):
            self.mayHaveLeftWork = mayHaveLeftWork
            if case .killing(let next, let areInactive) = phase {
                phase = .killing(next: max(next, now + Self.killInterval), areInactive: areInactive)
            }
            if !isEmpty, case .killing(_, areInactive: false) = phase { hasCutStopShort = true }
            guard isEmpty, case .killing(_, areInactive: true) = phase else { break }
            phase = .idle
            isFinishing = true
            return areAbandoned ? nil : .gone
        case .mainProcessEnded: break
        case .searched(let mayHaveWork):
            if !mayHaveWork, !haveEnded { return handleAbsenceOfWork(at: now) }
        case .replied(let units, let isShuttingDown):
            silence.recordReply()
            hasSparedUnit = units.contains { $0.isSpared && $0.state != .inactive }
            switch pendingRequest.take() {
            // If a pause has ended since this request was sent, a start is queued and the reply is
            // out of date.
            case .start?, .queryStatus?:
                return nextRequest == .start
                    ? nil : handleStatusWhileRunning(units, isShuttingDown, at: now)
            case .stop?, .stopIgnoringOrder?, .queryStopProgress?:
                handleStatusWhileStopping(units, at: now)
            case nil: break
            }
        }
        return nil
    }

    /// Handles units that have no work while systemd is silent, and abandons them after the timeout.
    ///
    /// During a pause, the operator may have stopped the units, and the service must not move.
    private mutating func handleAbsenceOfWork(at now: Instant) -> StateChange? {
        guard silence.hasTimedOut, !isPaused else {
            return mainProcess.take() == nil ? nil : .activating
        }
        areAbandoned = true
        if case .killing = phase { return .abandoned }
        // The units have ended by themselves, and the operator should see how.
        if phase == .running { resetsFailedState = false }
        _ = stop()
        phase = .killing(next: now, areInactive: false)
        return .abandoned
    }

    /// Handles the status of units that are being stopped, and moves on to the final kill once all
    /// of them are inactive.
    private mutating func handleStatusWhileStopping(_ units: [UnitStatus], at now: Instant) {
        // In a unit that was not active, the timeout may be that of its last start.
        if areActive, units.contains(where: { $0.failure == "timeout" }) { hasStopTimedOut = true }
        let remaining = units.filter { $0.state != .inactive }
        areOnlySparedUnitsLeft = !remaining.isEmpty && remaining.allSatisfy(\.isSpared)
        let deadlocked = stalledStopDetector.update(with: remaining, at: now)
        if !deadlocked.isEmpty {
            nextRequest = .stopIgnoringOrder(deadlocked, resets: resetsFailedState)
        }
        guard remaining.isEmpty else {
            return nextPollTime = now + Self.pollInterval
        }
        // With `KillMode=process`, an inactive unit may still have processes.
        phase = .killing(next: now, areInactive: true)
        nextRequest = nil
        nextPollTime = nil
    }

    /// Handles the status of units that should be running, and returns the change in their state,
    /// if any.
    private mutating func handleStatusWhileRunning(
        _ units: [UnitStatus], _ isShuttingDown: Bool, at now: Instant
    ) -> StateChange? {
        if phase == .starting {
            phase = .running
            restartTrackers = units.map { _ in UnitRestartTracker(hasHealthCheck: hasHealthCheck) }
        }
        guard phase == .running else { return nil }
        if isPaused, !isShuttingDown { detectOperatorStop(of: units) }
        if deadDaemonDetectors.count != units.count {
            deadDaemonDetectors = units.map { _ in DeadDaemonDetector() }
        }
        for (index, unit) in zip(restartTrackers.indices, units) {
            deadDaemonDetectors[index].update(with: unit, hasHealthCheck: hasHealthCheck, at: now)
            // `raftd` may get its own stop signal much later, and the followers must learn of the
            // shutdown now.
            if isShuttingDown, unit.hasStopJob, !isPaused { return markFailed(.atShutdown) }
            guard !isPaused, let end = detectServiceEnd(causedBy: unit, atIndex: index, at: now)
            else {
                continue
            }
            return markFailed(isShuttingDown ? .atShutdown : end)
        }
        let previousProcess = mainProcess
        let areWorking =
            units.allSatisfy { $0.state == .active }
            && !deadDaemonDetectors.contains(where: \.isDaemonDead)
        mainProcess = areWorking ? units.first?.process : nil
        // Polling stops for an inactive unit, because systemd rereads its files for every query,
        // and a pause may last a long time.
        let areAtRest = units.allSatisfy { unit in
            let isStopped = unit.state == .inactive && !unit.hasJob
            return unit.state == .active || isStopped
        }
        let isSettled = areAtRest && !deadDaemonDetectors.contains(where: \.needsConfirmation)
        nextPollTime = isSettled ? nil : now + Self.pollInterval
        inspectionInterval = Self.inspectionIntervals.lowerBound
        nextInspection = units.contains(where: \.needsInspection) ? now + inspectionInterval : nil
        return activityChange(since: previousProcess)
    }

    private mutating func detectOperatorStop(of units: [UnitStatus]) {
        let isStopped = units.contains(where: \.isStopRequested)
        if isStopped || units.allSatisfy({ $0.state == .active }) {
            isStoppedByOperator = isStopped
        }
    }

    private func activityChange(since previousProcess: UInt32?) -> StateChange? {
        let hasRestarted = !isPaused && restartTrackers.contains(where: \.hasJustRestarted)
        if hasRestarted, previousProcess != nil, let mainProcess {
            return .restarted(process: mainProcess)
        }
        guard mainProcess != previousProcess else { return nil }
        return mainProcess.map { .active(process: $0) } ?? .activating
    }

    /// Returns how the service has ended if `unit` has stopped, failed or crashed too often, and
    /// `nil` otherwise.
    ///
    /// A crash does not end the service if systemd may still restart the unit. Such a crash is only
    /// recorded for `takeUnreportedCrashes()`.
    private mutating func detectServiceEnd(
        causedBy unit: UnitStatus, atIndex index: Int, at now: Instant
    )
        -> CommandEnd?
    {
        let isAlone = restartTrackers.count == 1
        let count = restartTrackers[index].update(with: unit, at: now)
        var end: CommandEnd?
        if let times = restartTrackers[index].countIfLimitReached {
            let event =
                times > 1
                ? "ended \(times) times in a row"
                : "ended, and RestartSteps= would have delayed its restart"
            end = unit.makeCommandEnd(event, hasFailed: true, isAlone: isAlone)
        } else if unit.state == .inactive && !unit.hasJob {
            let event = unit.failure.map { "failed (\($0))" } ?? "has stopped"
            end = unit.makeCommandEnd(
                event, hasFailed: unit.failure != nil, isAlone: isAlone,
                isPlainExit: unit.failure == "exit-code")
        } else if deadDaemonDetectors[index].isDaemonDead {
            let event = "has no process left, although systemd calls it active"
            end = unit.makeCommandEnd(event, hasFailed: true, isAlone: isAlone)
        }
        // The crash that ends the service is counted with the service's end, so it is left out
        // here.
        let handled = end == nil ? count : count - 1
        if handled > 0 {
            let isCleanExit =
                hasHealthCheck && unit.state == .awaitingRestart && unit.failure == nil
            let failed = "failed\(unit.failure.map { " (\($0))" } ?? "")"
            let event = isCleanExit ? "ended before it passed its check" : failed
            let crash = unit.makeCommandEnd(
                "\(event), and systemd restarts it", hasFailed: !isCleanExit, isAlone: isAlone)
            crashes += repeatElement(crash, count: handled)
        }
        return end
    }

    private mutating func markFailed(_ end: CommandEnd) -> StateChange {
        phase = .failed
        resetsFailedState = false
        return .ended(end)
    }
}

extension UnitStatus {
    /// Returns a `CommandEnd` whose cause describes what happened to this unit.
    ///
    /// `event` is a phrase such as `has stopped`. `isAlone` is true if the service has no other
    /// units.
    fileprivate func makeCommandEnd(
        _ event: String, hasFailed: Bool, isAlone: Bool, isPlainExit: Bool = false
    ) -> CommandEnd {
        // A unit can fail although its main process has not, for example in `ExecStartPre=`.
        let hasFailedElsewhere = hasFailed && exit == .status(0)
        let end = CommandEnd.UnitEnd(
            name: name, event: isAlone ? event : "ended, because \(name) \(event)",
            isPlainExit: isAlone && isPlainExit, isClean: !hasFailed)
        return CommandEnd(
            hasFailedElsewhere ? .status(1) : exit, because: .itself,
            cause: end.eventWithAdvice, unit: end)
    }
}

extension CommandEnd {
    fileprivate static let atShutdown = CommandEnd(
        .status(0), because: .shutdown, cause: "was stopped, because the machine shuts down")
}

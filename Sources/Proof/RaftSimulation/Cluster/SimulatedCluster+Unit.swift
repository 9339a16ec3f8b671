internal import Raft
internal import RaftGuard

// The simulated systemd starts a unit only while its gate is open, and answers requests after a
// delay. Killing the unit goes through the kernel, and takes effect at once, even while
// systemd is silent.
extension SimulatedCluster {
    /// Performs an action on the systemd unit for the guard process or the daemon, and returns the
    /// events that result immediately.
    mutating func perform(_ action: UnitAction, at index: Int, byGuard: Bool) -> [UnitEvent] {
        switch action {
        case .openGate(let term): peers[index].unit.gate = term
        case .shutGate: peers[index].unit.shutGate(byGuard: byGuard)
        case .kill: return [killUnitUnlessSpared(at: index, byGuard: byGuard)]
        case .sendRequest(let request):
            let sender = connection(at: index, ofGuard: byGuard)
            scheduleSystemdStep(at: index, after: randomSystemdDelay()) { cluster in
                guard cluster.connection(at: index, ofGuard: byGuard) == sender else { return }
                let reply = cluster.answer(request, at: index, toGuard: byGuard)
                cluster.sendUnitEvent(reply, at: index, toGuard: byGuard)
            }
        case .inspectControlGroups:
            let unit = watchUnit(at: index, byGuard: byGuard)
            if peers[index].unit[byGuard: byGuard].checkForChange(given: unit) {
                return [.changed]
            }
        case .searchForWork:
            let unit = watchUnit(at: index, byGuard: byGuard)
            let work = unit[byGuard: byGuard]
            guard work.mayHaveWork(given: unit) else { return [.searched(mayHaveWork: false)] }
            let hasLostMainProcess = work.hasLostMainProcess(given: unit)
            return [.searched(mayHaveWork: true)] + (hasLostMainProcess ? [.mainProcessEnded] : [])
        case .finish:
            peers[index].unit.updateWork(byGuard: byGuard) { work, _ in
                work.finish(isOwnRun: byGuard)
            }
            if byGuard {
                peers[index].unit.connections.ofGuard += 1
            } else {
                peers[index].unit.connections.ofPeer += 1
            }
        }
        return []
    }

    /// Identifies the current connection to systemd of the guard process or of the daemon.
    private func connection(at index: Int, ofGuard: Bool) -> (incarnation: Int?, number: Int) {
        ofGuard
            ? (peers[index].guardProcess?.incarnation, peers[index].unit.connections.ofGuard)
            : (peers[index].incarnation, peers[index].unit.connections.ofPeer)
    }

    private mutating func watchUnit(at index: Int, byGuard: Bool) -> SimulatedUnit {
        peers[index].unit.updateWork(byGuard: byGuard) { $0.watchForWorkOutside(given: $1) }
        return peers[index].unit
    }

    private mutating func killUnitUnlessSpared(at index: Int, byGuard: Bool) -> UnitEvent {
        peers[index].unit.shutGate(byGuard: byGuard)
        endServiceRun(at: index)
        let unit = peers[index].unit
        let foundProcesses = unit.hasProcesses && !unit[byGuard: byGuard].isSpared(given: unit)
        if foundProcesses { killUnit(at: index) }
        peers[index].unit[byGuard: byGuard].recordKill(foundProcesses: foundProcesses, given: unit)
        return .killed(
            isEmpty: !foundProcesses,
            mayHaveLeftWork: peers[index].unit[byGuard: byGuard].mayHaveLeftWork)
    }

    private mutating func randomSystemdDelay() -> Int64 {
        generators.processes.longTailedNumber(from: 100, doublings: isFaulty ? 9 : 3)
    }

    private mutating func sendUnitEvent(_ event: UnitEvent, at index: Int, toGuard: Bool) {
        if toGuard {
            send(.unit(event), toGuardOf: index)
        } else {
            send(.unit(event), toSupervisorOf: index)
        }
    }

    /// Lets systemd handle a request of the guard process or the daemon, and returns its response.
    private mutating func answer(_ request: UnitRequest, at index: Int, toGuard: Bool) -> UnitEvent
    {
        if isInjecting(.commandEnd), generators.processes.oneIn(32) { return .disconnected }
        handleUnitRequest(request, at: index)
        peers[index].unit.recordReply(to: request, byGuard: toGuard)
        defer { if toGuard { peers[index].unit.hasUnreportedStop = false } }
        return .replied([peers[index].unit.status(settings.unitRestart)])
    }

    /// Starts or stops the unit as systemd would.
    mutating func handleUnitRequest(_ request: UnitRequest, at index: Int) {
        if request == .start { peers[index].unit.restarts = 0 }
        switch (request, peers[index].unit.state) {
        case (.start, .inactive): startUnit(at: index)
        case (.stop, .active), (.stop, .changing), (.stop, .awaitingRestart):
            // A unit that ignores SIGTERM ends only when it is killed, at the latest when systemd's
            // own stop timeout expires.
            let ignoresSignal = isInjecting(.commandEnd) && generators.processes.oneIn(4)
            peers[index].unit.isStopping = true
            let stopTime: Duration = peers[index].unit.hasWorkOutside ? .milliseconds(20) : .zero
            setUnitState(.changing, at: index, for: stopTime) { cluster in
                if !cluster.peers[index].unit.wasKilled {
                    cluster.peers[index].unit.hasWorkOutside = false
                }
                if !ignoresSignal, !cluster.peers[index].unit.ignoresStop {
                    cluster.endUnitProcesses(at: index)
                }
                let kill = cluster.stepOfCurrentJob(at: index) { $0.endUnitProcesses(at: index) }
                cluster.scheduleSystemdStep(at: index, after: 3_000_000, kill)
                cluster.waitForUnitProcessesToEnd(at: index)
            }
        case (.start, _), (.stop, .inactive), (.stopIgnoringOrder, _), (.queryStatus, _),
            (.queryStopProgress, _):
            break
        }
    }

    /// Changes the unit's state, notifies the guard process and the daemon, and schedules systemd's
    /// next step.
    private mutating func setUnitState(
        _ state: UnitStatus.UnitRunState, at index: Int, for duration: Duration = .zero,
        then step: Action? = nil
    ) {
        peers[index].unit.state = state
        peers[index].unit.job += 1
        for toGuard in [true, false] { sendUnitEvent(.changed, at: index, toGuard: toGuard) }
        guard let step else { return }
        let delay = duration.microseconds + randomSystemdDelay()
        scheduleSystemdStep(at: index, after: delay, stepOfCurrentJob(at: index, step))
    }

    /// Returns an action that runs `step`, unless the unit has moved on to another job by then.
    private func stepOfCurrentJob(at index: Int, _ step: @escaping Action) -> Action {
        let job = peers[index].unit.job
        return { if $0.peers[index].unit.job == job { step(&$0) } }
    }

    /// Polls every 5 ms until the unit has no processes left, and then makes the unit inactive.
    private mutating func waitForUnitProcessesToEnd(at index: Int) {
        guard peers[index].unit.hasProcesses else { return setUnitState(.inactive, at: index) }
        let check = stepOfCurrentJob(at: index) { $0.waitForUnitProcessesToEnd(at: index) }
        scheduleSystemdStep(at: index, after: 5_000, check)
    }

    /// Starts the systemd unit if the guard process currently allows that.
    ///
    /// This permission is called the gate, and is checked only once. A start that has begun
    /// continues even if the guard then shuts the gate.
    private mutating func startUnit(at index: Int) {
        guard let term = peers[index].unit.gate else { return setUnitState(.inactive, at: index) }
        var startTime = Duration.zero
        if case .activatesSlowly(let duration) = peers[index].defect { startTime = duration }
        // The simulator counts the unit as having a process from the moment that it passes the
        // gate.
        peers[index].unit.beginRun()
        beginServiceRun(at: index, activeAfter: startTime)
        statistics[.commands] += 1
        record(.commandStarted(term), at: index)
        if peers[index].isCleaningUp {
            reportViolation("its unit starts while a cleanup runs", by: index)
        }
        reportViolations(
            checker.commands.checkUnitStart(of: index, at: localTime(of: index)), by: index)
        setUnitState(.changing, at: index, for: startTime) { cluster in
            cluster.setUnitState(.active, at: index)
            guard cluster.peers[index].unit.hasProcesses else {
                return cluster.crashUnit(at: index)
            }
            guard cluster.isInjecting(.commandEnd), cluster.generators.processes.oneIn(2) else {
                return
            }
            let delay = cluster.generators.processes.longTailedNumber(from: 1_000, doublings: 11)
            let crash = cluster.stepOfCurrentJob(at: index) {
                if $0.isFaulty { $0.crashUnit(at: index) }
            }
            cluster.schedule(after: delay, crash)
        }
    }

    mutating func crashUnit(at index: Int) {
        endServiceRun(at: index)
        endUnit(with: .signal(9), at: index)
    }

    /// Ends the unit's main process, and restarts the unit if `Restart=` says so.
    mutating func endUnit(with exit: ProcessEnd, at index: Int) {
        endUnitProcesses(at: index)
        peers[index].unit.exit = exit
        performSystemdStep(at: index, stepOfCurrentJob(at: index) { $0.handleUnitExit(at: index) })
    }

    private mutating func handleUnitExit(at index: Int) {
        let restart = settings.unitRestart
        guard restart.restarts(after: peers[index].unit.exit) else {
            return setUnitState(.inactive, at: index)
        }
        // A long delay that began amid the faults would outlast the time allowed for healing.
        setUnitState(.awaitingRestart, at: index, for: isFaulty ? .zero : restart.delay) {
            cluster in
            cluster.peers[index].unit.restarts += 1
            cluster.startUnit(at: index)
        }
    }

    private mutating func killUnit(at index: Int) {
        peers[index].unit.wasKilled = true
        if peers[index].unit.state == .active {
            crashUnit(at: index)
        } else {
            endUnitProcesses(at: index)
        }
    }

    mutating func endUnitProcesses(at index: Int) {
        guard peers[index].unit.hasProcesses else { return }
        peers[index].unit.hasProcesses = false
        record(.commandEnded, at: index)
        reportViolations(
            checker.commands.checkUnitEnd(of: index, at: localTime(of: index)), by: index)
    }

    /// Removes the floating address and stops the systemd unit, as happens when a daemon starts or
    /// a machine loses power.
    mutating func removeAddressAndStopUnit(at index: Int) {
        removeAddress(at: index)
        if guardPlan.service == .units { endServiceRun(at: index) }
        endUnitProcesses(at: index)
        peers[index].unit.gate = nil
        peers[index].unit.state = .inactive
        peers[index].unit.deferredSteps = nil
        peers[index].unit.markers = [:]
        peers[index].unit.work.ofPeer = UnitWork()
        peers[index].unit.job += 1
    }

    /// Returns whether the service is working on a machine, be it a command, a systemd unit or only
    /// a floating address.
    func hasWorkingService(_ index: Int) -> Bool {
        switch guardPlan.service {
        case .command: peers[index].command?.isWorking == true
        case .units: peers[index].unit.state == .active && peers[index].unit.hasProcesses
        case .nothing: peers[index].address != nil
        }
    }
}

internal import Raft
internal import RaftGuard

// The guard is a separate process that runs the service for the daemon, and that briefly outlives
// the daemon. This file simulates the guard's side of their connection.
extension SimulatedCluster {
    /// The configuration of the guard processes under the run's default timing.
    var guardPlan: GuardPlan { settings.guardPlan(at: settings.timing) }

    /// Returns how many microseconds a message takes between a daemon and its guard process, chosen
    /// at random.
    private mutating func randomGuardChannelDelay() -> Int64 {
        generators.processes.longTailedNumber(from: 10, doublings: 5)
    }

    /// Starts a guard process on a machine, unless the run has no guards.
    mutating func startGuard(of index: Int, cleaningUpAfter term: Term? = nil) {
        guard settings.hasGuards else { return }
        lastSerialNumber += 1
        peers[index].unit.work.ofGuard = UnitWork()
        peers[index].guardProcess = SimulatedGuard(
            logic: Guard(settings.guardPlan(at: peers[index].fileAtStart.timing)),
            incarnation: lastSerialNumber,
            peerIncarnation: peers[index].incarnation)
        send(.guardStarted(cleaningUpAfter: term), toGuardOf: index, after: 1_000)
    }

    /// Sends an input to a machine's guard process, which receives it after `extraDelay`
    /// microseconds plus a random channel delay.
    mutating func send(_ input: GuardInput, toGuardOf index: Int, after extraDelay: Int64 = 0) {
        let delay = extraDelay + randomGuardChannelDelay()
        guard let incarnation = peers[index].guardProcess?.incarnation,
            let time = peers[index].guardProcess?.inbox.append(input, at: now + delay)
        else { return }
        schedule(at: time) { $0.wakeGuard(index, incarnation) }
    }

    /// Queues an event for the guard supervisor in a machine's daemon, unless the daemon is down.
    mutating func send(_ event: GuardSupervisor.Input, toSupervisorOf index: Int) {
        guard peers[index].isUp else { return }
        // These reports only inform, and draw nothing, so that pinned seeds keep their course.
        let delay: Int64 =
            switch event {
            case .report(.checkPassed), .report(.checkIgnored): 0
            default: randomGuardChannelDelay()
            }
        let time = peers[index].guardEvents.append(event, at: now + delay)
        scheduleDaemonAction(inIncarnationOf: index, after: time - now) {
            $0.readGuardEvents(index)
        }
    }

    /// Lets a guard process handle its pending inputs and then its timers.
    private mutating func wakeGuard(_ index: Int, _ incarnation: Int) {
        handleResults(byGuardOf: index, incarnation)
        while isGuardRunning(index, incarnation),
            let (_, input) = peers[index].guardProcess?.inbox.popNext(dueBy: now)
        {
            // The notice is out of date if the guard has started another process in the meantime.
            if input == .descendantsGone, guardHasDescendants(index) { continue }
            handle(input, byGuardOf: index)
            handleResults(byGuardOf: index, incarnation)
        }
        guard isGuardRunning(index, incarnation) else { return }
        handle(.clockAdvanced, byGuardOf: index)
        handleResults(byGuardOf: index, incarnation)
        scheduleWakeUp(ofGuardOf: index, incarnation)
    }

    /// Schedules the guard's next wake-up, unless it is already scheduled.
    private mutating func scheduleWakeUp(ofGuardOf index: Int, _ incarnation: Int) {
        guard isGuardRunning(index, incarnation),
            let deadline = peers.withPeer(at: index, { $0.guardProcess?.logic.deadline })
        else { return }
        let time = max(now + 1, peers[index].clock.time(of: deadline))
        guard time != peers[index].guardProcess?.wakeTime else { return }
        peers[index].guardProcess?.wakeTime = time
        schedule(at: time) { $0.wakeGuard(index, incarnation) }
    }

    /// Returns whether this incarnation of a machine's guard process still exists, and is neither
    /// suspended nor blocked.
    private func isGuardRunning(_ index: Int, _ incarnation: Int) -> Bool {
        peers[index].guardProcess?.incarnation == incarnation
            && peers[index].guardProcess?.isSuspended == false
            && now >= peers[index].guardProcess?.busyUntil ?? .zero
    }

    /// Feeds the results of a guard's actions back to it, as soon as those actions have ended.
    private mutating func handleResults(byGuardOf index: Int, _ incarnation: Int) {
        while isGuardRunning(index, incarnation),
            peers[index].guardProcess?.results.isEmpty == false,
            let result = peers[index].guardProcess?.results.removeFirst()
        {
            handle(result, byGuardOf: index)
        }
    }

    /// Passes an input to a guard, and executes its actions.
    private mutating func handle(_ input: GuardInput, byGuardOf index: Int) {
        let instant = localTime(of: index)
        let actions = peers[index].guardProcess?.logic.handle(input, at: instant) ?? []
        reportViolations(checker.health[index].checkStep(input, actions, at: instant), by: index)
        for action in actions {
            let results = perform(action, byGuardOf: index)
            peers[index].guardProcess?.results += results
        }
        guard settings.unitKillDuration > 0, actions.contains(.unit(.kill)),
            let incarnation = peers[index].guardProcess?.incarnation
        else { return }
        peers[index].guardProcess?.busyUntil = now + settings.unitKillDuration
        schedule(after: settings.unitKillDuration) { $0.wakeGuard(index, incarnation) }
    }

    private mutating func perform(_ action: GuardAction, byGuardOf index: Int) -> [GuardInput] {
        endServiceRun(ifStoppedBy: action, at: index)
        switch action {
        case .spawn(let task, let term): return [spawn(task, in: term, at: index)]
        case .spawnStandby(let number):
            let outcome = spawn(.command, in: .zero, at: index)
            if case .spawned = outcome { turnCommandIntoStandby(number, at: index) }
            return [outcome]
        case .terminateMain: terminateCommand(of: index, mainProcessOnly: true)
        case .terminateAll: terminateCommand(of: index, mainProcessOnly: false)
        case .findSuspendedProcess:
            let frozen = peers[index].command.flatMap {
                $0.standby?.isFrozen == true ? $0.processNumber : nil
            }
            return [.suspensionChecked(suspendedProcess: frozen.map { UInt32($0) })]
        case .killAll: killProcessesVisibleToGuard(of: index)
        case .kill(let task):
            if peers[index].guardProcess?.shellProcess?.task == task { killShellProcess(of: index) }
        case .holdAddress: return [addOrRenewFloatingAddress(at: index)]
        case .announceAddress: directClientsToAddressHolder(at: index)
        case .releaseAddress: removeAddress(at: index)
        case .unit(let action): return perform(action, at: index, byGuard: true).map { .unit($0) }
        case .report(let report):
            if case .started(let term, _) = report { promoteStandby(of: index, in: term) }
            send(.report(report), toSupervisorOf: index)
        case .send(let bytes, let address): sendLastWill(bytes, to: address, from: index)
        case .closeSocket: peers[index].guardProcess?.holdsSocket = false
        case .exit: handleGuardExit(of: index)
        }
        return []
    }

    /// Sends one datagram from the guard process on behalf of its dead daemon.
    ///
    /// These datagrams are called the daemon's last will.
    private mutating func sendLastWill(_ bytes: [UInt8], to address: [UInt8], from index: Int) {
        guard let receiver = network.addresses.machineIndex(at: address),
            let guardProcess = peers[index].guardProcess
        else { return }
        let envelope = SimulationCodec.envelope(in: bytes)
        if case .timeoutNow(let order)? = envelope?.message {
            statistics[.wills] += 1
            record(.lastWillSent(to: peers[receiver].node.id), at: index)
            reportViolations(
                checker.checkLastWill(order, of: index, peers[index], at: now), by: index)
        }
        transmitDatagram(
            bytes, envelope, from: index, to: receiver, inIncarnation: guardProcess.peerIncarnation)
    }

    /// Handles the exit of a machine's guard process.
    ///
    /// The guard's daemon is notified. If a new daemon was waiting for the exit, it starts now.
    private mutating func handleGuardExit(of index: Int) {
        peers[index].guardProcess = nil
        waiveAddressAndUnitChecksIfUnsupervised(of: index)
        send(.guardLost, toSupervisorOf: index)
        if peers[index].awaitsGuard { startDaemon(index) }
    }

    /// Kills a machine's guard process, which also kills the service's command.
    mutating func killGuard(of index: Int) {
        guard peers[index].guardProcess != nil else { return }
        killCommand(of: index)
        handleGuardExit(of: index)
    }

    /// Suspends a machine's guard process for this many microseconds, and returns whether there was
    /// a running guard to suspend.
    mutating func suspendGuard(of index: Int, for duration: Int64) -> Bool {
        guard let incarnation = peers[index].guardProcess?.incarnation,
            peers[index].guardProcess?.isSuspended == false
        else { return false }
        peers[index].guardProcess?.isSuspended = true
        record(.custom(.guardFault, "'s guard is stopped"), at: index)
        checker.health[index].waiveTimeout()
        waiveLeaseChecksIfUnsupervised(of: index)
        schedule(after: duration) { $0.resumeGuard(index, incarnation) }
        return true
    }

    mutating func resumeGuard(_ index: Int, _ incarnation: Int) {
        guard peers[index].guardProcess?.incarnation == incarnation else { return }
        peers[index].guardProcess?.isSuspended = false
        wakeGuard(index, incarnation)
    }
}

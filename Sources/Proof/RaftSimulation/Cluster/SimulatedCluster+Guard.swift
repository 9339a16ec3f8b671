internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService

// The guard is a separate process that runs the service for the daemon, and that briefly outlives
// the daemon. This file simulates the guard's side of their connection.
extension SimulatedCluster {
    /// The configuration of the guard processes under the run's default timing.
    var guardPlan: GuardPlan { settings.guardPlan(at: settings.timing) }

    /// Returns a random delay between one process writing to a channel and another process reading
    /// from it, in microseconds.
    private mutating func channelDelay() -> Int64 {
        generators.processes.longTailed(from: 10, doublings: 5)
    }

    /// Starts a guard process on a machine, unless the run has no guards.
    mutating func startGuard(of index: Int, cleaningUpAfter term: Term? = nil) {
        guard settings.hasGuards else { return }
        serial += 1
        peers[index].guardian = SimulatedGuard(
            subject: Guard(settings.guardPlan(at: peers[index].firstFile.timing)),
            incarnation: serial,
            peerIncarnation: peers[index].incarnation)
        write(.guardStarted(cleaningUpAfter: term), toGuardOf: index, after: 1_000)
    }

    /// Sends an input to a machine's guard process, which receives it after `extraDelay`
    /// microseconds plus a random channel delay.
    mutating func write(_ input: GuardInput, toGuardOf index: Int, after extraDelay: Int64 = 0) {
        let delay = extraDelay + channelDelay()
        guard let incarnation = peers[index].guardian?.incarnation,
            let time = peers[index].guardian?.inbox.append(input, at: now + delay)
        else { return }
        plan(at: time) { $0.wakeGuard(index, incarnation) }
    }

    /// Queues an event for the guard supervisor in a machine's daemon, unless the daemon is down.
    mutating func say(_ event: GuardSupervisor.Input, to index: Int) {
        guard peers[index].isUp else { return }
        let time = peers[index].guardEvents.append(event, at: now + channelDelay())
        plan(inIncarnationOf: index, after: time - now) { $0.readGuardEvents(index) }
    }

    /// Lets a guard process handle its pending inputs and then its timers.
    private mutating func wakeGuard(_ index: Int, _ incarnation: Int) {
        while isAwake(index, incarnation),
            let (_, input) = peers[index].guardian?.inbox.next(by: now)
        {
            // The notice is out of date if the guard has started another process in the meantime.
            if input == .descendantsGone, hasDescendants(index) { continue }
            handle(input, byGuardOf: index)
        }
        guard isAwake(index, incarnation) else { return }
        handle(.clockAdvanced, byGuardOf: index)
        planWake(ofGuardOf: index, incarnation)
    }

    /// Schedules the guard's next wake-up, unless it is already scheduled.
    private mutating func planWake(ofGuardOf index: Int, _ incarnation: Int) {
        guard isAwake(index, incarnation), let guardian = peers[index].guardian,
            let deadline = guardian.subject.deadline
        else { return }
        let time = max(now + 1, peers[index].clock.time(of: deadline))
        guard time != guardian.wakeTime else { return }
        peers[index].guardian?.wakeTime = time
        plan(at: time) { $0.wakeGuard(index, incarnation) }
    }

    /// Returns whether this incarnation of a machine's guard process still exists and is not
    /// suspended.
    private func isAwake(_ index: Int, _ incarnation: Int) -> Bool {
        peers[index].guardian?.incarnation == incarnation
            && peers[index].guardian?.isStopped == false
    }

    /// Passes an input to a guard, executes its actions, and feeds their results back at once.
    private mutating func handle(_ input: GuardInput, byGuardOf index: Int) {
        var inputs = [input]
        while !inputs.isEmpty {
            let instant = clock(index)
            let input = inputs.removeFirst()
            let actions = peers[index].guardian?.subject.handle(input, at: instant) ?? []
            report(checker.health[index].checkStep(input, actions, at: instant), by: index)
            for action in actions { inputs += perform(action, byGuardOf: index) }
        }
    }

    private mutating func perform(_ action: GuardAction, byGuardOf index: Int) -> [GuardInput] {
        switch action {
        case .spawn(let task, let term): return [spawn(task, in: term, at: index)]
        case .spawnStandby(let number):
            let outcome = spawn(.command, in: .zero, at: index)
            if case .spawned = outcome { beginStandby(number, at: index) }
            return [outcome]
        case .terminateMain: terminateCommand(of: index, isMainAlone: true)
        case .terminateAll: terminateCommand(of: index, isMainAlone: false)
        case .findSuspendedProcess:
            let frozen = peers[index].command.flatMap {
                $0.standby?.isFrozen == true ? $0.run : nil
            }
            return [.suspensionChecked(suspendedProcess: frozen.map { UInt32($0) })]
        case .killAll: killVisibleProcesses(of: index)
        case .kill(let task):
            if peers[index].guardian?.shell?.task == task { killShell(of: index) }
        case .holdAddress: return [holdAddress(at: index)]
        case .announceAddress: claimAddress(at: index)
        case .releaseAddress: removeAddress(at: index)
        case .unit(let action): return perform(action, at: index, byGuard: true).map { .unit($0) }
        case .report(let report):
            if case .started(let term, _) = report { promoteStandby(of: index, in: term) }
            say(.report(report), to: index)
        case .send(let bytes, let address): sendLastWill(bytes, to: address, from: index)
        case .closeSocket: peers[index].guardian?.holdsSocket = false
        case .exit: handleGuardExit(of: index)
        }
        return []
    }

    /// Sends one datagram of the last will, which the guard sends on behalf of a daemon that has
    /// died.
    private mutating func sendLastWill(_ bytes: [UInt8], to address: [UInt8], from index: Int) {
        guard let receiver = network.addresses.peer(at: address),
            let guardian = peers[index].guardian
        else { return }
        let envelope = Wire.envelope(in: bytes)
        if case .timeoutNow(let order)? = envelope?.message {
            statistics[.wills] += 1
            record(.lastWillSent(to: peers[receiver].node.id), at: index)
            report(checker.checkLastWill(order, of: index, peers[index], at: now), by: index)
        }
        launch(bytes, envelope, from: index, to: receiver, inIncarnation: guardian.peerIncarnation)
    }

    /// Removes a guard process that has exited, and either notifies its daemon or starts the daemon
    /// that was waiting for the exit.
    private mutating func handleGuardExit(of index: Int) {
        peers[index].guardian = nil
        excuseResources(of: index)
        say(.guardLost, to: index)
        if peers[index].awaitsGuard { start(index) }
    }

    /// Kills a machine's guard process, which also kills the service's command.
    mutating func killGuard(of index: Int) {
        guard peers[index].guardian != nil else { return }
        killCommand(of: index)
        handleGuardExit(of: index)
    }

    /// Suspends a machine's guard process for this many microseconds, and returns whether there was
    /// a running guard to suspend.
    mutating func stopGuard(of index: Int, for duration: Int64) -> Bool {
        guard let incarnation = peers[index].guardian?.incarnation,
            peers[index].guardian?.isStopped == false
        else { return false }
        peers[index].guardian?.isStopped = true
        record(.custom(.guardFault, "'s guard is stopped"), at: index)
        checker.health[index].excuse()
        excuseCommand(of: index)
        plan(after: duration) { $0.resumeGuard(index, incarnation) }
        return true
    }

    mutating func resumeGuard(_ index: Int, _ incarnation: Int) {
        guard peers[index].guardian?.incarnation == incarnation else { return }
        peers[index].guardian?.isStopped = false
        wakeGuard(index, incarnation)
    }
}

internal import Raft
internal import RaftGuard
internal import RaftServer

// The guard's side: a process of its own, which outlives the peer's for a moment.
extension SimulatedCluster {
    /// The plan that all guards use.
    var guardPlan: GuardPlan { settings.command?.plan ?? GuardPlan() }

    /// A random delay between one process writing and another reading, in microseconds.
    private mutating func channelDelay() -> Int64 {
        chance.processes.longTailed(from: 10, doublings: 5)
    }

    /// Starts the guard of a peer.
    mutating func startGuard(of index: Int, cleaningUpAfter term: Term? = nil) {
        guard settings.hasGuards else { return }
        numbers.guards += 1
        peers[index].guardian = SimulatedGuard(
            guardPlan, life: numbers.guards, of: peers[index].incarnation)
        write(.begun(cleaningUpAfter: term), toGuardOf: index, after: 1_000)
    }

    /// Puts something into the inbox of a guard.
    mutating func write(_ input: GuardInput, toGuardOf index: Int, after span: Int64 = 0) {
        let delay = span + channelDelay()
        guard let life = peers[index].guardian?.life,
            let time = peers[index].guardian?.inbox.write(input, at: now + delay)
        else { return }
        queue.plan({ $0.wakeGuard(index, life) }, at: time)
    }

    private mutating func say(
        _ event: GuardSupervisor.Input, to index: Int, after span: Int64 = 0
    ) {
        let time = peers[index].door.events.write(event, at: now + span + channelDelay())
        plan(inLifeOf: index, at: time) { $0.readGuardEvents(index) }
    }

    /// A guard reads what has come in, and looks at the clock.
    private mutating func wakeGuard(_ index: Int, _ life: Int) {
        guard isAwake(index, life) else { return }
        while isAwake(index, life), let input = peers[index].guardian?.inbox.next(at: now) {
            // A process started in the meantime is also a descendant.
            if input == .descendantsGone, hasDescendants(index) { continue }
            handle(input, byGuardOf: index)
        }
        guard isAwake(index, life) else { return }
        handle(.clockAdvanced, byGuardOf: index)
        planWake(ofGuardOf: index, life)
    }

    /// Schedules the guard's next wake-up, unless it is already scheduled.
    private mutating func planWake(ofGuardOf index: Int, _ life: Int) {
        guard isAwake(index, life), let guardian = peers[index].guardian,
            let deadline = guardian.subject.deadline
        else { return }
        let time = max(now + 1, peers[index].clock.time(of: deadline))
        guard time != guardian.wakeTime else { return }
        peers[index].guardian?.wakeTime = time
        queue.plan({ $0.wakeGuard(index, life) }, at: time)
    }

    private func isAwake(_ index: Int, _ life: Int) -> Bool {
        peers[index].guardian?.life == life && peers[index].guardian?.isStopped == false
    }

    /// Passes an input to a guard, executes its actions, and feeds their results back at once.
    private mutating func handle(_ input: GuardInput, byGuardOf index: Int) {
        var inputs = [input]
        while !inputs.isEmpty {
            let instant = clock(index)
            let input = inputs.removeFirst()
            let actions = peers[index].guardian?.subject.handle(input, at: instant) ?? []
            report(checker.health.note(input, actions, of: index, at: instant), by: index)
            for action in actions { inputs += perform(action, byGuardOf: index) }
        }
    }

    private mutating func perform(_ action: GuardAction, byGuardOf index: Int) -> [GuardInput] {
        switch action {
        case .spawn(let task, let term): return [spawn(task, in: term, at: index)]
        case .terminateMain: terminateCommand(of: index, isMainAlone: true)
        case .terminateAll: terminateCommand(of: index, isMainAlone: false)
        case .look: return [.looked(stopped: nil)]
        case .killAll: killWhatIsFound(of: index)
        case .kill(let task):
            if peers[index].guardian?.shell?.task == task { killShell(of: index) }
        case .report(let report): if peers[index].isUp { say(.report(report), to: index) }
        case .send(let bytes, let address): sendWill(bytes, to: address, from: index)
        case .closeSocket: peers[index].guardian?.holdsSocket = false
        case .exit: noteGuardEnd(of: index)
        }
        return []
    }

    private mutating func sendWill(_ bytes: [UInt8], to address: [UInt8], from index: Int) {
        guard let receiver = network.addresses.peer(at: address),
            let guardian = peers[index].guardian
        else {
            return
        }
        let envelope = Wire.envelope(in: bytes)
        if case .timeoutNow(let order)? = envelope?.message {
            statistics[.wills] += 1
            trace.add(.willSent(to: peers[receiver].node.id), by: index, at: now)
            checker.noteWill(order, of: index, peers, at: now)
        }
        launch(
            Flight(
                sender: index, receiver: receiver,
                input: .datagram(ArrivedDatagram(bytes, from: network.addresses[index])),
                envelope: envelope), ofLife: guardian.peerLife)
    }

    /// Handles a guard's exit: notifies its peer, or starts a peer that was waiting for the exit.
    private mutating func noteGuardEnd(of index: Int) {
        peers[index].guardian = nil
        if peers[index].isUp { say(.guardLost, to: index) }
        if peers[index].awaitsGuard { start(index) }
    }

    /// The guard's process is killed, and the command's own process dies with it.
    mutating func killGuard(of index: Int) {
        guard peers[index].guardian != nil else { return }
        killCommand(of: index)
        noteGuardEnd(of: index)
    }

    /// Stops a guard for a while.
    mutating func stopGuard(of index: Int, for span: Int64) -> Bool {
        guard let life = peers[index].guardian?.life, peers[index].guardian?.isStopped == false
        else { return false }
        peers[index].guardian?.isStopped = true
        trace.add(.told(.guardFault, "'s guard is stopped"), by: index, at: now)
        checker.health.excuse(index)
        excuseCommand(of: index)
        queue.plan({ $0.resumeGuard(index, life) }, at: now + span)
        return true
    }

    mutating func resumeGuard(_ index: Int, _ life: Int) {
        guard peers[index].guardian?.life == life else { return }
        peers[index].guardian?.isStopped = false
        wakeGuard(index, life)
    }
}

internal import Raft
internal import RaftGuard

/// A unit with `Restart=always` on one machine, as systemd and the kernel see it.
struct SimulatedUnit: Sendable {
    var state = UnitStatus.State.inactive

    /// The term in the open gate; `nil` while the gate is shut.
    var gate: Term?

    var hasProcesses = false
    var restarts: UInt32 = 0

    /// Whether its processes ignore SIGTERM, even in a run without faults.
    var ignoresStop = false

    /// The number of systemd's present job; the steps of earlier ones are dropped.
    var job = 0

    /// The number of the present connection of the guard, and of the peer.
    var connections = (ofGuard: 0, ofPeer: 0)
}

// The unit: systemd starts it behind a gate, and answers late. The kernel kills it at once.
extension SimulatedCluster {
    /// Performs an action of the guard or of the peer, and returns its immediate results.
    mutating func perform(_ action: UnitAction, at index: Int, byGuard: Bool) -> [UnitEvent] {
        switch action {
        case .openGate(let term): peers[index].unit.gate = term
        case .shutGate: peers[index].unit.gate = nil
        case .kill:
            let isEmpty = !peers[index].unit.hasProcesses
            killUnit(at: index)
            return [.killed(isEmpty: isEmpty)]
        case .ask(let request):
            let incarnation = peers[index].incarnation
            let guardian = peers[index].guardian?.incarnation
            let connection = peers[index].unit.connections
            plan(after: systemdDelay()) { cluster in
                let present = cluster.peers[index]
                guard
                    byGuard
                        ? present.guardian?.incarnation == guardian
                            && present.unit.connections.ofGuard == connection.ofGuard
                        : present.incarnation == incarnation
                            && present.unit.connections.ofPeer == connection.ofPeer
                else { return }
                cluster.tell(cluster.answer(request, at: index), at: index, toGuard: byGuard)
            }
        case .inspect: break
        case .finish where byGuard: peers[index].unit.connections.ofGuard += 1
        case .finish: peers[index].unit.connections.ofPeer += 1
        }
        return []
    }

    private mutating func systemdDelay() -> Int64 {
        chance.processes.longTailed(from: 100, doublings: isFaulty ? 9 : 3)
    }

    private mutating func tell(_ event: UnitEvent, at index: Int, toGuard: Bool) {
        if toGuard { write(.unit(event), toGuardOf: index) } else { say(.unit(event), to: index) }
    }

    mutating func answer(_ request: UnitRequest, at index: Int) -> UnitEvent {
        if suffers(.commandEnd), chance.processes.oneIn(32) { return .disconnected }
        if request == .start { peers[index].unit.restarts = 0 }
        switch (request, peers[index].unit.state) {
        case (.start, .inactive): startUnit(at: index)
        case (.stop, .active), (.stop, .changing), (.stop, .awaitingRestart):
            // A unit that ignores SIGTERM ends only by a kill, at the latest after its own time.
            let isDeaf = suffers(.commandEnd) && chance.processes.oneIn(4)
            enter(.changing, at: index) { cluster in
                if !isDeaf, !cluster.peers[index].unit.ignoresStop {
                    cluster.endProcesses(at: index)
                }
                let job = cluster.peers[index].unit.job
                cluster.plan(after: 3_000_000) {
                    if $0.peers[index].unit.job == job { $0.endProcesses(at: index) }
                }
                cluster.awaitEmptyUnit(at: index)
            }
        case (.start, _), (.stop, .inactive), (.stopIgnoringOrder, _), (.watch, _), (.awaitEnd, _):
            break
        }
        var status = UnitStatus("unit", peers[index].unit.state)
        status.restarts = peers[index].unit.restarts
        return .answered([status])
    }

    /// Changes the state, tells those who listen, and schedules the next step of systemd.
    private mutating func enter(_ state: UnitStatus.State, at index: Int, then step: Action? = nil)
    {
        peers[index].unit.state = state
        peers[index].unit.job += 1
        for toGuard in [true, false] { tell(.changed, at: index, toGuard: toGuard) }
        guard let step else { return }
        let job = peers[index].unit.job
        plan(after: systemdDelay()) { if $0.peers[index].unit.job == job { step(&$0) } }
    }

    private mutating func awaitEmptyUnit(at index: Int) {
        guard peers[index].unit.hasProcesses else { return enter(.inactive, at: index) }
        let job = peers[index].unit.job
        plan(after: 5_000) { if $0.peers[index].unit.job == job { $0.awaitEmptyUnit(at: index) } }
    }

    /// Starts the unit if the gate is open; the start then goes on, even if the gate is shut.
    private mutating func startUnit(at index: Int) {
        guard let term = peers[index].unit.gate else { return enter(.inactive, at: index) }
        // The simulator treats the passage of the gate as the first process of the start.
        peers[index].unit.hasProcesses = true
        statistics[.commands] += 1
        record(.commandStarted(term), at: index)
        if peers[index].isCleaningUp { report("its unit starts beside a clean-up", by: index) }
        report(checker.commands.noteUnit(of: index, at: clock(index)), by: index)
        enter(.changing, at: index) { cluster in
            cluster.enter(.active, at: index)
            guard cluster.peers[index].unit.hasProcesses else {
                return cluster.crashUnit(at: index)
            }
            guard cluster.suffers(.commandEnd), cluster.chance.processes.oneIn(2) else { return }
            let job = cluster.peers[index].unit.job
            cluster.plan(after: cluster.chance.processes.longTailed(from: 1_000, doublings: 11)) {
                if $0.isFaulty, $0.peers[index].unit.job == job { $0.crashUnit(at: index) }
            }
        }
    }

    private mutating func crashUnit(at index: Int) {
        endProcesses(at: index)
        enter(.awaitingRestart, at: index) { cluster in
            cluster.peers[index].unit.restarts += 1
            cluster.startUnit(at: index)
        }
    }

    private mutating func killUnit(at index: Int) {
        peers[index].unit.gate = nil
        if peers[index].unit.state == .active {
            crashUnit(at: index)
        } else {
            endProcesses(at: index)
        }
    }

    private mutating func endProcesses(at index: Int) {
        guard peers[index].unit.hasProcesses else { return }
        peers[index].unit.hasProcesses = false
        record(.commandEnded, at: index)
        report(checker.commands.noteUnitEnd(of: index, at: clock(index)), by: index)
    }

    /// Ends the address and the unit, as the start of a peer and the loss of power do.
    mutating func clearResources(at index: Int) {
        removeAddress(at: index)
        endProcesses(at: index)
        peers[index].unit.gate = nil
        peers[index].unit.state = .inactive
        peers[index].unit.job += 1
    }

    /// Whether a machine's service does its work.
    func hasWorkingService(_ index: Int) -> Bool {
        switch guardPlan.service {
        case .command: peers[index].command?.isWorking == true
        case .units: peers[index].unit.state == .active
        case .nothing: peers[index].address != nil
        }
    }
}

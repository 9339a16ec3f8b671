internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftVerdict
internal import RaftWire

// A drain yields to a person who pauses the machine to which the service has moved.
extension SimulatedOperator {
    /// How many microseconds a drain may take to notice a pause, although replies are lost.
    private static let longestTimeToNoticePause: Int64 = 2_000_000

    /// Drains the leader while a second operator pauses its successor.
    ///
    /// The pause and the drains stay, so a later test has to end them first.
    mutating func verifyDrainYieldsToPause() {
        guard hasNoViolations, peers.count > 1, let host = repairAllMachines(),
            let scenario = prepareDrain(of: host)
        else { return }
        var person = SecondOperator(at: now, using: &generator)
        let outcome = runDrain(of: host, scenario) { run, phase in
            run.simulate(&person, duringDrainOf: host, in: phase)
        }
        guard let outcome, let pause = person.pause else { return }
        if outcome.isSuccess {
            cluster.reportViolation("a drain succeeds, although it is paused", by: pause.machine)
        } else if now - pause.time > Self.longestTimeToNoticePause {
            cluster.reportViolation("a drain keeps watching its pause", by: pause.machine)
        } else if !scenario.isLossy {
            verifyDrainIsUnchanged(on: host, since: pause, outcome)
        }
    }

    /// Lets the second operator pause the leader and stop its unit, if the moment has come.
    ///
    /// The person acts between two steps of the command. No command could notice a pause that
    /// overtakes its request.
    private mutating func simulate(
        _ person: inout SecondOperator, duringDrainOf host: Int, in phase: ServiceMove.Phase
    ) {
        guard person.wantsToAct(during: phase, at: now), let leader = cluster.leader,
            leader != host
        else { return }
        person.hasActed = true
        if person.drainsOthers {
            for index in peers.indices where index != leader && peers[index].isRunning {
                cluster.sendQuery(.drain, to: index)
            }
        }
        if person.liftsDrain { cluster.sendQuery(.undrain, to: host) }
        cluster.sendQuery(.pause(true), to: leader)
        cluster.run(for: .milliseconds(100))
        guard peers[leader].server.peer.isPaused else { return }
        cluster.record(.custom(.trial, "is paused by a second operator"), at: leader)
        person.pause = .init(
            machine: leader, time: now, isOriginDrained: peers[host].node.isDrained)
        if cluster.guardPlan.service == .units {
            cluster.handleUnitRequest(.stop(resets: false), at: leader)
        }
    }

    /// Checks that the command does not take the service away from a paused machine.
    mutating func verifyRequestRespectsPause(_ query: Query, to peer: NodeID) {
        guard peers[peer.index].server.peer.isPaused, case .transfer(let target) = query,
            target != peer
        else { return }
        cluster.reportViolation("a drain asks it to hand over during its pause", by: peer.index)
    }

    /// Checks that the command has neither drained nor undrained `host`, and tells the truth.
    ///
    /// This holds only if no reply is lost, because the command could miss the pause for a step.
    private mutating func verifyDrainIsUnchanged(
        on host: Int, since pause: SecondOperator.Pause, _ outcome: MoveOutcome
    ) {
        let isDrained = peers[host].node.isDrained
        if isDrained != pause.isOriginDrained {
            cluster.reportViolation("its drain is changed during a pause", by: host)
        } else if outcome.stillDrained.contains(peers[host].id) != isDrained {
            cluster.reportViolation("its drain is reported wrongly after a pause", by: host)
        }
    }
}

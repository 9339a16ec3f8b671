internal import Raft
internal import RaftGuard
internal import RaftVerdict
internal import RaftWire

// A test of `raftsim --defects --resources`, for units whose work lies outside their control group.
// While that work runs, its machine must not let another one start the service.
extension SimulatedOperator {
    mutating func verifyWorkOutsideIsAwaited() {
        let containers: [SimulatedUnit.Kind] = [.container, .wrappedContainer]
        for kind in containers {
            guard let host = prepareUnit(kind) else { return }
            verifyCrashKeepsLease(on: host)
        }
        guard let host = prepareUnit(generator.pick(containers + [.virtualMachine])) else { return }
        verifyWorkStaysDuringSilence(on: host)
    }

    /// Turns the current run into one of the given kind, and returns its machine.
    mutating func prepareUnit(_ kind: SimulatedUnit.Kind) -> Int? {
        guard hasNoViolations, cluster.guardPlan.service == .units,
            let host = repairAllMachines(), eligibleMachines.count > 1,
            !mustYieldToHigherPriority(host)
        else { return nil }
        cluster.record(.custom(.trial, "'s unit is a \(kind)"), at: host)
        cluster.peers[host].unit.kind = kind
        cluster.peers[host].unit.hasWorkOutside = kind != .server
        cluster.send(.unit(.changed), toGuardOf: host)
        cluster.runForAFewSeconds()
        return host
    }

    /// Kills the daemon, or kills the guard just before a hand-over.
    private mutating func verifyCrashKeepsLease(on host: Int) {
        let leaseEnd = cluster.checker.commands.promisedLeaseEnds[host] ?? .zero
        if generator.oneIn(2) {
            cluster.crashPeer(host, .process)
        } else {
            cluster.killGuard(of: host)
            cluster.sendQuery(.transfer(to: nil), to: host)
        }
        let hasMoved = cluster.run(within: Self.takeoverLimit) { $0.runsUnit(except: host) }
        guard hasNoViolations, peers[host].unit.hasWorkOutside else { return }
        if peers[host].unit.kind == .container {
            cluster.reportViolation(
                "its container survives, although ExecStop= could end it", by: host)
        } else if hasMoved, cluster.localTime(of: host) < leaseEnd {
            cluster.reportViolation("its lease is released while its container runs", by: host)
        }
    }

    /// Lets the unit fail, and perhaps its guard too, while systemd cannot end the work outside.
    private mutating func verifyWorkStaysDuringSilence(on host: Int) {
        cluster.silenceSystemd(of: host)
        // Only a spared unit stays after a failed check. The manual lists that among the limitations.
        if peers[host].unit.kind == .container, generator.oneIn(2) {
            cluster.setDefect(.failsCheck, at: host)
        } else {
            cluster.crashUnit(at: host)
        }
        if generator.oneIn(3) { cluster.killGuard(of: host) }
        verifyNothingStarts(except: host)
        // A health check may go on passing, because the work outside still answers it.
        if hasNoViolations, !peers[host].unit.hasProcesses, cluster.guardPlan.check == nil,
            fetchView(of: clientFile, isLossy: false).verdict.passesCheck
        {
            cluster.reportViolation("raftctl check passes, although its unit has died", by: host)
        }
        cluster.wakeSystemd(of: host)
    }
}

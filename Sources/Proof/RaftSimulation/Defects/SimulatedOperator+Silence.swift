internal import Raft
internal import RaftGuard
internal import RaftWire

// A test of `raftsim --defects --resources`. If systemd falls silent, the service must move
// when nothing is running on that machine, and must stay in every other case.
extension SimulatedOperator {
    /// How soon another machine must run the service, in microseconds.
    static let takeoverLimit: Int64 = 25_000_000

    mutating func verifyServiceDespiteSilentSystemd() {
        guard let host = prepareUnit(.server) else { return }
        switch generator.number(below: 5) {
        case 0: verifyHealthyServiceStays(on: host)
        case 1: verifyPausedServiceStays(on: host)
        default: verifyServiceLeavesSilentMachine(from: host)
        }
    }

    private mutating func verifyHealthyServiceStays(on host: Int) {
        let process = peers[host].unit.process
        silenceSystemdDuringQuery(of: host)
        cluster.run(for: .microseconds(Self.takeoverLimit))
        cluster.wakeSystemd(of: host)
        cluster.runForAFewSeconds()
        guard hasNoViolations else { return }
        if !cluster.hasWorkingService(host) || peers[host].unit.process != process {
            cluster.reportViolation("its healthy service does not survive a reload", by: host)
        }
    }

    private mutating func verifyPausedServiceStays(on host: Int) {
        cluster.sendQuery(.pause(true), to: host)
        cluster.runForAFewSeconds()
        cluster.handleUnitRequest(.stop(resets: false), at: host)
        cluster.runForAFewSeconds()
        silenceSystemdDuringQuery(of: host)
        verifyNothingStarts(except: host)
        cluster.wakeSystemd(of: host)
        cluster.sendQuery(.pause(false), to: host)
    }

    private mutating func silenceSystemdDuringQuery(of index: Int) {
        cluster.silenceSystemd(of: index)
        cluster.send(.unit(.changed), toGuardOf: index)
    }

    mutating func verifyNothingStarts(except host: Int) {
        if cluster.run(within: Self.takeoverLimit, until: { $0.runsUnit(except: host) }) {
            cluster.reportViolation("the service leaves while its systemd is silent", by: host)
        }
    }

    /// Silences the old or the new leader's systemd at a random moment of a hand-over, or without
    /// one, and then ends whatever is running on that machine.
    private mutating func verifyServiceLeavesSilentMachine(from host: Int) {
        var silent = host
        if generator.oneIn(2) {
            let target = generator.pick(eligibleMachines.filter { $0 != host })
            cluster.sendQuery(.transfer(to: NodeID(at: target)), to: host)
            cluster.run(for: .microseconds(generator.longTailedNumber(from: 100, doublings: 10)))
            silent = generator.pick([host, target])
        }
        cluster.silenceSystemd(of: silent)
        let isStarting = peers[silent].unit.state == .changing && peers[silent].unit.gate != nil
        cluster.runForAFewSeconds()
        if generator.oneIn(3) {
            cluster.killGuard(of: silent)
        } else if peers[silent].unit.hasProcesses {
            cluster.endServiceRun(at: silent)
            cluster.endUnitProcesses(at: silent)
            if peers[silent].unit.state == .active { cluster.crashUnit(at: silent) }
        }
        verifyTakeover(from: silent)
        cluster.wakeSystemd(of: silent)
        if isStarting { verifyLateStartIsKilled(on: silent) }
        verifyMachineRecovers(silent)
    }

    /// Checks that another machine runs the service in time, and that a silent machine which has
    /// noticed its problem does not get the service back.
    private mutating func verifyTakeover(from silent: Int) {
        let hasMoved = cluster.run(
            within: Self.takeoverLimit, orReport: "the service waits for its silent systemd",
            by: silent
        ) { $0.runsUnit(except: silent) }
        guard hasMoved, fetchReport(of: silent)?.command?.isSystemdSilent == true else { return }
        if cluster.run(within: Self.takeoverLimit, until: { $0.peers[silent].isLeading }) {
            cluster.reportViolation("it leads again while its systemd is silent", by: silent)
        }
    }

    /// Lets systemd spawn the unit's program, because the start had passed the gate.
    private mutating func verifyLateStartIsKilled(on index: Int) {
        guard hasNoViolations else { return }
        cluster.peers[index].unit.hasProcesses = true
        cluster.peers[index].unit.ignoresStop = true
        cluster.run(for: .microseconds(10_000 + 2 * settings.unitKillDuration))
        cluster.peers[index].unit.ignoresStop = false
        if hasNoViolations, peers[index].unit.hasProcesses {
            cluster.reportViolation("its unit runs on after systemd has woken up", by: index)
        }
    }

    private mutating func verifyMachineRecovers(_ index: Int) {
        cluster.runForAFewSeconds()
        guard hasNoViolations, let report = fetchReport(of: index)?.command else { return }
        if report.isSystemdSilent || report.health.blocker != nil {
            cluster.reportViolation("it stays blocked although its systemd answers", by: index)
        }
    }
}

extension SimulatedCluster {
    func runsUnit(except excluded: Int) -> Bool {
        peers.indices.contains { $0 != excluded && hasWorkingService($0) }
    }
}

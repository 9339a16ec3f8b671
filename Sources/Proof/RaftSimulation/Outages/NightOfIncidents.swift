internal import Raft
internal import RaftServer
internal import RaftService
internal import RaftWire

/// Causes ordinary incidents while a client watches the service.
///
/// Each incident must leave one record, which agrees with the client and survives a rolling reboot.
struct NightOfIncidents {
    var run: SimulatedOperator

    /// The periods since the start of the current incident in which the client was not served.
    private(set) var gaps: [Range<TrueTime>] = []
    private(set) var repairTime = TrueTime.zero
    private var downSince: TrueTime?
    private var unreachableMachine: Int?

    init(_ settings: Settings) {
        run = SimulatedOperator(settings)
        run.startWithoutFaults()
        awaitService()
    }

    mutating func verifyRandomIncidents() {
        let settings = run.settings
        let possible = Incident.allCases.filter { $0.isPossible(with: settings) }
        for _ in 0..<4 {
            let incident = run.generator.pick(possible)
            let allowsAbsence = incident.silencesLeader && incident != .blackoutWithoutClocks
            if settings.peers > 2, allowsAbsence, run.generator.oneIn(3) {
                verifyAfterLongAbsence(incident)
            } else {
                verify(incident)
            }
        }
        verifyRecordsSurviveRollingReboot()
    }

    /// Causes an incident, repairs the cluster a while later, and checks the new record.
    mutating func verify(_ incident: Incident) {
        guard run.hasNoViolations, let host = run.serviceHost else { return }
        for index in run.peers.indices { run.assignRandomDefect(to: index, works: true) }
        let earlier = run.peers.indices.flatMap { run.fetchOutages(from: $0) }
        gaps = []
        run.cluster.record(.custom(.trial, "has the incident \(incident)"), at: host)
        cause(incident, on: host)
        watch(for: .milliseconds(run.generator.number(in: 6_000...15_000)))
        repair(host)
        awaitService()
        if incident == .blackoutWithoutClocks { run.cluster.setWallClocks() }
        verifyRecord(of: incident, on: host, ignoring: Set(earlier.map(\.outage.id)))
    }

    /// Lets a follower return just in time for the election, with a file that is long out of date.
    mutating func verifyAfterLongAbsence(_ incident: Incident) {
        guard let host = run.serviceHost else { return }
        let absent = (host + 1) % run.peers.count
        run.cluster.powerOff(absent)
        watch(for: .seconds(70))
        if incident != .blackout { run.cluster.scheduleRestart(of: absent, after: 10_000) }
        verify(incident)
    }

    mutating func verifyRecordsSurviveRollingReboot() {
        let before = run.peers.indices.map { run.fetchOutages(from: $0) }
        for index in run.peers.indices where run.hasNoViolations {
            shutDown(index)
            run.cluster.startDaemon(index)
            awaitService()
        }
        for index in run.peers.indices where run.hasNoViolations {
            if run.fetchOutages(from: index).starts(with: before[index]) { continue }
            run.cluster.reportViolation("a rolling reboot has changed its records", by: index)
        }
    }

    private mutating func cause(_ incident: Incident, on host: Int) {
        let followers = run.peers.indices.filter { $0 != host }
        switch incident {
        case .transfer: run.cluster.sendQuery(.transfer(to: nil), to: host)
        case .drain: run.cluster.sendQuery(.drain, to: host)
        case .restart: run.cluster.handle(.signal(.terminate), at: host)
        case .reboot: shutDown(host)
        case .crashedService: crashServiceOnce(on: host)
        case .failingCheck: run.cluster.setDefect(.failsCheck, at: host)
        case .killedDaemon: run.cluster.crashPeer(host, .process)
        case .powerCut: run.cluster.powerOff(host)
        case .lostMajority: for index in followers { run.cluster.powerOff(index) }
        case .blackout: for index in run.peers.indices { run.cluster.powerOff(index) }
        case .blackoutWithoutClocks:
            for index in run.peers.indices { run.cluster.powerOff(index) }
            watch(for: .seconds(100))
            for index in run.peers.indices {
                run.cluster.delayWallClock(of: index, by: .seconds(100))
            }
        case .freeze: freeze(host)
        case .cutCable:
            unreachableMachine = host
            for index in followers {
                run.cluster.network[host, index].cutUntil = .never
                run.cluster.network[index, host].cutUntil = .never
            }
        }
    }

    private mutating func crashServiceOnce(on host: Int) {
        let slowStart = run.peers[host].defect
        run.cluster.setDefect(.exits(status: 1, after: .zero, passesCheck: false), at: host)
        watch(for: .microseconds(1))
        run.cluster.setDefect(slowStart, at: host)
    }

    private mutating func freeze(_ host: Int) {
        let duration = run.settings.longestTimeout * run.generator.number(in: 10...20) / 10
        unreachableMachine = host
        run.cluster.suspendDaemon(host, for: duration)
        _ = run.cluster.suspendGuard(of: host, for: duration)
        run.cluster.suspendShellProcess(of: host, for: duration)
        // The service is stopped as soon as the machine wakes, so that moment does not count.
        watch(for: .microseconds(duration))
        watch(for: .seconds(1)) { !$0.hasWorkingService(host) }
        unreachableMachine = nil
    }

    private mutating func shutDown(_ index: Int) {
        run.cluster.handle(.systemStateChanged(.stopping), at: index)
        run.cluster.handle(.signal(.terminate), at: index)
        watch(for: .seconds(90)) { !$0.peers[index].isUp }
        run.cluster.powerOff(index)
    }

    private mutating func repair(_ host: Int) {
        repairTime = run.now
        unreachableMachine = nil
        run.cluster.network.endAllLinkCuts()
        if run.peers[host].defect == .failsCheck { run.cluster.setDefect(nil, at: host) }
        if run.peers[host].node.isDrained { run.cluster.sendQuery(.undrain, to: host) }
        for index in run.peers.indices where !run.peers[index].isUp {
            run.cluster.scheduleRestart(of: index)
        }
    }

    /// Waits until the service is up, and all peers have had time to start and to hear of that.
    private mutating func awaitService() {
        watch(for: .microseconds(run.longestServiceAttempt)) { $0.servingMachine != nil }
        watch(for: .milliseconds(run.generator.number(in: 5_000...6_000)))
        if run.hasNoViolations, downSince != nil {
            run.cluster.reportViolation("the service does not return after an incident")
        }
    }

    /// Runs the cluster, while the client tries the service after every event.
    private mutating func watch(
        for duration: Duration, until isDone: (SimulatedCluster) -> Bool = { _ in false }
    ) {
        let end = run.now + duration.microseconds
        while run.hasNoViolations, run.now < end, !isDone(run.cluster) {
            if let machine = run.cluster.servingMachine, machine != unreachableMachine {
                if let start = downSince.take() { gaps.append(start..<run.now) }
            } else if downSince == nil {
                downSince = run.now
            }
            run.cluster.runNextAction(orAdvanceTo: min(end, run.now + 50_000))
        }
    }
}

extension SimulatedCluster {
    /// The machine whose service would answer a client now.
    fileprivate var servingMachine: Int? {
        guard let machine = serviceHistory.current?.machine else { return nil }
        return hasWorkingService(machine) && !defectFailsCheck(at: machine) ? machine : nil
    }
}

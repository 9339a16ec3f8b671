internal import Raft
internal import RaftGuard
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
    private var unreachableMachines: [Int] = []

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
            let allowsAbsence = incident.silencesLeader && incident.clockLag == nil
            if settings.peers > 2, allowsAbsence, run.generator.oneIn(3) {
                verifyAfterLongAbsence(incident)
            } else {
                verify(incident)
            }
            if incident.isBlackout, settings.peers > 2 { verifyOneClockChangesNoLength() }
        }
        if settings.peers > 2 { verifyIsolatedPeerInventsNoOutage() }
        // This comes after the incidents, because later failures would be folded into its records.
        if settings.command?.plan.check == nil { verifyServiceThatNeverComesUp() }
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
        if incident.clockLag != nil { setWallClocks() }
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

    /// Steps one wall clock by two hours, as after the suspension of a virtual machine.
    mutating func verifyOneClockChangesNoLength() {
        guard run.hasNoViolations else { return }
        let before = run.fetchMergedOutages().entries.map(\.record.outage.length)
        let index = run.generator.pick(Array(run.peers.indices))
        run.cluster.setWallClock(of: index, behindBy: .seconds(-7_200))
        let after = run.fetchMergedOutages().entries.map(\.record.outage.length)
        // The peers' copies of a power cut differ, and another one may be the median now.
        let hasChanged = zip(before, after).contains { abs(($0 - $1).milliseconds) > 35_000 }
        if hasChanged { run.cluster.reportViolation("its clock has changed a length", by: index) }
        setWallClocks()
    }

    /// Reboots a follower into a firewall, and asks only that follower for the history.
    mutating func verifyIsolatedPeerInventsNoOutage() {
        guard run.hasNoViolations, let host = run.serviceHost else { return }
        let isolated = (host + 1) % run.peers.count
        let before = run.fetchMergedOutages().entries.count
        gaps = []
        run.cluster.powerOff(isolated)
        cutLinks(of: isolated)
        run.cluster.startDaemon(isolated)
        watch(for: .seconds(10))
        let seen = run.fetchMergedOutages(from: [isolated])
        repair(host)
        awaitService()
        guard run.hasNoViolations, gaps.isEmpty else { return }
        let isStatedAsFact = seen.current != nil && seen.isolatedPeer == nil
        if isStatedAsFact || run.fetchMergedOutages().entries.count != before {
            run.cluster.reportViolation("it reports an outage that no client had", by: isolated)
        }
    }

    /// Lets a service without a check exit after each start on every machine, before it serves.
    mutating func verifyServiceThatNeverComesUp() {
        guard run.hasNoViolations, let host = run.serviceHost else { return }
        let before = run.fetchMergedOutages().entries.map(\.record.outage)
        let lifetime = Duration.seconds(3)
        gaps = []
        crashServiceOnce(on: host)
        for index in run.peers.indices {
            run.cluster.setDefect(.exits(status: 1, after: lifetime, passesCheck: false), at: index)
        }
        watch(for: .seconds(20))
        for index in run.peers.indices { run.cluster.setDefect(nil, at: index) }
        repair(host)
        awaitService()
        let outages = run.fetchMergedOutages().entries.map(\.record.outage)
            .filter { !before.contains($0) }
        guard run.hasNoViolations, outages.allSatisfy({ [nil, .atMost].contains($0.bound) }) else {
            return
        }
        // No peer can know that the last run, which went on to work, had not served from its start.
        let shown = outages.map(\.length).reduce(lifetime + .seconds(1), +)
        let missed = Duration.microseconds(gaps.map { $0.upperBound - $0.lowerBound }.reduce(0, +))
        guard shown < missed else { return }
        run.cluster.reportViolation(
            "a service that never came up for \(missed.milliseconds) ms has the wrong length")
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
        case .blackoutWithoutClocks, .blackoutWithClocksBehind, .blackoutWithClocksAhead:
            for index in run.peers.indices { run.cluster.powerOff(index) }
            watch(for: Incident.longBlackout)
            for index in run.peers.indices {
                run.cluster.setWallClock(of: index, behindBy: incident.clockLag ?? .zero)
            }
        case .freeze: freeze(host)
        case .cutCable: cutLinks(of: host)
        case .cutNetwork: for index in run.peers.indices { cutLinks(of: index) }
        }
    }

    private mutating func cutLinks(of machine: Int) {
        unreachableMachines.append(machine)
        for index in run.peers.indices where index != machine {
            run.cluster.network[machine, index].cutUntil = .never
            run.cluster.network[index, machine].cutUntil = .never
        }
    }

    /// Lets all machines reach a time server, and gives them time to save their history.
    private mutating func setWallClocks() {
        for index in run.peers.indices { run.cluster.setWallClock(of: index, behindBy: .zero) }
        watch(for: .seconds(2))
    }

    private mutating func crashServiceOnce(on host: Int) {
        let slowStart = run.peers[host].defect
        run.cluster.setDefect(.exits(status: 1, after: .zero, passesCheck: false), at: host)
        watch(for: .microseconds(1))
        run.cluster.setDefect(slowStart, at: host)
    }

    private mutating func freeze(_ host: Int) {
        let duration = run.settings.longestTimeout * run.generator.number(in: 10...20) / 10
        unreachableMachines = [host]
        run.cluster.suspendDaemon(host, for: duration)
        _ = run.cluster.suspendGuard(of: host, for: duration)
        run.cluster.suspendShellProcess(of: host, for: duration)
        // The service is stopped as soon as the machine wakes, so that moment does not count.
        watch(for: .microseconds(duration))
        watch(for: .seconds(1)) { !$0.hasWorkingService(host) }
        unreachableMachines = []
    }

    private mutating func shutDown(_ index: Int) {
        run.cluster.handle(.systemStateChanged(.stopping), at: index)
        run.cluster.handle(.signal(.terminate), at: index)
        watch(for: .seconds(90)) { !$0.peers[index].isUp }
        run.cluster.powerOff(index)
    }

    private mutating func repair(_ host: Int) {
        repairTime = run.now
        unreachableMachines = []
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
            if let machine = run.cluster.servingMachine, !unreachableMachines.contains(machine) {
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
    var servingMachine: Int? {
        guard let machine = serviceHistory.current?.machine else { return nil }
        return hasWorkingService(machine) && !defectFailsCheck(at: machine) ? machine : nil
    }
}

internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftWire

/// A brief disturbance that must neither restart the service nor cause an election.
///
/// The raw value is the text for the trace.
enum Hiccup: String, CaseIterable {
    case network = "a silent network"
    case machine = "a stall of the leader's machine"
    case daemon = "a stall of the leader's daemon"
    case guardian = "a stall of the leader's guard"
    case followers = "a stall of the followers' machines"
    case interface = "a blink of the leader's interface"
    case narrowPath = "a path that drops long datagrams"
}

// The tests of `raftsim --hiccups`. The cluster must wait out a leader that is merely silent for a
// moment, but must act at once when it has proof that the leader is gone.
extension SimulatedOperator {
    /// The index of the machine on which the service is up and running, or `nil` if there is none.
    var serviceHost: Int? { peers.indices.first(where: cluster.hasWorkingService) }

    /// Runs a new cluster without faults, and checks that its service starts.
    mutating func startWithoutFaults() {
        cluster.isFaulty = false
        cluster.runsClientsWithoutFaults = true
        cluster.network.heal()
        cluster.reachSteadyState()
        cluster.run(for: settings.timing.electionTimeout.lowerBound)
        if hasNoViolations, serviceHost == nil {
            cluster.reportViolation("the service does not start")
        }
    }

    /// Checks that the service survives each kind of brief disturbance, but moves promptly when the
    /// leader really goes away.
    ///
    /// With three or more peers, a follower is down during the disturbances in half of the runs.
    mutating func verifyServiceSurvivesHiccups() {
        if let serviceHost, peers.count > 2, generator.oneIn(2) {
            cluster.crashPeer(
                (serviceHost + 1) % peers.count, generator.oneIn(2) ? .host : .process)
        }
        for hiccup in Hiccup.allCases.shuffled(using: &generator) { verifyServiceSurvives(hiccup) }
        guard hasNoViolations, peers.count > 2 else { return }
        for index in peers.indices { cluster.startDaemon(index) }
        cluster.run(for: settings.timing.electionTimeout.upperBound * 2)
        guard awaitLogConvergence() else { return }
        if generator.oneIn(2) {
            verifyServiceMoves(after: generator.pick([.kill, .transfer, .silence]))
        } else {
            verifyFrozenLeaderYieldsOnWaking(FrozenLeaderScenario(using: &generator))
        }
    }

    /// Injects a hiccup, waits two to three seconds, and checks that the service was not restarted
    /// and that no election took place.
    mutating func verifyServiceSurvives(_ hiccup: Hiccup) {
        guard hasNoViolations, let serviceHost else { return }
        let term = cluster.highestTerm
        let startsBefore = serviceStartCount
        let limit = settings.timing.survivableOutage.microseconds
        let outage =
            generator.oneIn(2)
            ? limit : generator.number(in: 0...limit >> generator.number(below: 5))
        let duration = hiccup == .narrowPath ? 2 * settings.longestTimeout : outage
        // A health check is so short that a suspension at a random time would rarely interrupt one,
        // so sometimes wait for a check to start.
        if cluster.guardPlan.check != nil, generator.oneIn(2) {
            cluster.run(within: 2_000_000) {
                $0.peers[serviceHost].guardProcess?.shellProcess != nil
            }
        }
        let text = "\(hiccup.rawValue) for \(duration / 1_000) ms"
        cluster.record(.custom(.trial, "goes through \(text)"))
        if duration > 0 { inject(hiccup, at: serviceHost, for: duration) }
        cluster.run(for: .microseconds(duration + generator.number(in: 2_000_000...3_000_000)))
        guard hasNoViolations else { return }
        if self.serviceHost != serviceHost || serviceStartCount != startsBefore {
            cluster.reportViolation("\(text) ends the service")
        } else if cluster.highestTerm != term {
            cluster.reportViolation("\(text) causes an election")
        }
    }

    /// A counter that increases whenever a peer or systemd starts the service.
    private var serviceStartCount: Int {
        cluster.checker.commands.startOrders + cluster.statistics[.commands]
    }

    private mutating func inject(_ hiccup: Hiccup, at leader: Int, for duration: Int64) {
        let end = now + duration
        switch hiccup {
        case .network:
            let fault = generator.pick([\Link.cutUntil, \.cloggedUntil])
            for index in peers.indices { applyFaultToLinks(of: index, fault, until: end) }
        case .machine: suspendMachine(leader, for: duration)
        case .daemon: cluster.suspendDaemon(leader, for: duration)
        case .guardian: _ = cluster.suspendGuard(of: leader, for: duration)
        case .followers:
            for index in peers.indices where index != leader {
                suspendMachine(index, for: duration)
            }
        case .interface:
            if generator.oneIn(2) { applyFaultToLinks(of: leader, \.cutUntil, until: end) }
            if cluster.guardPlan.holdsAddress {
                cluster.disconnectFloatingAddressNetwork(at: leader, until: end)
            }
        case .narrowPath:
            applyFaultToLinks(of: leader, \.narrowUntil, until: end)
            let command =
                cluster.nextProposalPrefix() + Array(repeating: 0, count: 2 * Link.narrowBytes)
            cluster.handle(.command(command, ticket: cluster.lastProposalTicket), at: leader)
        }
    }

    /// Applies a fault until `end` to all links to and from a machine.
    ///
    /// `fault` selects the property of `Link` that holds the end time of that kind of fault.
    mutating func applyFaultToLinks(
        of index: Int, _ fault: WritableKeyPath<Link, TrueTime>, until end: TrueTime
    ) {
        for other in peers.indices {
            cluster.network[index, other][keyPath: fault] = end
            cluster.network[other, index][keyPath: fault] = end
        }
    }

    /// Suspends a machine's daemon, its guard process and any running health check.
    ///
    /// They resume in random order. In half of the cases, the machine's datagrams are lost while it
    /// is suspended.
    private mutating func suspendMachine(_ index: Int, for duration: Int64) {
        let durations = (0..<3).map { _ in max(0, duration - generator.number(in: 0...5_000)) }
        cluster.suspendDaemon(index, for: durations[0])
        _ = cluster.suspendGuard(of: index, for: durations[1])
        cluster.suspendShellProcess(of: index, for: durations[2])
        if generator.oneIn(2) { applyFaultToLinks(of: index, \.cutUntil, until: now + duration) }
    }

    /// Ends the current leadership, and checks that the service runs on another machine within one
    /// second.
    ///
    /// `trial` is a crash, a transfer or a power loss. After a power loss, the cluster also gets
    /// the time for the old lease to expire.
    ///
    /// Two complications must not break the limit. The old service takes up to half a second to
    /// exit, and sometimes a monitoring client has just queried the lease.
    mutating func verifyServiceMoves(after trial: LeadershipTrial) {
        guard hasNoViolations, let old = serviceHost else { return }
        let exitDelay = generator.number(in: 0...500_000)
        cluster.peers[old].command?.killDelay = exitDelay
        cluster.peers[old].command?.terminationDelay = exitDelay
        cluster.record(.custom(.trial, "goes through the trial \(trial)"))
        if generator.oneIn(2) { cluster.sendQuery(.lease, to: old) }
        startTrial(trial, leader: old)
        let lease = trial == .silence ? settings.timing.electionTimeout.lowerBound.microseconds : 0
        let limit = lease + 1_000_000
        let violation = "the trial \(trial) does not move the service within \(limit / 1_000) ms"
        cluster.run(within: limit, orReport: violation) { $0.runsUnit(except: old) }
    }
}

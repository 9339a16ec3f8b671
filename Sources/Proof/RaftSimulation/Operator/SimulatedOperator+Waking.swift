internal import Raft
internal import RaftGuard
internal import RaftService
internal import RaftWire

/// The parameters of a test that freezes the leader's machine and wakes it after a new leader has
/// been elected.
///
/// The machine's clock stands still during the freeze.
struct FrozenLeaderScenario: Sendable {
    /// A reason for a leader to stop its service.
    enum PlannedStop: CaseIterable { case transfer, shutdown }

    /// The reason why the leader is stopping its service when its machine freezes, or `nil` if it
    /// is not stopping the service.
    var plannedStop: PlannedStop?

    /// Whether the service ignores the request to stop.
    var ignoresStop = true

    /// The time for which the machine stays frozen after its successor has been elected, in
    /// microseconds.
    var frozenTimeAfterElection: Int64 = 6_000_000

    /// The time for which the machine's links stay cut after it has woken up, in microseconds.
    ///
    /// If this is `nil`, the links are never cut, and no datagram is lost while the machine is
    /// frozen.
    var cutTimeAfterWaking: Int64? = 0

    /// The extra time for which the new leader cannot reach the woken machine, in microseconds.
    ///
    /// It begins when the other links are restored, and simulates a failed ARP lookup.
    var successorDelay: Int64 = 0

    /// Whether the woken machine draws the clients of the floating address back to itself.
    ///
    /// A client has asked who owns that address while the machine was frozen. On waking, the
    /// machine's kernel answers the old request.
    var answersClient = true
}

extension FrozenLeaderScenario {
    init(using generator: inout SeededGenerator) {
        plannedStop = generator.oneIn(3) ? generator.pick(PlannedStop.allCases) : nil
        ignoresStop = !generator.oneIn(4)
        frozenTimeAfterElection = generator.number(
            in: 20_000...generator.pick([500_000, 7_000_000]))
        cutTimeAfterWaking = generator.pick([nil, 0, generator.number(in: 0...500_000)])
        successorDelay = generator.pick([0, 1_000_000])
        answersClient = generator.oneIn(2)
    }
}

// A leader whose clock stood still believes that its lease is valid, so no lease can keep its
// service from overlapping with its successor's. These tests limit how long the overlap lasts.
extension SimulatedOperator {
    /// The longest time between the waking of the daemon and that of its guard process, in
    /// microseconds.
    private static let wakeJitter: Int64 = 5_000

    /// The time for an order to reach the guard process, or for a killed process to end, in
    /// microseconds.
    private static let reactionTime: Int64 = 2_000

    /// The longest interval between a new leader's first three announcements of the floating
    /// address, in microseconds.
    private static let announcementGap: Int64 = 200_000

    /// Checks that a frozen leader gives up the service promptly after it wakes.
    ///
    /// The leader's machine stays frozen until another peer has been elected.
    mutating func verifyFrozenLeaderYieldsOnWaking(_ scenario: FrozenLeaderScenario) {
        // A woken leader may answer a read from its old state until it hears of the later term.
        cluster.areClientsIdle = true
        defer { cluster.areClientsIdle = false }
        cluster.run(for: .microseconds(generator.number(in: 100_000...1_100_000)))
        guard hasNoViolations, let old = serviceHost else { return }
        beginPlannedServiceStop(of: old, scenario)
        let machine = cluster.freeze(old)
        if scenario.plannedStop == .transfer {
            cluster.checker.commands.frozenDuringHandOver = LeaderIndexAndTerm(
                peer: old, term: peers[old].node.durable.term)
        }
        if scenario.cutTimeAfterWaking != nil {
            applyFaultToLinks(of: old, \.cutUntil, until: .never)
        }
        let isReplaced = cluster.run(
            within: 2 * settings.longestTimeout, orReport: "nobody replaces a paused leader"
        ) { $0.leader != nil }
        guard isReplaced, let successor = cluster.leader else { return }
        cluster.run(for: .microseconds(scenario.frozenTimeAfterElection))
        if let cut = scenario.cutTimeAfterWaking {
            applyFaultToLinks(of: old, \.cutUntil, until: now + cut)
            cluster.network[successor, old].cutUntil = now + cut + scenario.successorDelay
        }
        cluster.thaw(machine, jitter: Self.wakeJitter)
        if scenario.answersClient { cluster.directClientsToAddressHolder(at: old) }
        checkWokenLeaderDeadlines(
            woken: old, successor: successor, cutFor: scenario.cutTimeAfterWaking ?? 0)
        cluster.peers[old].unit.ignoresStop = false
    }

    private mutating func beginPlannedServiceStop(of leader: Int, _ scenario: FrozenLeaderScenario)
    {
        if scenario.ignoresStop {
            cluster.peers[leader].command?.terminationDelay = nil
            cluster.peers[leader].unit.ignoresStop = true
        }
        switch scenario.plannedStop {
        case nil: return
        case .transfer: cluster.sendQuery(.transfer(to: nil), to: leader)
        case .shutdown: cluster.handle(.signal(.terminate), at: leader)
        }
        // If the service is only a floating address, it is removed within microseconds, so the
        // machine has to freeze before the guard reads the order.
        guard scenario.ignoresStop, cluster.guardPlan.service != .nothing else { return }
        cluster.run(for: .microseconds(generator.number(in: 0...20_000)))
    }

    /// Checks that an old leader gives up its leadership, its floating address and its service in
    /// time after waking from a freeze.
    ///
    /// The deadlines are checked after every event, for as long as the old lease could last.
    ///
    /// Suppose that the heartbeat interval is 100 ms, that a round trip takes 0.5 ms, and that no
    /// link is cut. The woken peer must then step down within 108.5 ms: 5 ms to wake up, 103 ms
    /// until its next heartbeat, and one round trip. It must remove the address within 113.5 ms,
    /// and the clients must be sending to the successor within 313.5 ms.
    private mutating func checkWokenLeaderDeadlines(
        woken old: Int, successor: Int, cutFor cut: Int64
    ) {
        let woke = now
        // The woken leader learns of the later term from the replies to its next heartbeat.
        // Heartbeats are 2 % further apart than the configured interval, and the clock may be slow.
        let heartbeat = settings.timing.heartbeatInterval.microseconds * 103 / 100
        let leaseLimit = max(cut, Self.wakeJitter) + heartbeat + settings.longestRoundTrip
        // The woken peer then asks for pre-votes, and removes the address when they are refused.
        let refusal = Timing.electionSlotJitter.upperBound.microseconds + settings.longestRoundTrip
        let addressLimit = leaseLimit + refusal + Self.reactionTime
        let stopTimeAtLeaseEnd = cluster.guardPlan.stopTimeAtLeaseEnd.microseconds * 101 / 100
        let serviceLimit = addressLimit + stopTimeAtLeaseEnd + Self.reactionTime
        let clientLimit = addressLimit + Self.announcementGap
        let end = woke + settings.timing.electionTimeout.lowerBound.microseconds
        while hasNoViolations, now < end {
            let leads = peers[old].isUp && peers[old].node.isLeader
            let works = peers[old].command?.isWorking == true || peers[old].unit.hasProcesses
            let isMisled = peers[successor].address != nil && cluster.neighbourCache != successor
            let promises = [
                (leads, leaseLimit, "it still leads"),
                (peers[old].address != nil, addressLimit, "it still has the floating address"),
                (works, serviceLimit, "its service still runs"),
                (isMisled, clientLimit, "the clients still send to it"),
            ]
            // The state stays the same until the next event, so it counts for all of that time.
            cluster.runNextAction(orAdvanceTo: end)
            for (isBroken, limit, text) in promises where isBroken && now - woke > limit {
                cluster.reportViolation("\(text) \(limit / 1_000) ms after it has woken", by: old)
            }
        }
        guard hasNoViolations, serviceHost != successor else { return }
        cluster.reportViolation("the woken leader costs its successor the service")
    }
}

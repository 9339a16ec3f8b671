internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftService
internal import RaftWire

/// The circumstances of a pause of the leader's machine, in which its clocks stand still.
struct Waking: Sendable {
    /// What the leader was stopping its service for when the pause began.
    enum PlannedStop: CaseIterable { case transfer, shutdown }

    var plannedStop: PlannedStop?

    /// Whether the service ignores the request to stop.
    var ignoresStop = true

    /// How long the pause goes on after the election of the successor, in microseconds.
    var afterElection: Int64 = 6_000_000

    /// For how many microseconds after the pause its links are cut; `nil` if they lose nothing.
    var cutAfterPause: Int64? = 0

    /// For how much longer a cut keeps the successor's datagrams away, as a failed ARP look-up does.
    var successorDelay: Int64 = 0

    /// Whether the woken kernel answers a client that asked for the address during the pause.
    var answersClient = true
}

extension Waking {
    init(using chance: inout SeededGenerator) {
        plannedStop = chance.oneIn(3) ? chance.pick(PlannedStop.allCases) : nil
        ignoresStop = !chance.oneIn(4)
        afterElection = chance.number(in: 20_000...chance.pick([500_000, 7_000_000]))
        cutAfterPause = chance.pick([nil, 0, chance.number(in: 0...500_000)])
        successorDelay = chance.pick([0, 1_000_000])
        answersClient = chance.oneIn(2)
    }
}

// No lease can keep a woken leader from working beside its successor, so these are the limits.
extension Operator {
    /// How far apart the daemon and the guard wake, in microseconds.
    private static let wakeJitter: Int64 = 5_000

    /// The time for an order to reach the guard, and for a killed process to end, in microseconds.
    private static let reactionTime: Int64 = 2_000

    /// The longest time from one announcement to the next, among a leader's first three.
    private static let announcementGap: Int64 = 200_000

    /// Pauses the leader's machine until it is replaced, and checks how soon it lets go on waking.
    mutating func proveWaking(_ waking: Waking) {
        // A woken leader may answer a read from its old state until it hears of the later term.
        cluster.areClientsIdle = true
        defer { cluster.areClientsIdle = false }
        cluster.run(for: .microseconds(chance.number(in: 100_000...1_100_000)))
        guard isSound, let old = holder else { return }
        beginStop(of: old, waking)
        let machine = cluster.freeze(old)
        if waking.cutAfterPause != nil { setLinks(of: old, \.cutUntil, to: .never) }
        let isReplaced = cluster.run(within: 2 * settings.longestTimeout) { $0.leader != nil }
        guard isReplaced, let successor = cluster.leader else {
            if isSound { cluster.report("nobody replaces a paused leader") }
            return
        }
        cluster.run(for: .microseconds(waking.afterElection))
        if let cut = waking.cutAfterPause {
            setLinks(of: old, \.cutUntil, to: now + cut)
            cluster.network[successor, old].cutUntil = now + cut + waking.successorDelay
        }
        cluster.thaw(machine, jitter: Self.wakeJitter)
        if waking.answersClient { cluster.claimAddress(at: old) }
        watch(woken: old, beside: successor, cutFor: waking.cutAfterPause ?? 0)
        cluster.peers[old].unit.ignoresStop = false
    }

    private mutating func beginStop(of leader: Int, _ waking: Waking) {
        if waking.ignoresStop {
            cluster.peers[leader].command?.terminationDelay = nil
            cluster.peers[leader].unit.ignoresStop = true
        }
        switch waking.plannedStop {
        case nil: return
        case .transfer: cluster.ask(.transfer(to: nil), at: leader)
        case .shutdown: cluster.take(.signal(.terminate), at: leader)
        }
        // An address alone is gone in microseconds, so the pause has to come before the order is read.
        guard waking.ignoresStop, cluster.guardPlan.service != .nothing else { return }
        cluster.run(for: .microseconds(chance.number(in: 0...20_000)))
    }

    /// Checks each limit after every event, from the waking until the old lease would have ended.
    private mutating func watch(woken old: Int, beside successor: Int, cutFor cut: Int64) {
        let woke = now
        // Its next heartbeat gets an answer from the later term. The period is 2 % longer than the
        // interval, and the clock may be slow.
        let heartbeat = settings.timing.heartbeatInterval.microseconds * 103 / 100
        let leaseLimit = max(cut, Self.wakeJitter) + heartbeat + settings.longestRoundTrip
        // Then it asks for pre-votes, and is refused.
        let refusal = Timing.turnJitter.upperBound.microseconds + settings.longestRoundTrip
        let addressLimit = leaseLimit + refusal + Self.reactionTime
        let notice = cluster.guardPlan.notice.microseconds * 101 / 100
        let serviceLimit = addressLimit + notice + Self.reactionTime
        let clientLimit = addressLimit + Self.announcementGap
        let end = woke + settings.timing.electionTimeout.lowerBound.microseconds
        while isSound, now < end {
            let leads = peers[old].isUp && peers[old].node.isLeader
            let works = peers[old].command?.isWorking == true || peers[old].unit.hasProcesses
            let isMisled = peers[successor].address != nil && cluster.neighbourCache != successor
            let promises = [
                (leads, leaseLimit, "it still leads"),
                (peers[old].address != nil, addressLimit, "it still has the floating address"),
                (works, serviceLimit, "its service still runs"),
                (isMisled, clientLimit, "the clients still send to it"),
            ]
            // The state is the same until the next event, so it counts for all of that time.
            cluster.advance(orReach: end)
            for (isBroken, limit, text) in promises where isBroken && now - woke > limit {
                cluster.report("\(text) \(limit / 1_000) ms after it has woken", by: old)
            }
        }
        guard isSound, holder != successor else { return }
        cluster.report("the woken leader costs its successor the service")
    }
}

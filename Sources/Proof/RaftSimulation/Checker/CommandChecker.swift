internal import Raft
internal import RaftGuard

/// Checks that guarded commands never overlap, and that each ends before its lease expires.
///
/// A lease is measured by the clock of the command's own machine.
struct CommandChecker: Sendable {
    /// The end of the lease of each command that may be running, by its peer.
    private var leaseEnds: [Int: Instant] = [:]

    /// The peers that have the floating address, and those whose unit has processes.
    private var addresses: Set<Int> = [], units: Set<Int> = []

    /// The peers whose guard and process are both dead or frozen, or were so during this lease.
    private var excused: Set<Int> = []

    /// The lease expiry that each peer has promised its command.
    private var promised: [Int: Instant] = [:]

    /// The service that each peer has led last; by default, the first.
    var services: [Int: Int] = [:]

    /// The latest fencing token that each service has given to a command, and the peer that gave it.
    private var tokens: [Int: Leadership] = [:]

    /// Since when each peer has known that its command ended by itself.
    private var ownEnds: [Int: Instant] = [:]

    /// The peers that have asked their command to stop, and those on which a clean-up is due.
    private var stopped: Set<Int> = [], uncleaned: Set<Int> = []

    /// The peers on which no clean-up has succeeded since their command last started.
    var dirty: Set<Int> = []

    private let hasCleanup: Bool

    /// The peers whose clean-up is late, because no guard could be started for it.
    ///
    /// They hand over without it. Otherwise, a machine without room for a process would keep the
    /// service down.
    var lateCleanups: Set<Int> = []

    /// How many commands have had to end because their lease was not renewed in time.
    private(set) var lateRenewals = 0

    /// How often a peer has ordered its guard to start something.
    private(set) var startOrders = 0

    /// The minimum delay before restarting a command that exited by itself.
    private static let leastPause = Duration.milliseconds(100)

    init(hasCleanup: Bool = false) { self.hasCleanup = hasCleanup }

    /// Checks an order against the lease of the peer that gives it, and returns any violations.
    mutating func note(_ order: GuardOrder, of node: RaftNode, _ index: Int, at now: Instant)
        -> [String]
    {
        let until: Instant
        switch order {
        case .standBy: return noteOrderToStart(of: index, at: now)
        case .start(_, let leaseUntil), .lead(_, let leaseUntil):
            until = leaseUntil
            promised[index] = until
            if until > now { excused.remove(index) }
            if case let broken = noteOrderToStart(of: index, at: now), !broken.isEmpty {
                return broken
            }
        case .extend(let leaseUntil):
            until = leaseUntil
            promised[index] = max(promised[index] ?? until, until)
            leaseEnds[index] = leaseEnds[index].map { max($0, until) }
        case .stop:
            stopped.insert(index)
            return []
        case .cleanUp, .will, .quit, .checkMachine, .pause, .releaseAddress, .announceAddress,
            .keepGrace:
            return []
        }
        // An order that the disk delayed past the end of its lease promises nothing.
        guard until > now else { return [] }
        guard let lease = node.lease(at: now), now + lease >= until else {
            return ["it promises its command a longer lease than it has"]
        }
        return []
    }

    private mutating func noteOrderToStart(of index: Int, at now: Instant) -> [String] {
        stopped.remove(index)
        startOrders += 1
        guard let end = ownEnds[index], now < end + Self.leastPause else { return [] }
        return ["it starts its command again \((now - end).milliseconds) ms after its end"]
    }

    /// Takes a guard's report, and returns whether the command ended without being asked to.
    mutating func note(_ report: GuardReport, of index: Int, at now: Instant) -> Bool {
        guard case .ended(_, let end) = report else { return false }
        if end.reason == .lease { lateRenewals += 1 }
        guard end.reason == .itself || end.reason == .check, !stopped.contains(index)
        else { return false }
        ownEnds[index] = now
        return true
    }

    /// A clean-up begins, or could not be started.
    mutating func noteCleanup(of index: Int) { uncleaned.remove(index) }

    /// A peer's process starts: it remembers no command, and cleans up before it listens.
    mutating func noteIncarnation(of index: Int) {
        uncleaned.remove(index)
        ownEnds[index] = nil
        stopped.insert(index)
    }

    mutating func noteStart(of index: Int, in term: Term, at now: Instant) -> [String] {
        var broken: [String] = []
        if uncleaned.contains(index) {
            broken.append("its command starts before anybody has cleaned up after the last one")
        }
        if hasCleanup {
            uncleaned.insert(index)
            dirty.insert(index)
        }
        lateCleanups.remove(index)
        let service = services[index] ?? 0
        if let token = tokens[service],
            term < token.term || term == token.term && index != token.peer
        {
            let other = NodeID(at: token.peer)
            broken.append("its command gets term \(term) after peer \(other)'s got \(token.term)")
        }
        tokens[service] = Leadership(peer: index, term: term)
        let end = promised[index] ?? .zero
        leaseEnds[index] = end
        if let other = leaseEnds.keys.filter({ $0 != index && services[$0] ?? 0 == service }).min()
        {
            broken.append("its command starts while peer \(NodeID(at: other))'s still runs")
        } else if now >= end {
            broken.append("its command starts when its lease has ended")
        }
        return broken
    }

    /// Expects the tokens of a recovered service to lie above those of the service before it.
    mutating func inheritToken(of earlier: Int, in service: Int) {
        tokens[service] = tokens[earlier]
    }

    mutating func noteEnd(of index: Int, at now: Instant) -> [String] {
        guard let end = leaseEnds.removeValue(forKey: index), now > end else { return [] }
        return ["its command outlives its lease by \((now - end).microseconds) µs"]
    }

    /// Checks that a leader's command has ended when the leader orders another peer to take over.
    func noteTransfer(_ index: Int) -> [String] {
        if addresses.contains(index) { return ["it hands over while it has the floating address"] }
        return leaseEnds[index] != nil || units.contains(index)
            ? ["it hands over while its command runs"] : []
    }
}

// At most one machine has the floating address or a running unit, and only under its lease.
extension CommandChecker {
    mutating func noteAddress(of index: Int, at now: Instant) -> [String] {
        if !excused.contains(index) { addresses.insert(index) }
        return violations(of: "the floating address", among: addresses, by: index, at: now)
    }

    mutating func noteUnit(of index: Int, at now: Instant) -> [String] {
        if !excused.contains(index) { units.insert(index) }
        return violations(of: "a running unit", among: units, by: index, at: now)
    }

    mutating func noteRelease(of index: Int, at now: Instant) -> [String] {
        addresses.remove(index) == nil ? [] : lateness(of: "the floating address", index, at: now)
    }

    mutating func noteUnitEnd(of index: Int, at now: Instant) -> [String] {
        units.remove(index) == nil ? [] : lateness(of: "a running unit", index, at: now)
    }

    /// Notes that neither the peer nor its guard can end the address or the unit.
    mutating func excuseResources(of index: Int, at now: Instant) -> [String] {
        excused.insert(index)
        return noteRelease(of: index, at: now) + noteUnitEnd(of: index, at: now)
    }

    private func violations(
        of thing: String, among holders: Set<Int>, by index: Int, at now: Instant
    ) -> [String] {
        guard holders.contains(index) else { return [] }
        let rivals = holders.filter { $0 != index && services[$0] ?? 0 == services[index] ?? 0 }
        guard let other = rivals.min() else { return lateness(of: thing, index, at: now) }
        return ["it has \(thing) while peer \(NodeID(at: other)) has that too"]
    }

    private func lateness(of thing: String, _ index: Int, at now: Instant) -> [String] {
        guard let end = promised[index], now > end else { return [] }
        return ["it has \(thing) \((now - end).microseconds) µs after its lease"]
    }
}

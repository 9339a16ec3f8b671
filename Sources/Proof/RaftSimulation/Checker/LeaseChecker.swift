internal import Raft

/// Checks that no two leases overlap in true time.
///
/// The checker asks each node for its lease and assumes the slowest permitted clock. A lease counts
/// until its reported end, even if the peer dies or steps down earlier. Only a leadership transfer
/// gives a lease up.
struct LeaseChecker: Sendable {
    /// The latest lease end that each peer has reported.
    private(set) var ends: [TrueTime] = []

    /// The service that each peer has led last; leases of different services may overlap.
    private var services: [Int] = []

    /// When each peer was last seen without a lease; `nil` while it has one.
    private var lastWithout: [TrueTime?] = []

    /// The term of the latest lease of each peer.
    private var terms: [Term] = []

    /// Until when a client may rely on a lease that each peer has reported to it.
    private var toldUntil: [TrueTime] = []

    /// The leaderships in which the leader's clock has stood still.
    private var stoppedClocks: Set<Leadership> = []

    init(peers: Int) { for _ in 0..<peers { add() } }

    /// Makes room for one more peer.
    mutating func add() {
        ends.append(.zero)
        services.append(0)
        lastWithout.append(.zero)
        terms.append(.zero)
        toldUntil.append(.zero)
    }

    mutating func assign(_ index: Int, to service: Int) {
        if services[index] != service {
            services[index] = service
            ends[index] = .zero
        }
    }

    /// Checks one peer's lease, and returns any violations.
    mutating func note(_ index: Int, _ peers: [SimulatedPeer], at now: TrueTime) -> [String] {
        // `SimulatedPeer.lease(at:)` would copy the whole peer in each step.
        guard peers[index].node.isLeader, peers[index].isUp, peers[index].process != .leaving,
            let left = peers[index].node.lease(at: peers[index].clock.instant(at: now))
        else {
            lastWithout[index] = now
            return []
        }
        let leadership = Leadership(peer: index, term: peers[index].node.durable.term)
        guard !stoppedClocks.contains(leadership) else { return [] }
        let start = lastWithout[index].take().map {
            firstMoment(after: $0, until: now, of: peers[index])
        }
        terms[index] = leadership.term
        return note(index, from: start ?? now, until: now + longest(left))
    }

    /// Checks a lease that began or was first seen at `start`, and ends at `end` at the latest.
    mutating func note(_ holder: Int, from start: TrueTime, until end: TrueTime) -> [String] {
        ends[holder] = max(ends[holder], end)
        return ends.indices.filter {
            $0 != holder && ends[$0] > start && services[$0] == services[holder]
        }.prefix(1).map { other in
            "its lease begins at \(start), but peer \(NodeID(at: other))'s ends at \(ends[other])"
        }
    }

    /// Notes that a peer has given its lease up.
    mutating func noteEnd(of holder: Int, at now: TrueTime) {
        ends[holder] = min(ends[holder], now)
    }

    /// Keeps the end that this lease had when the leader's clock stopped.
    ///
    /// The leader believes in the lease for longer; ``Operator/proveWaking(_:)`` checks how long.
    mutating func noteStoppedClock(of index: Int, in term: Term) {
        stoppedClocks.insert(Leadership(peer: index, term: term))
    }

    /// A peer that does not lead has no lease.
    mutating func noteFollower(_ index: Int, at now: TrueTime) { lastWithout[index] = now }

    /// Whether a peer has an unexpired lease, as far as the checker knows.
    func isRunning(for index: Int, at now: TrueTime) -> Bool {
        lastWithout[index] == nil && now < ends[index]
    }

    private func longest(_ span: Duration) -> Int64 {
        span.microseconds * 1_000_000 / (1_000_000 - SimulatedClock.greatestDrift) + 1
    }

    /// Finds the start of a lease by bisecting between a time without it and a time with it.
    private func firstMoment(
        after without: TrueTime, until with: TrueTime, of peer: SimulatedPeer
    ) -> TrueTime {
        var without = without
        var with = with
        while with - without > 1 {
            let middle = without + (with - without) / 2
            if peer.lease(at: middle) == nil { without = middle } else { with = middle }
        }
        return with
    }

    /// Records that a peer has reported a lease of this length to a client.
    mutating func noteTold(_ lease: Duration, of index: Int, at now: TrueTime) {
        toldUntil[index] = max(toldUntil[index], now + longest(lease))
    }

    /// Ends the lease of a dead peer whose command has ended, once no client can rely on it.
    mutating func noteWill(of index: Int, in term: Term, at now: TrueTime) {
        guard term == terms[index] else { return }
        noteEnd(of: index, at: max(now, toldUntil[index]))
    }
}

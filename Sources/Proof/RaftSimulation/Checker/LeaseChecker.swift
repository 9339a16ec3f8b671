internal import Raft

/// Checks that the leases of two leaders never overlap in true (simulated) time.
///
/// The checker asks each node how much of its lease remains, and assumes that the node's clock runs
/// as slowly as is permitted. A lease counts until its reported end, even if the peer dies or steps
/// down earlier. A lease ends early if the leader transfers the leadership or gives way, or if it
/// dies and its guard process announces that the service has stopped.
///
/// Suppose that at 1,000 ms peer 1 reports a remaining lease of 200 ms. Its clock may run 0.45 %
/// slow, so the lease counts until 1,200.905 ms. If peer 2 gets a lease at 1,200.5 ms, that is a
/// violation, even if the clock of peer 1 happens to be exact in this run. With a slower clock,
/// both peers would have run the service at once.
struct LeaseChecker: Sendable {
    /// The latest time at which each peer's lease can end, by machine index.
    private(set) var ends: [TrueTime] = []

    /// For each peer, the index of the cluster chain in which it most recently led.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries (see
    /// `TrackedCluster`). A run begins with chain 0. Another bootstrap begins a separate chain, and
    /// so does a recovery that may lose entries. Leases in separate chains may overlap.
    private var clusterChains: [Int] = []

    /// The time at which each peer was last seen without a lease.
    ///
    /// An element is `nil` while that peer has a lease.
    private var lastSeenWithoutLease: [TrueTime?] = []

    /// The term of the latest lease of each peer.
    private var terms: [Term] = []

    /// The end of the lease that each peer has reported to its clients, who may rely on it until
    /// then.
    private var advertisedEnds: [TrueTime] = []

    /// The leaders, with their terms, whose clock has stood still while they were leading.
    private var stoppedClocks: Set<LeaderIndexAndTerm> = []

    init(peers: Int) { for _ in 0..<peers { addPeer() } }

    /// Starts tracking one more peer.
    mutating func addPeer() {
        ends.append(.zero)
        clusterChains.append(0)
        lastSeenWithoutLease.append(.zero)
        terms.append(.zero)
        advertisedEnds.append(.zero)
    }

    /// Records that a peer now leads in this cluster chain (clusters linked by lossless
    /// recoveries), and forgets any lease that the peer had in another chain.
    mutating func assignPeer(_ index: Int, toClusterChain clusterChain: Int) {
        if clusterChains[index] != clusterChain {
            clusterChains[index] = clusterChain
            ends[index] = .zero
        }
    }

    /// Reads a peer's current lease from its node, and checks that it overlaps with no other peer's
    /// lease.
    mutating func checkCurrentLease(of index: Int, _ peers: SimulatedPeers, at now: TrueTime)
        -> [String]
    {
        // Calling `SimulatedPeer.lease(at:)` here would copy the whole peer in each step.
        guard peers[index].node.isLeader, peers[index].isUp, peers[index].process != .exiting,
            let remaining = peers[index].node.lease(at: peers[index].clock.instant(at: now))
        else {
            lastSeenWithoutLease[index] = now
            return []
        }
        let leadership = LeaderIndexAndTerm(peer: index, term: peers[index].node.durable.term)
        guard !stoppedClocks.contains(leadership) else { return [] }
        let start = lastSeenWithoutLease[index].take().map {
            findLeaseStart(after: $0, until: now, of: peers[index])
        }
        terms[index] = leadership.term
        return checkLease(
            of: index, from: start ?? now, until: now + longestTrueDuration(remaining))
    }

    /// Records a lease, and checks that it overlaps with no other peer's lease.
    ///
    /// The lease began or was first seen at `start`, and ends at `end` at the latest.
    mutating func checkLease(of holder: Int, from start: TrueTime, until end: TrueTime) -> [String]
    {
        ends[holder] = max(ends[holder], end)
        return ends.indices.filter {
            $0 != holder && ends[$0] > start && clusterChains[$0] == clusterChains[holder]
        }.prefix(1).map { other in
            "its lease begins at \(start), but peer \(NodeID(at: other))'s ends at \(ends[other])"
        }
    }

    /// Records that a peer has given up its lease.
    mutating func endLease(of holder: Int, at now: TrueTime) {
        ends[holder] = min(ends[holder], now)
    }

    /// Records that a leader's clock has stopped, because its virtual machine is frozen.
    ///
    /// From now on, the checker no longer extends this leader's lease in `term`. When the machine
    /// wakes up, the leader still believes that it has the lease. The `SimulatedOperator` checks
    /// separately how long that belief lasts.
    mutating func recordStoppedClock(of index: Int, in term: Term) {
        stoppedClocks.insert(LeaderIndexAndTerm(peer: index, term: term))
    }

    /// Records that a peer is not the leader at this time, and therefore has no lease.
    mutating func recordNoLease(_ index: Int, at now: TrueTime) {
        lastSeenWithoutLease[index] = now
    }

    /// Returns whether a peer has an unexpired lease, as far as the checker knows.
    func hasLease(_ index: Int, at now: TrueTime) -> Bool {
        lastSeenWithoutLease[index] == nil && now < ends[index]
    }

    /// Returns how many microseconds of true time this duration can last on the slowest permitted
    /// clock.
    private func longestTrueDuration(_ duration: Duration) -> Int64 {
        duration.microseconds * 1_000_000 / (1_000_000 - SimulatedClock.greatestDrift) + 1
    }

    /// Finds the start of a lease by bisecting between a time without it and a time with it.
    private func findLeaseStart(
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
    mutating func recordAdvertisedLease(_ lease: Duration, of index: Int, at now: TrueTime) {
        advertisedEnds[index] = max(advertisedEnds[index], now + longestTrueDuration(lease))
    }

    /// Ends a leader's lease early, because the leader or its guard process has announced that the
    /// service has stopped.
    ///
    /// The leader may earlier have told a client how long its lease lasts. The client may rely on
    /// that, so the lease does not end before the reported time.
    mutating func recordRelease(of index: Int, in term: Term, at now: TrueTime) {
        guard term == terms[index] else { return }
        endLease(of: index, at: max(now, advertisedEnds[index]))
    }
}

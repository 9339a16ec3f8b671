internal import Raft
internal import RaftServer

/// Checks that the choice of the leader respects priorities, witnesses and drained peers.
///
/// A witness has priority 0, and a drained peer has been asked by an operator not to lead. Such a
/// peer may be elected only if it might have entries that other peers lack. Even then, it must not
/// get a lease.
///
/// A leader can also hand over because of priorities. Its successor must then have a higher
/// priority, and the leader must have led long enough to observe the successor.
struct PriorityChecker: Sendable {
    private let priorities: [Int]

    /// The membership from which peer priorities are read, or `nil` to use the priorities in the
    /// run's settings.
    ///
    /// When the machines have different cluster files, this is the membership of the peer that is
    /// being checked.
    var membership: Membership?

    /// For each current leader, its term and the time of its election by its own clock.
    ///
    /// `isReluctant` is true if the peer was drained or a witness when it was elected.
    private var leaderships: [Int: (term: Term, since: Instant, isReluctant: Bool)] = [:]

    /// Whether each peer is drained, as read from its disk at startup and updated by each later
    /// request.
    var isDrained: [Bool]

    /// For each peer, the term in which it may hold a lease despite being drained.
    ///
    /// A drained peer has been asked not to lead, and normally gets no lease. But suppose that peer
    /// 1 is drained while it leads term 5, and is then reelected in term 6. No other peer has led
    /// in between, so peer 1 may hold a lease in term 6.
    var reclaimedTerms: [Int: Term] = [:]

    /// The minimum time for which a leader must observe a peer before yielding to it.
    private static let minimumObservationTime = Duration.seconds(30)

    init(_ priorities: [Int]) {
        self.priorities = priorities
        isDrained = priorities.map { _ in false }
    }

    private func priority(of id: NodeID, at index: Int) -> Int {
        membership?.priority(of: id) ?? priorities[index]
    }

    /// Checks that a witness or a drained peer neither starts a needless election nor gets a lease.
    mutating func checkWitnessOrDrainedPeerStaysPassive(
        of node: RaftNode, _ index: Int, at now: Instant
    )
        -> [String]
    {
        let term = node.durable.term
        let isBoundByDrain = isDrained[index] && reclaimedTerms[index] != term
        let isReluctant = isBoundByDrain || priority(of: node.id, at: index) == 0
        if case .candidate = node.role, isReluctant, node.log.last == .zero {
            return ["it starts an election although it is drained or a witness"]
        }
        guard node.isLeader else {
            leaderships[index] = nil
            return []
        }
        if leaderships[index]?.term != node.durable.term {
            leaderships[index] = (node.durable.term, now, isReluctant)
        }
        if leaderships[index]?.isReluctant == false { reclaimedTerms[index] = term.next }
        guard leaderships[index]?.isReluctant == true, isReluctant, node.lease(at: now) != nil
        else { return [] }
        return ["it has a lease although it was elected as a witness or a drained peer"]
    }

    /// Checks that a leader yields by priority only to a peer of higher priority, and not too
    /// early.
    ///
    /// Log lines that report anything else are ignored.
    func checkPriorityHandOver(_ line: LogLine, of id: NodeID, _ index: Int, at now: Instant)
        -> [String]
    {
        guard line.isHandOver(for: "priority") else { return [] }
        let own = priority(of: id, at: index)
        let isHigher = line.fields.contains { field in
            guard field.name == "other", case .number(let other) = field.value else { return false }
            return priority(of: NodeID(other), at: NodeID(other).index) > own
        }
        guard isHigher else { return ["it yields to a peer whose priority is not higher"] }
        guard let since = leaderships[index]?.since,
            now >= since + Self.minimumObservationTime || own == 0
        else { return ["it yields to a peer before it has led for long enough"] }
        return []
    }
}

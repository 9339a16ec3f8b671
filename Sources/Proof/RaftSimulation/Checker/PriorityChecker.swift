internal import Raft
internal import RaftServer

/// Checks that leadership respects priorities, witnesses and drained peers.
///
/// A witness or a drained peer leads only if it might have entries that others lack, and then has
/// no lease. A leader yields only to a peer of higher priority, and only after leading long enough
/// to observe that peer.
struct PriorityChecker: Sendable {
    private let priorities: [Int]

    /// The members of the peer under test, whose priorities count if the files differ.
    var membership: Membership?

    /// The latest leadership of each peer, and since when it has lasted by that peer's clock.
    private var leaderships: [Int: (term: Term, since: Instant, isReluctant: Bool)] = [:]

    /// Whether each peer is drained: read from its disk at start, then updated by each request.
    var isDrained: [Bool]

    /// The term in which each peer may serve although it is drained: the next after its own.
    var reclaimedTerms: [Int: Term] = [:]

    /// The minimum time that a leader observes a peer before yielding to it.
    private static let patience = Duration.seconds(30)

    init(_ priorities: [Int]) {
        self.priorities = priorities
        isDrained = priorities.map { _ in false }
    }

    /// Whether a log record says that the leader yields to a peer of higher priority.
    static func isGivingWay(_ record: LogLine) -> Bool {
        record.event == "givesWay"
            && record.fields.contains { $0.name == "reason" && $0.value == .text("priority") }
    }

    private func priority(of id: NodeID, at index: Int) -> Int {
        membership?.priority(of: id) ?? priorities[index]
    }

    /// Notes who leads.
    mutating func note(_ node: RaftNode, _ index: Int, at now: Instant) -> [String] {
        let term = node.durable.term
        let isReluctant =
            isDrained[index] && reclaimedTerms[index] != term
            || priority(of: node.id, at: index) == 0
        if case .candidate = node.role, isReluctant, node.log.last == .zero {
            return ["it stands for election although it is drained or a witness"]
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

    /// Checks a server's log record against the priorities.
    func note(_ record: LogLine, of id: NodeID, _ index: Int, at now: Instant) -> [String] {
        guard Self.isGivingWay(record) else { return [] }
        let own = priority(of: id, at: index)
        let isHigher = record.fields.contains { field in
            guard field.name == "other", case .number(let other) = field.value else { return false }
            return priority(of: NodeID(other), at: NodeID(other).index) > own
        }
        guard isHigher else { return ["it yields to a peer whose priority is not higher"] }
        guard let since = leaderships[index]?.since,
            now >= since + Self.patience || own == 0
        else { return ["it yields to a peer before it has led for long enough"] }
        return []
    }
}

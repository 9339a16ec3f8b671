package import Raft

/// An order for work that runs under the lease, in the peer's own process.
package enum LeaseOrder: Hashable, Sendable {
    /// Start the work, and cancel it at this instant unless another order comes first.
    case start(Term, cancelAt: Instant)
    /// Cancel the work at this instant instead, which may have passed.
    case cancel(at: Instant)
}

/// Decides when the leader's work starts, when it is cancelled, and how long a hand-over waits.
struct LeaderWork: Hashable, Sendable {
    private enum Phase: Hashable {
        case idle
        case waiting
        case running(Term, cancelAt: Instant)
        case cancelled(giveUpAt: Instant)
        /// The work ignores its cancellation.
        case stuck
    }

    private var phase = Phase.idle

    /// When the peer last checked for a start; one that was due before is no deadline.
    private var lookedAt = Instant.zero

    /// How long a hand-over waits for cancelled work.
    static let patience = Duration.seconds(10)

    /// The work starts only if it may run for at least this long without a renewal.
    private static let leastRun = Duration.milliseconds(40)

    /// A lease counts as longer only if it is longer by this span: without other peers, the lease
    /// is longer at every instant.
    private static let leastExtension = Duration.milliseconds(10)

    var state: Work {
        switch phase {
        case .idle, .waiting: .ended
        case .running, .cancelled: .running
        case .stuck: .stuck
        }
    }

    /// Whether the work has started, and is not cancelled.
    func runs(at now: Instant) -> Bool {
        if case .running(_, let cancelAt) = phase { now < cancelAt } else { false }
    }

    func deadline(of node: RaftNode) -> Instant? {
        switch phase {
        case .idle, .stuck: nil
        case .waiting: node.leaseFreeFrom.flatMap { $0 > lookedAt ? $0 : nil }
        case .running(_, let instant), .cancelled(let instant): instant
        }
    }

    mutating func wait() { phase = .waiting }

    mutating func end() { phase = .idle }

    /// Keeps the work in step with the lease, and returns the order that this takes, if any.
    mutating func follow(_ node: RaftNode, isWanted: Bool, mayStart: Bool, _ turn: inout Turn)
        -> LeaseOrder?
    {
        let now = turn.now
        lookedAt = now
        let notice = Timing.stopTime(at: node.timing.electionTimeout.lowerBound)
        let limit = node.lease(at: now).map { now + $0 - notice }
        switch phase {
        case .waiting:
            guard isWanted, mayStart, let limit, limit >= now + Self.leastRun else { return nil }
            phase = .running(node.durable.term, cancelAt: limit)
            return .start(node.durable.term, cancelAt: limit)
        case .running(let term, let cancelAt):
            guard isWanted, node.isLeader, node.durable.term == term, now < cancelAt else {
                phase = .cancelled(giveUpAt: now + Self.patience)
                return .cancel(at: now)
            }
            guard let limit, limit >= cancelAt + Self.leastExtension else { return nil }
            phase = .running(term, cancelAt: limit)
            return .cancel(at: limit)
        case .cancelled(let giveUpAt) where now >= giveUpAt:
            phase = .stuck
            turn.note(.workLingers)
        case .idle, .cancelled, .stuck: break
        }
        return nil
    }
}

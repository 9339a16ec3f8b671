package import Raft

/// An order to start or cancel the leader's work, which runs under the lease in the peer's own
/// process.
package enum LeaderWorkOrder: Hashable, Sendable {
    /// Start the work, and cancel it at `cancelAt` unless a later order changes that time.
    case start(Term, cancelAt: Instant)
    /// Cancel the work at this time instead of the time that was ordered before.
    ///
    /// The time may already have passed.
    case cancel(at: Instant)
}

/// Decides when the leader's work starts, when it is cancelled, and how long a hand-over waits for
/// it to end.
///
/// The work may run only while the peer holds the lease, which is the time during which no other
/// peer can act as leader. The work is therefore always scheduled to be cancelled shortly before
/// the lease ends, and each renewal of the lease moves that time further out.
struct LeaderWorkController: Hashable, Sendable {
    private enum Phase: Hashable {
        case idle
        case waiting
        case running(Term, cancelAt: Instant)
        case cancelled(giveUpAt: Instant)
        /// The work has ignored its cancellation for longer than `cancellationTimeout`.
        case stuck
    }

    private var phase = Phase.idle

    /// When `decideNextOrder` last checked whether the work can start.
    ///
    /// `nextUpdateTime(for:)` ignores earlier times, or the event loop would spin.
    private var lastStartCheck = Instant.zero

    /// How long a hand-over waits for cancelled work to end.
    static let cancellationTimeout = Duration.seconds(10)

    /// How much the lease must grow before the scheduled cancellation of the work is postponed.
    ///
    /// In a single-peer cluster, the lease grows continuously. Without this minimum, every step
    /// would issue a new order to postpone the cancellation.
    private static let minimumExtension = Duration.milliseconds(10)

    var state: WorkState {
        switch phase {
        case .idle, .waiting: .ended
        case .running, .cancelled: .running
        case .stuck: .stuck
        }
    }

    var currentRun: (term: Term, cancelAt: Instant)? {
        if case .running(let term, let cancelAt) = phase { (term, cancelAt) } else { nil }
    }

    /// Returns whether the work has started and has not been cancelled.
    func isRunning(at now: Instant) -> Bool {
        if case .running(_, let cancelAt) = phase { now < cancelAt } else { false }
    }

    /// Returns the term of the work, if its lease has not been renewed before its cancellation.
    func interruptedTerm(at now: Instant) -> Term? {
        if case .running(let term, let cancelAt) = phase, now >= cancelAt { term } else { nil }
    }

    func nextUpdateTime(for node: RaftNode) -> Instant? {
        switch phase {
        case .idle, .stuck: nil
        case .waiting: node.leaseFreeFrom.flatMap { $0 > lastStartCheck ? $0 : nil }
        case .running(_, let instant), .cancelled(let instant): instant
        }
    }

    mutating func markWorkWaitingForLease() { phase = .waiting }

    mutating func markWorkEnded() { phase = .idle }

    /// Decides whether to start the work, cancel it, or postpone its cancellation, based on the
    /// current lease.
    ///
    /// Returns the order to carry out, or `nil` if nothing changes.
    mutating func decideNextOrder(
        _ node: RaftNode, isWanted: Bool, mayStart: Bool, _ step: inout ServerStep
    )
        -> LeaderWorkOrder?
    {
        let now = step.now
        lastStartCheck = now
        let notice = Timing.serviceStopAllowance(forTimeout: node.timing.electionTimeout.lowerBound)
        let limit = node.lease(at: now).map { now + $0 - notice }
        switch phase {
        case .waiting:
            guard isWanted, mayStart, let limit, limit >= now + Timing.minimumRunTime else {
                return nil
            }
            phase = .running(node.durable.term, cancelAt: limit)
            return .start(node.durable.term, cancelAt: limit)
        case .running(let term, let cancelAt):
            guard isWanted, node.isLeader, node.durable.term == term, now < cancelAt else {
                phase = .cancelled(giveUpAt: now + Self.cancellationTimeout)
                return .cancel(at: now)
            }
            guard let limit, limit >= cancelAt + Self.minimumExtension else { return nil }
            phase = .running(term, cancelAt: limit)
            return .cancel(at: limit)
        case .cancelled(let giveUpAt) where now >= giveUpAt:
            phase = .stuck
            step.log(.workIgnoresCancellation)
        case .idle, .cancelled, .stuck: break
        }
        return nil
    }
}

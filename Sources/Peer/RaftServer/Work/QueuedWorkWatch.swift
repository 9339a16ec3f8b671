internal import Raft

/// Warns of a call of `lead` that waits on the leader behind other work.
///
/// The calls run one after the other. A program that calls `lead` for each of two endless jobs
/// therefore never runs the second one, and has no other way to notice that.
struct QueuedWorkWatch: Hashable, Sendable {
    private struct Call: Hashable {
        let ticket: UInt64
        let arrival: Instant
    }

    /// How long a call may wait behind other work before the log says so.
    static let warningDelay = Duration.seconds(10)

    /// The waiting calls that no warning has covered yet, oldest first.
    private var calls: [Call] = []

    /// When the first work began since this peer became the leader.
    ///
    /// Before that, every call waits for the lease, and not for other work.
    private var firstWorkStart: Instant?

    /// When the next warning is due, provided that other work is running then.
    var warningTime: Instant? {
        guard let firstWorkStart, let oldest = calls.first else { return nil }
        return max(firstWorkStart, oldest.arrival) + Self.warningDelay
    }

    mutating func addCall(_ ticket: UInt64, at now: Instant) {
        calls.append(Call(ticket: ticket, arrival: now))
    }

    mutating func removeCall(_ ticket: UInt64) { calls.removeAll { $0.ticket == ticket } }

    /// Logs a warning if one is due, and must be called in every step.
    ///
    /// One warning covers all calls that are waiting, so that a long queue does not fill the log.
    mutating func warnIfOverdue(behind work: WorkState, isLeader: Bool, _ step: inout ServerStep) {
        guard isLeader else { return firstWorkStart = nil }
        guard work != .ended else { return }
        firstWorkStart = firstWorkStart ?? step.now
        guard let warningTime, step.now >= warningTime else { return }
        step.log(.workWaitsBehindOtherWork(for: Self.warningDelay))
        calls = []
    }
}

internal import Raft
internal import RaftClient
internal import RaftWire

/// Decides how long a move waits for a run of the service to be proven.
///
/// By default, the run that is in progress at the deadline gets overtime until it is proven or has
/// failed. Suppose that a bad version fails its check after 13 s on each machine. At the deadline of
/// 32 s, the third run is only 6 s old, and looks like any slow start. Its failure at 39 s decides
/// the move.
struct ProofDeadline: Sendable {
    private var deadline: ServiceDeadline
    private let isExplicit: Bool

    /// The term of the run that gets overtime, and when that run was last seen in progress.
    private var overtime: (term: Term, lastSeen: Instant)?

    init(_ timeouts: ServiceMove.Timeouts, from now: Instant) {
        isExplicit = timeouts.isExplicit
        deadline = ServiceDeadline(
            timeouts.service + ServiceHealth.trialWithCheck, from: now,
            extendedWhile: isExplicit ? [] : [.stopping, .starting])
    }

    /// Returns whether the deadline has passed, although a run may still be in its overtime.
    func hasPassed(at now: Instant) -> Bool { now >= deadline.end }

    /// Records a view, and returns whether the move should wait for another one.
    mutating func allowsWaiting(after view: ClusterView, at now: Instant) -> Bool {
        if let leader = view.leaderReport, let command = leader.command {
            if !hasPassed(at: now) {
                deadline.extendIfNeeded(for: command, at: now)
                overtime = (leader.term, now)
            } else if leader.term == overtime?.term, deservesOvertime(leader, at: now) {
                overtime?.lastSeen = now
            }
        }
        guard hasPassed(at: now) else { return true }
        guard !isExplicit else {
            // A service that came up in time may finish its trial, which is longer without a check.
            let rest = ServiceHealth.trialWithoutCheck - ServiceHealth.trialWithCheck
            return view.leaderServiceProblem == nil && now < deadline.end + rest
        }
        // The margin bridges a few lost replies.
        return overtime.map { now < $0.lastSeen + ServiceDeadline.margin } ?? false
    }

    /// Returns whether the leader has a run in progress that is neither proven nor failed yet.
    private func deservesOvertime(_ leader: StateReport, at now: Instant) -> Bool {
        guard let command = leader.command, !leader.isPaused, !leader.isShortened,
            !command.health.isProven, command.health.blocker == nil
        else { return false }
        return switch command.state {
        case .starting: now <= deadline.end + command.timeInState
        case .running: command.problem != .obstructed
        case .failingCheck, .stopping: true
        case .idle, .backingOff, .cannotStart: false
        }
    }
}

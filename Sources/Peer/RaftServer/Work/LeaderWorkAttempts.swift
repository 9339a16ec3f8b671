internal import Raft
internal import RaftWire

/// Tracks the runs of the leader's work in a `RaftPeer`, and reports them to clients in the same
/// form as the runs of a service.
struct LeaderWorkAttempts: Hashable, Sendable {
    var failures = WorkFailureTracker()
    private(set) var healthTracker = ServiceHealthTracker(hasCheck: false)
    private var report = CommandReport(state: .idle, timeInState: .zero)
    private var stateStartTime: Instant

    /// The term in which the work returned without an error.
    ///
    /// The work is still reported as running for as long as this peer leads that term.
    private var finishedTerm: Term?

    init(at now: Instant) { stateStartTime = now }

    /// Records that the work has ended without being cancelled.
    ///
    /// `error` is `nil` if the work succeeded.
    mutating func recordWorkFinished(in term: Term, error: String?, _ step: inout ServerStep) {
        guard let error else { return finishedTerm = term }
        enterState(.backingOff, at: step.now)
        healthTracker.handle(.failed(.init(.run, in: term)), at: step.now)
        failures.beginBackoff(handsOver: true, at: step.now)
        report.exits += 1
        report.reason = "with the error \(error.truncated(toBytes: 80))"
        step.log(.workFailed(error, in: term, backoff: failures.backoffEnd - step.now))
    }

    mutating func updateReportedState(
        _ work: LeaderWorkController, _ node: RaftNode, at now: Instant
    ) {
        failures.forgetFailureStreakIfOutdated(node, at: now)
        let hasFinishedThisTerm = node.isLeader && finishedTerm == node.durable.term
        if work.isRunning(at: now) || hasFinishedThisTerm {
            enterState(.running, at: now)
            let streak = failures.consecutiveFailures(currentRun: now - stateStartTime, at: now)
            healthTracker.handle(.running(isHealthy: streak == nil), at: now)
        } else if report.state != .backingOff {
            healthTracker.handle(.stopped, at: now)
            enterState(work.state == .ended ? .idle : .stopping, at: now)
        }
    }

    private mutating func enterState(_ state: CommandReport.State, at now: Instant) {
        guard state != report.state else { return }
        if report.state == .running {
            failures.resetIfHealthy(afterRunOf: now - stateStartTime)
            failures.recordRun(lasting: now - stateStartTime, hasFailed: state == .backingOff)
        }
        report.state = state
        report.reason = nil
        stateStartTime = now
    }

    func report(_ health: ServiceHealth, at now: Instant) -> CommandReport {
        var report = report
        report.timeInState = now - stateStartTime
        report.reportedHealth = health
        report.failing = health.fitness().reason
        if report.state == .running {
            report.failures = failures.consecutiveFailures(
                currentRun: now - stateStartTime, at: now)
        }
        return report
    }
}

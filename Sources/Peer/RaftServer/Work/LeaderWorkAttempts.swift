internal import Raft
internal import RaftWire

/// Tracks the runs of the leader's work in a `RaftPeer`, and reports them to clients in the same
/// form as the runs of a service.
struct LeaderWorkAttempts: Hashable, Sendable {
    var history = RunHistory(hasCheck: false)
    private var report = CommandReport(state: .idle, timeInState: .zero)
    private var stateStartTime: Instant

    /// The term in which the work returned without an error.
    ///
    /// The work counts as running for as long as this peer leads that term, but the report also says
    /// that it has returned.
    private var finishedTerm: Term?

    init(at now: Instant) { stateStartTime = now }

    /// Records that the work has ended without being cancelled.
    ///
    /// `error` is `nil` if the work succeeded.
    mutating func recordWorkFinished(in term: Term, error: String?, _ step: inout ServerStep) {
        guard let error else {
            if finishedTerm != term { step.log(.workReturned(in: term)) }
            finishedTerm = term
            return
        }
        recordEnd(as: .crashed, in: term, at: step.now)
        enterState(.backingOff, at: step.now)
        report.reason = "with the error \(error.truncated(toBytes: Limits.reportedTextBytes))"
        step.log(.workFailed(error, in: term, backoff: history.backoffEnd - step.now))
    }

    /// Returns the term in which the work has returned, if this peer still leads that term.
    func termOfFinishedWork(_ node: RaftNode) -> Term? {
        node.isLeader && finishedTerm == node.durable.term ? finishedTerm : nil
    }

    mutating func updateReportedState(
        _ work: LeaderWorkController, _ node: RaftNode, at now: Instant
    ) {
        history.forgetFailureStreakIfOutdated(node, at: now)
        if work.isRunning(at: now) || termOfFinishedWork(node) != nil {
            enterState(.running, at: now)
            history.recordRunning(since: stateStartTime, isHealthy: true, at: now)
            history.recordSeenWorking(at: now)
        } else if report.state != .backingOff {
            if report.state == .running { recordEnd(as: .stopped, in: node.durable.term, at: now) }
            enterState(work.state == .ended ? .idle : .stopping, at: now)
        }
    }

    private mutating func recordEnd(as outcome: RunOutcome, in term: Term, at now: Instant) {
        let run = RunHistory.Run(in: term, since: stateStartTime)
        history.recordEnd(of: run, as: outcome, handsOver: true, at: now)
    }

    private mutating func enterState(_ state: CommandReport.State, at now: Instant) {
        guard state != report.state else { return }
        report.state = state
        report.reason = nil
        stateStartTime = now
    }

    func report(_ health: ServiceHealth, _ node: RaftNode, at now: Instant) -> CommandReport {
        var report = report
        report.hasWorkReturned = termOfFinishedWork(node) != nil
        report.timeInState = now - stateStartTime
        report.exits = history.exits
        report.reportedHealth = health
        report.failing = health.fitness().reason
        if report.state == .running {
            report.failures = history.consecutiveFailures(runningSince: stateStartTime, at: now)
        }
        return report
    }
}

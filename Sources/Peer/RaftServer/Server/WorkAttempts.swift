internal import Raft
internal import RaftWire

/// Records the runs of work that should run in each leadership, which clients see as a command.
struct WorkAttempts: Hashable, Sendable {
    private(set) var failures = RunFailures()
    private var report = CommandReport(state: .idle, since: .zero)
    private var since: Instant

    /// The term in which the work has returned; it counts as running while this peer leads on.
    private var finishedTerm: Term?

    init(at now: Instant) { since = now }

    /// Notes that the work has ended by itself, with this error if any.
    mutating func finish(in term: Term, error: String?, _ turn: inout Turn) {
        guard let error else { return finishedTerm = term }
        enter(.backingOff, at: turn.now)
        failures.pause(after: .init(.run, in: term), handsOver: true, at: turn.now)
        report.exits += 1
        report.reason = "with the error \(error.cut(to: 80))"
        turn.note(.workFailed(error, in: term, pause: failures.pauseEnd - turn.now))
    }

    mutating func follow(_ work: LeaderWork, _ node: RaftNode, at now: Instant) {
        failures.forgetIfOutdated(node, at: now)
        if work.runs(at: now) || node.isLeader && finishedTerm == node.durable.term {
            enter(.running, at: now)
            if now - since >= RunFailures.probations.lowerBound { failures.last = nil }
        } else if report.state != .backingOff {
            enter(work.state == .ended ? .idle : .stopping, at: now)
        }
    }

    private mutating func enter(_ state: CommandReport.State, at now: Instant) {
        guard state != report.state else { return }
        if report.state == .running {
            failures.reset(afterRunOf: now - since)
            failures.count(runOf: now - since, hasFailed: state == .backingOff)
        }
        report.state = state
        report.reason = nil
        since = now
    }

    func report(_ fitness: Fitness, at now: Instant) -> CommandReport {
        var report = report
        report.since = now - since
        report.failing = fitness.reason
        if report.state == .running {
            report.failures = failures.inRow(despiteRunOf: now - since, at: now)
        }
        return report
    }
}

internal import Raft
internal import RaftCommandLine
package import RaftClient
package import RaftWire

/// Puts the steps of a `ServiceMove` into words.
package struct MoveNarrator {
    private var lastStep: String?
    private var reportedFailures = 0
    private var checkErrors = CheckErrorNarrator()

    /// The earliest term whose killed run would be new to the user, or `nil` before the first view.
    private var firstUnreportedTerm: Term?

    package init() {}

    /// Returns a line for everything that has happened since the previous call.
    package mutating func newLines(about move: ServiceMove, _ view: ClusterView) -> [String] {
        var lines = move.failedRuns.dropFirst(reportedFailures).map { $0.sentence(in: view) }
        reportedFailures += lines.count
        lines = newKillWarnings(in: view) + lines
        if let step = Self.describeStep(of: move, view), step != lastStep {
            lines.append(step)
            lastStep = step
        }
        return lines + newCheckErrors(about: move, view)
    }

    private mutating func newCheckErrors(about move: ServiceMove, _ view: ClusterView) -> [String] {
        switch move.phase {
        case .proving, .monitoring, .returning: break
        case .checking, .requesting, .handingOver, .draining, .lifting, .finished: return []
        }
        guard let leader = view.leaderReport,
            !move.failedRuns.contains(where: { $0.peer == leader.id }),
            let line = checkErrors.newLine(about: leader, in: view, at: move.previousStepTime)
        else { return [] }
        return [line]
    }

    private mutating func newKillWarnings(in view: ClusterView) -> [String] {
        firstUnreportedTerm = firstUnreportedTerm ?? view.reports.map(\.term).max()
        guard let first = firstUnreportedTerm else { return [] }
        let killed = view.reports.filter { $0.command?.killedTerm.map { $0 >= first } == true }
        if let last = killed.compactMap(\.command?.killedTerm).max() {
            firstUnreportedTerm = last.next
        }
        return killed.map(view.killWarning)
    }

    private static func describeStep(of move: ServiceMove, _ view: ClusterView) -> String? {
        let subject = view.serviceName == nil ? "the leadership" : view.setup.subject
        if case .returning(_, let origin) = move.phase {
            return "moving \(subject) back to \(view.machines.namesJoinedByAnd([origin]))"
        }
        guard let leader = view.leaderReport else { return nil }
        let name = view.machines.namesJoinedByAnd([leader.id])
        switch move.phase {
        case .checking: return "waiting for a machine that is ready to take over"
        case .requesting where !move.goal.accepts(leader.id): return "asking \(name) to hand over"
        case .handingOver where leader.command?.state == .stopping:
            return view.setup.stopping(on: name)
        case .proving where view.leaderServiceProblem == nil:
            let goal = view.setup == .address ? "stays there" : "stays up"
            return "\(view.setup.isOn) \(name); waiting to see that it \(goal)"
        case .proving where view.isAddressAwaitingCheck:
            return "the address is on \(name); waiting for the health check to pass there"
        case .proving where leader.command?.health.isProven == false:
            let isStarting = [.idle, .starting, .running].contains(leader.command?.state)
            return isStarting ? view.setup.starting(on: name) : nil
        case .monitoring where leader.command?.state == .failingCheck:
            return "the health check is failing on \(name)"
        case .monitoring(leader.id) where move.isAwaitingCheck:
            return "waiting for the next health check to pass on \(name)"
        case .monitoring(leader.id) where view.provenLeader != nil:
            let state = view.setup == .address ? view.setup.isOn : "\(subject) is proven on"
            return move.monitoringTime.map {
                "\(state) \(name); watching it for \($0.inWords)"
            }
        default: return nil
        }
    }
}

extension ClusterView {
    /// Returns the warning for a peer on which a move has killed the service.
    package func killWarning(for peer: StateReport) -> String {
        let option = isInstalled ? "--grace with raftctl update" : "--grace"
        let advice =
            peer.command?.unit == nil
            ? "raise \(option)"
            : "raise TimeoutStopSec= in its unit, and --grace if you have set that"
        return "warning: the service on \(machines.namesJoinedByAnd([peer.id])) did not stop in "
            + "time, and was killed: if it needs longer, \(advice)"
    }
}

extension FailedRun {
    /// Returns a sentence such as "the service on db2 failed its check".
    package func sentence(in view: ClusterView) -> String {
        let name = view.machines.namesJoinedByAnd([peer])
        guard let report else { return "\(view.setup.program) on \(name) failed" }
        if report.isAddressOnly {
            let event =
                report.isServerFailing
                ? "the health check failed on \(name)" : "\(name) could not keep the address"
            return event + (report.lastFailure.map { " (\($0.printable))" } ?? "")
                + report.checkTimeoutNote
        }
        let problem: String? =
            switch report.state {
            case .backingOff, .cannotStart, .failingCheck: report.problemDescription
            case _ where report.failedCheck || report.health.blocker == .check: "failed its check"
            // The service has been restarted already.
            case _ where report.hasLostGuard: CommandReport.lostGuardPhrase
            default: report.lastStatus.map { "exited with status \($0)" }
            }
        return "the service on \(name) \(problem ?? "failed")\(report.checkTimeoutNote)"
    }
}

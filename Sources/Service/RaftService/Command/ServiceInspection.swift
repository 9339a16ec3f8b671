internal import Raft
internal import RaftServer
package import RaftWire

/// The findings from inspecting the service's program and systemd units on this machine.
///
/// Every peer inspects its own files, whether or not it runs the service, so that problems show up
/// before a failover. Several findings concern a unit's gate, which is the drop-in that keeps
/// systemd from starting the unit without the lease.
package struct ServiceInspection: Hashable, Sendable {
    /// The reason why a start of the service would fail, such as `app.service is masked`.
    ///
    /// It is `nil` if the inspection found no such reason.
    package var startBlocker: String?

    /// What the units lack, although an earlier command or another unit might still provide it.
    ///
    /// A doubt is only shown to the operator, and never affects the choice of a leader.
    package var startDoubts: [String] = []

    package var unitWarnings: Set<UnitWarning> = []

    /// The name of a systemd unit that does the service's actual work, but could start without the
    /// lease.
    ///
    /// For example, `postgresql` may have a drop-in that checks the lease. But it pulls in
    /// `postgresql@15-main`, which runs the database and has no such check. The value is `nil` if
    /// there is no such unit.
    package var ungatedUnit: String?

    /// A file system path through which an ordinary user could gain root, or `nil` if there is
    /// none.
    ///
    /// The lease check of a systemd unit (its gate) sometimes has to run as root. A user who can
    /// change this path can make the check load their own code. The path can also be a script that
    /// the peer runs as root.
    package var pathThatExposesRoot: String?

    /// Whether the health check could pass by finding the peer's own processes.
    package var checkFindsPeer = false

    /// The total time that systemd allows for stopping the service's units one after the other.
    ///
    /// It is `nil` if that time is unknown.
    package var longestStop: Duration?

    package init(startBlocker: String? = nil) { self.startBlocker = startBlocker }
}

extension LeaderCommand {
    /// The reason why this peer could not start the service.
    ///
    /// It is `nil` if there is no known reason, or if the service is running here anyway.
    var startBlocker: String? {
        if isStartBlockedBySystemd { return "systemd does not answer" }
        return run == nil ? inspection.startBlocker : nil
    }

    /// Whether this peer must leave the service to another one, because systemd is silent.
    ///
    /// A paused peer starts nothing anyway, and must not hand the service over.
    var isStartBlockedBySystemd: Bool { isSystemdSilent && run == nil && !isPaused }

    /// Records and logs that systemd has fallen silent, or answers again.
    mutating func updateSystemdStatus(isSilent: Bool, _ step: inout ServiceStep) {
        guard isSilent != isSystemdSilent else { return }
        isSystemdSilent = isSilent
        run?.hasLostMainProcess = false
        step.log(isSilent ? .systemdSilent(settings.name) : .systemdAnswers)
        // Any other failed start has the phase `cannotStart`.
        if !isSilent, phase == .backingOff, history.health.failure?.reason == .start {
            forgetFailedStart(at: step.now)
        }
    }

    /// Stores the findings of a new inspection, and logs when the service's start becomes blocked
    /// or unblocked.
    mutating func updateInspection(_ new: ServiceInspection, _ step: inout ServiceStep) {
        let hasChanged = new.startBlocker != inspection.startBlocker
        inspection = new
        startDoubts.update(new.startDoubts)
        guard hasChanged else { return }
        if let blocker = new.startBlocker {
            return step.log(.commandStartBlocked(settings.name, blocker))
        }
        step.log(.commandStartUnblocked(settings.name))
        if case .cannotStart(.refused) = phase { forgetFailedStart(at: step.now) }
    }

    /// Makes this peer fit to run the service again, because the cause of its failed start is gone.
    private mutating func forgetFailedStart(at now: Instant) {
        enterPhase(.idle, at: now)
        history.forgetFailedStart(at: now)
    }

    mutating func advanceStartDoubts() {
        startDoubts.advance(hasRun: run != nil, isProven: history.health.isProven)
    }

    /// Adds the findings of the last inspection to a report for clients.
    func addInspectionFindings(to report: inout CommandReport) {
        report.unitWarnings = inspection.unitWarnings
        report.ungatedUnit = inspection.ungatedUnit
        report.pathThatExposesRoot = inspection.pathThatExposesRoot
        report.checkFindsPeer = inspection.checkFindsPeer
        if run == nil, startBlocker == nil {
            report.startDoubt = startDoubts.openDoubt?.truncated(toBytes: Limits.reportedTextBytes)
        }
    }
}

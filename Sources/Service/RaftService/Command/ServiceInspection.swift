internal import Raft
internal import RaftServer
internal import RaftWire

/// What this machine's files say about the service, whether or not it runs here.
package struct ServiceInspection: Hashable, Sendable {
    /// Why a start would fail, such as `app.service is masked`; `nil` if nothing says that it would.
    package var obstacle: String?

    /// Whether a unit could start without the lease.
    package var lacksGate = false

    /// A unit without a gate that does the work of one with a gate.
    package var ungatedUnit: String?

    /// Whether a gate runs as root without need, or may not open in its unit's sandbox.
    package var hasOutdatedGate = false

    /// If a gate has to run as root: a path through which another user can steer it.
    package var pathThatExposesRoot: String?

    /// How long systemd lets the units stop, one after the other; `nil` if that is unknown.
    package var longestStop: Duration?

    package init(obstacle: String? = nil) { self.obstacle = obstacle }
}

extension LeaderCommand {
    /// Why this peer could not start the service; `nil` while the service runs here anyway.
    var obstacleToStart: String? { run == nil ? inspection.obstacle : nil }

    /// Records an inspection, and logs a new obstacle or its repair.
    mutating func update(_ new: ServiceInspection, _ turn: inout ServiceTurn) {
        let hasChanged = new.obstacle != inspection.obstacle
        inspection = new
        guard hasChanged else { return }
        if let obstacle = new.obstacle {
            return turn.note(.commandMissing(settings.name, obstacle))
        }
        turn.note(.commandFound(settings.name))
        // The obstacle was the cause of the failed start, so this peer is a spare again.
        if case .cannotStart(.refused) = phase {
            enter(.idle, at: turn.now)
            attempts.failures.last = nil
        }
    }

    func addInspection(to report: inout CommandReport) {
        report.lacksGate = inspection.lacksGate
        report.ungatedUnit = inspection.ungatedUnit?.cut(to: 64)
        report.hasOutdatedGate = inspection.hasOutdatedGate
        report.pathThatExposesRoot = inspection.pathThatExposesRoot?.cut(to: 64)
        // A failed start has a more exact reason.
        guard let obstacleToStart, report.state != .cannotStart else { return }
        report.state = .cannotStart
        report.reason = obstacleToStart.cut(to: 120)
    }
}

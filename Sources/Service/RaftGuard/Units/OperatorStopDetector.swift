/// Tells a stop of the units by the operator from a crash, a restart or a shutdown during a pause.
///
/// `systemctl stop` shows as a stop job, whereas `systemctl restart` has a job of another type. A
/// quick stop can be over before the guard asks, so a unit also counts as stopped if it was active
/// and has not ended in a crash. That includes a stop such as `nginx -s quit`.
struct OperatorStopDetector: Hashable, Sendable {
    /// Whether the operator has stopped a unit, or `nil` if no status of this pause has shown that.
    ///
    /// It becomes false once all units are active.
    private(set) var isStopped: Bool?

    /// Whether all units have been active, and none has come to rest since.
    private var wereActive = false

    mutating func update(with units: [UnitStatus], isPaused: Bool, isShuttingDown: Bool) {
        let ended = units.filter { $0.state == .inactive && !$0.hasJob }
        let hasStopJob = units.contains(where: \.hasStopJob)
        let hasStopped = hasStopJob || (wereActive && ended.contains(where: \.hasEndedOnRequest))
        let areActive = !hasStopJob && units.allSatisfy { $0.state == .active }
        wereActive = areActive || (wereActive && ended.isEmpty)
        guard isPaused, !isShuttingDown else { return }
        if hasStopped || areActive { isStopped = hasStopped }
    }

    mutating func beginOrEndPause() { isStopped = nil }
}

extension UnitStatus {
    /// Whether the last run ended cleanly, or failed only in how it reacted to its stop signal.
    ///
    /// systemd also stops a unit for its watchdog or its time limit, but those have other results.
    fileprivate var hasEndedOnRequest: Bool {
        guard let failure else { return true }
        return hasExitedDuringStop && ["exit-code", "signal", "core-dump"].contains(failure)
    }
}

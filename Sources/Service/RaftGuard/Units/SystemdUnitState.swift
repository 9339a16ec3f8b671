/// A unit's `ActiveState` and `SubState` as systemd reports them, and whether the unit has a job.
package struct SystemdUnitState: Sendable {
    private let activeState: String
    private let subState: String
    package let hasJob: Bool

    package init(_ activeState: String, _ subState: String, hasJob: Bool = false) {
        self.activeState = activeState
        self.subState = subState
        self.hasJob = hasJob
    }

    package var runState: UnitStatus.UnitRunState {
        if isActiveOrReloading { return .active }
        if ["inactive", "failed"].contains(activeState) { return .inactive }
        return subState == "auto-restart" ? .awaitingRestart : .changing
    }

    package var hasEnded: Bool { runState == .inactive || runState == .awaitingRestart }

    /// Whether the unit is `active (running)`.
    package var isRunning: Bool { subState == "running" }

    /// Whether the unit is `active (exited)`.
    var isExited: Bool { subState == "exited" }

    /// Whether the unit is still starting, in which case a stop skips its `ExecStop=`.
    var isStarting: Bool { activeState == "activating" }

    var isActiveOrReloading: Bool { activeState == "active" || isReloading }

    private var isReloading: Bool { ["reloading", "refreshing"].contains(activeState) }

    /// Whether the unit is stopping or reloading, or is about to, so that its stop or reload
    /// commands may be running.
    var isInTransition: Bool {
        let isAboutToChange = activeState == "active" && hasJob
        return activeState == "deactivating" || isReloading || isAboutToChange
    }
}

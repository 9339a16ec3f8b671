internal import Raft

/// Detects that a unit's daemon has died although systemd still reports the unit as active.
///
/// This happens with `RemainAfterExit=yes`, which systemd sets for every init script. However, such
/// a unit might only load firewall rules and need no process at all. So an empty control group
/// counts as a dead daemon only if the unit has started a daemon or has had a long-running process.
struct DeadDaemonDetector: Hashable, Sendable {
    /// Whether the unit has ever started a process that detached itself as a daemon.
    ///
    /// The value is kept when the unit restarts. After the restart, a daemon with a broken
    /// configuration may die too quickly to be seen.
    private var hasEverStartedDaemon = false
    private var hadLongRunningProcess = false
    private var hadMainProcess = false
    private var populatedSince: Instant?
    private var emptySince: Instant?

    private(set) var isDaemonDead = false

    /// How long the control group must stay empty before the daemon counts as dead.
    ///
    /// A `systemctl restart` also empties the group briefly. If the restart begins just after
    /// systemd has reported the unit as active, it looks like a dead daemon.
    static let confirmationTime = Duration.milliseconds(200)

    /// How long a process that an init script leaves behind must run before it counts as the
    /// service.
    ///
    /// This applies only to a process that has not detached itself as a daemon. It may be the
    /// service, as in `nohup server &`, or a short-lived helper, as in `arping -c 3 ... &`.
    private static let minimumLifetimeAfterFork = Duration.seconds(4)

    /// Whether the daemon appears to be dead, but another status from systemd has yet to confirm
    /// it.
    var needsConfirmation: Bool { emptySince != nil && !isDaemonDead }

    /// Forgets the current run of the unit, but remembers whether the unit has ever started a
    /// daemon.
    mutating func reset() {
        let startedDaemon = hasEverStartedDaemon
        self = DeadDaemonDetector()
        hasEverStartedDaemon = startedDaemon
    }

    /// Updates `isDaemonDead` from the latest status of the unit.
    ///
    /// An init script may start a process that detaches itself and soon exits. That could be a
    /// daemon that has crashed, or a helper that has finished.
    ///
    /// Without a health check, this method assumes a crash, which is safer. With a health check, it
    /// ignores such a short-lived process, because the check will notice a real crash.
    mutating func update(with status: UnitStatus, hasHealthCheck: Bool, at now: Instant) {
        guard status.state == .active, let processes = status.processes else { return reset() }
        let expectsDaemon = status.isForking && !hasHealthCheck
        let hasSeenDaemon = hasEverStartedDaemon || status.hadDaemon || processes == .daemon
        hasEverStartedDaemon = expectsDaemon && hasSeenDaemon
        isDaemonDead = false
        // A reload may replace the daemon, and the reload command must not count as a long-running
        // process.
        guard !status.hasJob else {
            emptySince = nil
            return
        }
        guard processes == .empty else {
            populatedSince = populatedSince ?? now
            hadMainProcess = hadMainProcess || status.process != 0
            emptySince = nil
            return
        }
        let requiredLifetime =
            expectsDaemon
            ? Self.minimumLifetimeAfterFork : minimumRuntimeToCountAsService(for: status)
        if let since = populatedSince.take(), now - since >= requiredLifetime {
            hadLongRunningProcess = true
        }
        guard hasEverStartedDaemon || hadLongRunningProcess else { return }
        let since = emptySince ?? now
        emptySince = since
        isDaemonDead = now >= since + Self.confirmationTime
    }

    /// Returns how long a process must run before it counts as the service rather than a
    /// short-lived helper.
    ///
    /// This applies only to a process that has not detached itself as a daemon.
    private func minimumRuntimeToCountAsService(for status: UnitStatus) -> Duration {
        // A main process that succeeds is probably a setup script under `Type=simple`.
        if hadMainProcess, !status.isForking, status.exit == .status(0) { return .seconds(60) }
        // A oneshot may leave a helper behind, as in `arping -c 5 ... &`.
        return .seconds(10)
    }
}

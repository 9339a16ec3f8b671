internal import Raft

/// Notices that the daemon of a unit has died, although systemd still calls the unit active.
///
/// That happens with `RemainAfterExit=yes`, which systemd gives to every init script. But such a
/// unit may just as well load firewall rules and need no process. So an empty control group only
/// counts if the unit has had a lasting process.
struct DaemonWatch: Hashable, Sendable {
    /// Whether the unit has ever started a daemon.
    ///
    /// This outlasts a restart of the unit, because a daemon with a broken configuration may die
    /// before anyone can see it.
    private var startsDaemon = false
    private var hadLastingProcess = false
    private var hadMainProcess = false
    private var populatedSince: Instant?
    private var emptySince: Instant?

    private(set) var isDead = false

    /// How long the control group must stay empty.
    ///
    /// It is read after systemd has answered, and a `systemctl restart` may begin in between.
    static let confirmationTime = Duration.milliseconds(200)

    /// How long a process that an init script leaves behind, but not detached, must have run.
    ///
    /// It may be the service, as in `nohup server &`, or a helper, as in `arping -c 3 ... &`.
    private static let lastingTimeAfterFork = Duration.seconds(4)

    /// Whether the daemon seems dead, and another answer from systemd has to confirm that.
    var needsConfirmation: Bool { emptySince != nil && !isDead }

    /// Forgets the present run of the unit.
    mutating func reset() {
        let startedDaemon = startsDaemon
        self = DaemonWatch()
        startsDaemon = startedDaemon
    }

    /// Records the state of the unit.
    ///
    /// Under an init script, a daemon that dies at once looks like a helper that has done its job.
    /// Without a health check, it is safer to take the process for a daemon. With one, the check
    /// can tell, so only a process that has run for long counts.
    mutating func update(with status: UnitStatus, hasHealthCheck: Bool, at now: Instant) {
        guard status.state == .active, let processes = status.processes else { return reset() }
        let expectsDaemon = status.isForking && !hasHealthCheck
        startsDaemon = expectsDaemon && (startsDaemon || processes == .daemon)
        isDead = false
        // A reload may replace the daemon, and its own command is no lasting process.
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
        let lastingTime = expectsDaemon ? Self.lastingTimeAfterFork : lastingTime(for: status)
        if let since = populatedSince.take(), now - since >= lastingTime {
            hadLastingProcess = true
        }
        guard startsDaemon || hadLastingProcess else { return }
        let since = emptySince ?? now
        emptySince = since
        isDead = now >= since + Self.confirmationTime
    }

    /// How long a process that has not detached itself must have run to count as the service.
    private func lastingTime(for status: UnitStatus) -> Duration {
        // A main process that succeeds is probably a setup script under `Type=simple`.
        if hadMainProcess, !status.isForking, status.exit == .status(0) { return .seconds(60) }
        // A oneshot may leave a helper behind, as in `arping -c 5 ... &`.
        return .seconds(10)
    }
}

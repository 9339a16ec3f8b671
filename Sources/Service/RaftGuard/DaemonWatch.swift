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

    /// Whether the daemon seems dead, and another answer from systemd has to confirm that.
    var needsConfirmation: Bool { emptySince != nil && !isDead }

    /// Forgets the present run of the unit.
    mutating func reset() {
        let startedDaemon = startsDaemon
        self = DaemonWatch()
        startsDaemon = startedDaemon
    }

    mutating func update(with status: UnitStatus, at now: Instant) {
        guard status.state == .active, let processes = status.processes else { return reset() }
        startsDaemon = status.isForking && (startsDaemon || processes == .daemon)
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
        if let since = populatedSince.take(), now - since >= lastingTime(for: status) {
            hadLastingProcess = true
        }
        guard startsDaemon || hadLastingProcess else { return }
        let since = emptySince ?? now
        emptySince = since
        isDead = now >= since + Self.confirmationTime
    }

    /// How long a process that has not detached itself must have run to count as the service.
    private func lastingTime(for status: UnitStatus) -> Duration {
        // This type promises that the start leaves the service behind, as in `nohup server &`.
        if status.isForking { return .milliseconds(1_500) }
        // A main process that succeeds is probably a setup script under `Type=simple`.
        if hadMainProcess, status.exit == .status(0) { return .seconds(60) }
        // A oneshot may leave a helper behind, as in `arping -c 5 ... &`.
        return .seconds(10)
    }
}

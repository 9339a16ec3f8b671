internal import Raft
internal import RaftGuard

/// A systemd unit on one machine, as systemd and the kernel see it.
struct SimulatedUnit: Sendable {
    var state = UnitStatus.UnitRunState.inactive

    /// The term in which systemd may start the unit, or `nil` if it may not start the unit now.
    ///
    /// This permission is called the gate. The gate is open only while this machine holds the
    /// lease.
    var gate: Term?

    var hasProcesses = false
    var restarts: UInt32 = 0

    /// The id of the latest main process.
    var process: UInt32 = 0

    /// How the main process has ended by itself, which systemd forgets at the next start.
    var exit = ProcessEnd.status(0)

    /// Whether the unit's processes ignore SIGTERM, even in a run without faults.
    var ignoresStop = false

    /// Whether the unit's work runs in a container, which a kill does not end.
    var isSpared = false

    /// What systemd will do when it wakes up, or `nil` unless it is silent.
    var deferredSteps: [SimulatedCluster.Action]?

    var isSystemdSilent: Bool { deferredSteps != nil }

    /// The number of systemd's current job for the unit.
    ///
    /// Scheduled steps that belong to an earlier job are dropped.
    var job = 0

    /// The numbers of the current connections to systemd, for the guard process and for the daemon.
    ///
    /// A request that was sent on an earlier connection is dropped.
    var connections = (ofGuard: 0, ofPeer: 0)

    /// Returns what systemd reports about the unit.
    func status(_ restart: UnitRestartSettings) -> UnitStatus {
        var status = UnitStatus("unit", state, hasJob: state == .changing)
        status.process = hasProcesses ? process : 0
        status.restarts = restarts
        status.restartDelay = restart.delay
        status.restartsOnlyAfterFailure = restart.policy == .onFailure
        status.exit = exit
        status.isSpared = isSpared
        status.needsInspection = state != .inactive
        status.failure =
            switch exit {
            case .status(0): nil
            case .status: "exit-code"
            case .signal: "signal"
            }
        return status
    }
}

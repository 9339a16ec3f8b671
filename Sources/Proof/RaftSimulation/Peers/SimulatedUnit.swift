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

    /// The kind of the current run, which is a server unless a test has changed it.
    var kind = Kind.server

    /// Whether a container or a virtual machine is running, which a kill does not end.
    var hasWorkOutside = false

    /// Whether the current run was killed, in which case its stop commands are killed too.
    var wasKilled = false

    /// Whether systemd has begun to stop the current run.
    var isStopping = false

    /// Whether the operator has stopped the unit since systemd last answered the guard process.
    var hasUnreportedStop = false

    var markers: [UnitMarker: String] = [:]
    var work = (ofGuard: UnitWork(), ofPeer: UnitWork())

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

    mutating func beginRun() {
        hasProcesses = true
        process += 1
        exit = .status(0)
        kind = .server
        hasWorkOutside = false
        wasKilled = false
        isStopping = false
    }

    /// Returns what systemd reports about the unit.
    func status(_ restart: UnitRestartSettings) -> UnitStatus {
        var status = UnitStatus("unit", state, hasJob: state == .changing)
        status.hasStopJob = state == .changing && isStopping
        status.isStopRequested = status.hasStopJob || hasUnreportedStop
        status.process = hasProcesses ? process : 0
        status.restarts = restarts
        status.restartDelay = restart.delay
        status.restartsOnlyAfterFailure = restart.policy == .onFailure
        status.exit = exit
        status.isSpared = has(.spared)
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

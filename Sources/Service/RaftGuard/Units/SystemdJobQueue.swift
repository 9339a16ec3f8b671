/// A snapshot of systemd's job queue, as shown by `systemctl list-jobs`.
///
/// The queue reveals a stop job that can never begin. For example, `frr.service` has
/// `Before=network.target`, and `raftd` starts after that target. So during a shutdown, systemd
/// stops `frr` only after `raftd` has exited, while `raftd` is waiting for `frr` to stop.
package struct SystemdJobQueue: Hashable, Sendable {
    package struct Job: Hashable, Sendable {
        let unit: String
        let type: String
        let isRunning: Bool

        package init(unit: String, type: String, isRunning: Bool) {
            self.unit = unit
            self.type = type
            self.isRunning = isRunning
        }

        /// Whether the job stops its unit.
        ///
        /// A restart counts too, because it begins with a stop and is ordered like one until then.
        fileprivate var isStop: Bool { type == "stop" || type == "restart" }
    }

    private let jobs: [Job]
    private let ownUnit: String

    /// Creates a snapshot of the given jobs, where `ownUnit` is the unit in which this process
    /// runs.
    package init(_ jobs: [Job], ownUnit: String) {
        self.jobs = jobs
        self.ownUnit = ownUnit
    }

    /// Returns whether systemd will not stop `unit` until `raftd` has exited.
    ///
    /// This is assumed if the unit's stop job is waiting while only `raftd` units are stopping.
    ///
    /// A stop job waits only for other stop jobs. If an ordinary unit is still stopping, `unit` may
    /// just be waiting for that one, so there is no deadlock yet. The `raftd` of another cluster is
    /// not an ordinary unit, because it may be stuck in the same way.
    package func isStopJobDeadlocked(for unit: String) -> Bool {
        let stops = jobs.filter(\.isStop)
        let running = stops.filter(\.isRunning).map(\.unit)
        let isWaiting = stops.contains { $0.unit == unit && !$0.isRunning }
        let areOnlyPeersStopping = running.allSatisfy { $0 == ownUnit || $0.hasPrefix("raftd@") }
        return isWaiting && !running.isEmpty && areOnlyPeersStopping
    }
}

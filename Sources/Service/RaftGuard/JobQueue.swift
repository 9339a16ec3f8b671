/// The jobs that systemd has at one instant, as `systemctl list-jobs` shows them.
///
/// They reveal a stop that can never begin. For example, `frr.service` has `Before=network.target`,
/// and `raftd` starts after that target. So at a shutdown, systemd stops `frr` only after `raftd`
/// has exited, while `raftd` waits for `frr` to stop.
package struct JobQueue: Hashable, Sendable {
    package struct Job: Hashable, Sendable {
        let unit: String
        let type: String
        let isRunning: Bool

        package init(unit: String, type: String, isRunning: Bool) {
            self.unit = unit
            self.type = type
            self.isRunning = isRunning
        }

        /// A restart begins with a stop, and is ordered like one until then.
        fileprivate var isStop: Bool { type == "stop" || type == "restart" }
    }

    private let jobs: [Job]
    private let ownUnit: String

    /// `ownUnit` is the unit in which this process runs.
    package init(_ jobs: [Job], ownUnit: String) {
        self.jobs = jobs
        self.ownUnit = ownUnit
    }

    /// Whether the stop of this unit waits, although only peers are left for it to wait for.
    ///
    /// A stop waits only for other stops. While any other unit is stopping, that one may be a
    /// dependent, which must end first. The peers of other clusters may be in the same deadlock.
    package func isStopDeadlocked(of unit: String) -> Bool {
        let stops = jobs.filter(\.isStop)
        let running = stops.filter(\.isRunning).map(\.unit)
        return stops.contains { $0.unit == unit && !$0.isRunning } && !running.isEmpty
            && running.allSatisfy { $0 == ownUnit || $0.hasPrefix("raftd@") }
    }
}

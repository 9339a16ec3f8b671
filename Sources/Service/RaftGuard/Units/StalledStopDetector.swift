internal import Raft

/// Detects that systemd is stuck in stopping a unit, and decides how to get the stop going again.
///
/// There are two cases:
///
/// - Another systemd job has cancelled the stop job. The stop is then requested again.
/// - The stop job is waiting for `raftd` to exit, which is a deadlock (see `SystemdJobQueue`). The
///   stop is then requested with systemd's ordering ignored.
struct StalledStopDetector: Hashable, Sendable {
    /// Whether another systemd job has cancelled the stop.
    ///
    /// This happens whenever something starts another unit that pulls in the stopping one.
    private var isCancelled = false
    private var earliestRetryTime = Instant.zero
    private var deadlockedSince: Instant?

    /// Records the latest status of the units that have not stopped yet.
    ///
    /// - Returns: The names of the deadlocked units that must be stopped without regard to
    ///   systemd's ordering. The list is usually empty.
    mutating func update(with units: [UnitStatus], at now: Instant) -> [String] {
        isCancelled = units.contains(where: \.needsStopJob)
        let deadlocked = units.filter(\.isStopDeadlocked)
        guard !deadlocked.isEmpty else {
            deadlockedSince = nil
            return []
        }
        // The queue also looks deadlocked between the end of one job and the start of the next, so
        // the state has to persist.
        let since = deadlockedSince ?? now
        deadlockedSince = since
        guard now >= since + UnitController.pollInterval else { return [] }
        deadlockedSince = nil
        // The units of the service must still stop in the right order among themselves.
        let names = deadlocked.map(\.name)
        let first = deadlocked.filter { !$0.stopsAfter.contains(where: names.contains) }
        return first.isEmpty ? names : first.map(\.name)
    }

    /// Returns whether it is time to ask systemd again for a stop that was cancelled.
    ///
    /// A result of `true` also starts the delay until the next retry.
    ///
    /// Without that delay, the retries would form a tight loop. Each request makes systemd send
    /// D-Bus signals, and each signal would trigger another request.
    mutating func beginRetryIfDue(at now: Instant) -> Bool {
        guard isCancelled, now >= earliestRetryTime else { return false }
        earliestRetryTime = now + UnitController.pollInterval
        return true
    }
}

extension UnitStatus {
    /// Whether the unit would keep running unless systemd is asked to stop it again.
    ///
    /// That is not the case if the unit has a stop job. Nor is it if the unit is changing state
    /// without any job, because it is then stopping by itself.
    fileprivate var needsStopJob: Bool {
        let isEndingByItself = !hasJob && state == .changing
        return !hasStopJob && !isEndingByItself
    }
}

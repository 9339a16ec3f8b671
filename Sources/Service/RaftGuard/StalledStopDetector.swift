internal import Raft

/// Detects that systemd is stuck in stopping a unit, and decides how to get the stop going again.
///
/// If another job has cancelled the stop, it is requested again. If the stop is deadlocked (see
/// `SystemdJobQueue`), it is requested without regard to systemd's ordering.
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

    /// Returns whether it is time to request a cancelled stop again.
    ///
    /// If so, the next retry is postponed. The retries are spaced out because each request makes
    /// systemd send D-Bus signals, and each signal would trigger another request.
    mutating func beginRetryIfDue(at now: Instant) -> Bool {
        guard isCancelled, now >= earliestRetryTime else { return false }
        earliestRetryTime = now + UnitController.pollInterval
        return true
    }
}

extension UnitStatus {
    /// Whether the unit would keep running without a new stop job.
    ///
    /// A unit that is changing state without any job is already on its way down.
    fileprivate var needsStopJob: Bool {
        let isEndingByItself = !hasJob && state == .changing
        return !hasStopJob && !isEndingByItself
    }
}

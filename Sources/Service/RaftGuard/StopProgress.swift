internal import Raft

/// Notices that systemd will never finish a stop that it has accepted, and chooses the remedy.
struct StopProgress: Hashable, Sendable {
    /// Whether another job has cancelled the stop, as any start that pulls in the unit does.
    private var isCancelled = false
    private var nextRepeat = Instant.zero
    private var deadlockedSince: Instant?

    /// Records an answer about the units that have not ended.
    ///
    /// - Returns: The units to stop without regard to systemd's order; usually none.
    mutating func update(with units: [UnitStatus], at now: Instant) -> [String] {
        isCancelled = units.contains(where: \.needsStopJob)
        let deadlocked = units.filter(\.isStopDeadlocked)
        guard !deadlocked.isEmpty else {
            deadlockedSince = nil
            return []
        }
        // Between the end of one job and the start of the next, the queue looks like a deadlock too.
        let since = deadlockedSince ?? now
        deadlockedSince = since
        guard now >= since + UnitKeeper.lookInterval else { return [] }
        deadlockedSince = nil
        // The units of the service still stop in their own order.
        let names = deadlocked.map(\.name)
        let first = deadlocked.filter { !$0.stopsAfter.contains(where: names.contains) }
        return first.isEmpty ? names : first.map(\.name)
    }

    /// Whether to order the stop again now.
    ///
    /// Each order causes signals, and each signal another request, so the repeats are spaced out.
    mutating func takeRepeat(at now: Instant) -> Bool {
        guard isCancelled, now >= nextRepeat else { return false }
        nextRepeat = now + UnitKeeper.lookInterval
        return true
    }
}

extension UnitStatus {
    /// Whether the unit would keep running; one that changes without any job is already ending.
    fileprivate var needsStopJob: Bool { !hasStopJob && (hasJob || state != .changing) }
}

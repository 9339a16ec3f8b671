/// What has really happened to the service, whatever the peers believe.
///
/// A *run* lasts from one start of the service's process, or from the takeover by a standby, until
/// that process ends or is ordered to stop. A run is *proven* when it has passed its health check
/// and lasted 2 s or, without a check, has lasted 5 s. A periodic worker without a check has one long
/// run, for as long as it exits with 0 and systemd restarts it.
struct ServiceHistory: Sendable {
    struct Run: Hashable, Sendable {
        let machine: Int
        let start: TrueTime
        var hasPassedCheck = false
    }

    private let hasCheck: Bool

    /// The run that is in progress, if any.
    private(set) var current: Run?

    struct EndedRun: Hashable, Sendable {
        let machine: Int
        let end: TrueTime
        let wasProven: Bool
        let hasFailed: Bool
    }

    private var endedRuns: [EndedRun] = []

    /// The times of the failed runs since the last proven run that has ended.
    private var streak: [TrueTime] = []

    /// When the service failed on each machine on which no run has been proven since.
    private var failedMachines: [Int: TrueTime] = [:]

    /// When the last run ended, and whether it had been proven.
    private var lastEnd = (time: TrueTime.zero, wasProven: false)

    /// How many microseconds an event may take to pass from systemd and the guard to the daemon.
    static let reportingDelay: Int64 = 20_000

    init(hasCheck: Bool) { self.hasCheck = hasCheck }

    mutating func beginRun(on machine: Int, at now: TrueTime) {
        if current?.machine != machine { current = Run(machine: machine, start: now) }
    }

    mutating func recordPassedCheck(on machine: Int) {
        if current?.machine == machine { current?.hasPassedCheck = true }
    }

    /// Ends the run on a machine, and does nothing if no run is in progress there.
    mutating func endRun(on machine: Int, hasFailed: Bool, at now: TrueTime) {
        guard current?.machine == machine else { return }
        lastEnd = (now, isProven(at: now))
        current = nil
        endedRuns.append(
            EndedRun(machine: machine, end: now, wasProven: lastEnd.wasProven, hasFailed: hasFailed)
        )
        if lastEnd.wasProven {
            streak = []
            failedMachines[machine] = nil
        }
        guard hasFailed else { return }
        streak.append(now)
        failedMachines[machine] = failedMachines[machine] ?? now
    }

    /// Returns the runs that have ended at or after a time.
    func runs(since start: TrueTime) -> [EndedRun] { endedRuns.filter { $0.end >= start } }

    /// Makes a machine count as untried again.
    mutating func forgetFailure(on machine: Int) { failedMachines[machine] = nil }

    mutating func forgetAllFailures() {
        failedMachines = [:]
        streak = []
    }

    /// Returns whether a run is in progress and is proven.
    func isProven(at now: TrueTime) -> Bool {
        guard let current, current.hasPassedCheck || !hasCheck else { return false }
        // A peer measures from its order to start, and with a clock that may be fast.
        let required: Int64 = hasCheck ? 2_000_000 : 5_000_000
        return now - current.start >= required * 98 / 100
    }
}

// The questions of the checkers, which leave out whatever no peer can have heard of yet.
extension ServiceHistory {
    func appearsProven(at now: TrueTime) -> Bool {
        isProven(at: now) || lastEnd.wasProven && !isKnown(lastEnd.time, at: now)
    }

    /// Returns whether a run has failed, and no other run has begun.
    func isDownAfterFailure(at now: TrueTime) -> Bool {
        current == nil && streak.last == lastEnd.time && isKnown(lastEnd.time, at: now)
    }

    func failuresInARow(at now: TrueTime) -> Int {
        isProven(at: now) ? 0 : streak.count { isKnown($0, at: now) }
    }

    func failures(since start: TrueTime, at now: TrueTime) -> Int {
        runs(since: start).count { $0.hasFailed && isKnown($0.end, at: now) }
    }

    func hasLastRunFailed(on machine: Int, at now: TrueTime) -> Bool {
        failedMachines[machine].map { isKnown($0, at: now) } ?? false
    }

    private func isKnown(_ event: TrueTime, at now: TrueTime) -> Bool {
        now - event > Self.reportingDelay
    }
}

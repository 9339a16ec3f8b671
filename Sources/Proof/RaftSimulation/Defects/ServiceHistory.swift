/// What has really happened to the service, whatever the peers believe.
///
/// A *run* lasts from one start of the service's process, or from the takeover by a standby, until
/// that process ends or is ordered to stop. A run is *proven* when it has passed its health check
/// and been active for 2 s or, without a check, has been active for 5 s. A periodic worker without a
/// check has one long run, for as long as it exits with 0 and systemd restarts it.
struct ServiceHistory: Sendable {
    struct Run: Hashable, Sendable {
        let machine: Int
        let start: TrueTime
        /// When the trial begins, which is after `start` if a unit activates slowly.
        let activation: TrueTime
        /// When the latest process was started, which is after `start` only for a periodic worker.
        var lastStart: TrueTime
        var firstPassedCheck: TrueTime?

        var hasPassedCheck: Bool { firstPassedCheck != nil }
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

    /// The longest probation that the earlier processes on each machine can have caused.
    private var longestProbations: [Int: Int64] = [:]

    /// How many microseconds a peer may be late with a proof, given its clock and its heartbeats.
    private static let proofDelay: Int64 = 1_000_000

    /// How many microseconds an event may take to pass from systemd and the guard to the daemon.
    static let reportingDelay: Int64 = 20_000

    init(hasCheck: Bool) { self.hasCheck = hasCheck }

    mutating func beginRun(on machine: Int, at now: TrueTime, activation: TrueTime) {
        if let run = current, run.machine == machine {
            extendProbation(after: run, at: now)
            current?.lastStart = now
        } else {
            current = Run(machine: machine, start: now, activation: activation, lastStart: now)
        }
    }

    mutating func recordPassedCheck(on machine: Int, at now: TrueTime) {
        guard let run = current, run.machine == machine, !run.hasPassedCheck else { return }
        current?.firstPassedCheck = now
    }

    /// Allows for a crash loop, after which a run must last twice as long as the last one, up to 60 s.
    private mutating func extendProbation(after run: Run, at now: TrueTime) {
        // A peer counts the time to stop a process too, for which the simulator allows 3 s.
        let probation = min(2 * (now - run.lastStart + 3_000_000), 60_000_000)
        longestProbations[run.machine] = max(probation, longestProbations[run.machine] ?? 0)
    }

    /// Ends the run on a machine, and does nothing if no run is in progress there.
    mutating func endRun(on machine: Int, hasFailed: Bool, at now: TrueTime) {
        guard let run = current, run.machine == machine else { return }
        extendProbation(after: run, at: now)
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
        guard let current else { return false }
        guard !hasCheck || current.firstPassedCheck.map({ $0 <= now }) == true else { return false }
        // A peer's clock may be fast.
        let required: Int64 = hasCheck ? 2_000_000 : 5_000_000
        return now - current.activation >= required * 98 / 100
    }
}

// The questions of the checkers, which leave out whatever no peer can have heard of yet.
extension ServiceHistory {
    func appearsProven(at now: TrueTime) -> Bool {
        isProven(at: now) || lastEnd.wasProven && !isKnown(lastEnd.time, at: now)
    }

    /// Returns whether the current run is proven so clearly that its peer has to agree.
    func mustAppearProven(at now: TrueTime) -> Bool {
        let earlier = now + -Self.proofDelay
        guard let current, isProven(at: earlier) else { return false }
        return earlier - current.lastStart >= longestProbations[current.machine] ?? 0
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

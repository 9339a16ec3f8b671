internal import Raft

/// Counts how often systemd has restarted a unit, and decides when to give up on the unit.
///
/// The guard cannot rely on systemd's own start limit, which misses a crash loop whose restarts are
/// a few seconds apart.
///
/// With a health check, a run that ends before it has passed the check counts as a crash. Suppose
/// that a broken server on peer 1 exits with 0 at once, and has `Restart=always` and
/// `RestartSec=40`. It would otherwise look like a periodic worker, and never move to peer 2.
struct UnitRestartTracker: Hashable, Sendable {
    /// The restart count (`NRestarts`) that systemd last reported.
    private var reportedRestarts: UInt32 = 0
    /// The restarts that this tracker has already counted, including one that systemd is about to
    /// perform.
    private var countedRestarts: UInt32 = 0
    /// When the recent restarts happened, whether after a crash or after a clean exit.
    private var restartTimes: [Instant] = []
    private var crashesInARow = 0
    private var activeSince: Instant?
    /// When the unit last became active or was restarted.
    private var lastStart: Instant?
    private var wasAwaitingRestart = false
    private var crashLimit = UnitRestartTracker.limit
    private let hasHealthCheck: Bool
    /// Whether the health check has passed during the unit's latest run.
    private var hasPassedCheck = false
    /// Whether the latest status has revealed a restart.
    private(set) var hasJustRestarted = false

    /// How many crashes in a row, or restarts within `window`, make the guard give up on the unit.
    static let limit = 3
    static let window = Duration.seconds(60)

    /// How long the unit must stay active before its count of consecutive crashes is reset.
    ///
    /// A service that is a plain command needs the same time.
    static let stableRunDuration = Duration.seconds(60)

    /// The shortest delay before a restart that counts as long.
    static let longDelay = Duration.seconds(5)

    /// The length below which a run has not shown that the service works.
    private static let briefRun = Duration.seconds(5)

    init(hasHealthCheck: Bool) { self.hasHealthCheck = hasHealthCheck }

    mutating func recordPassedCheck() { hasPassedCheck = true }

    /// The number of the unit's crashes or restarts if it has reached the limit, and `nil`
    /// otherwise.
    ///
    /// At the limit, the guard gives up on the unit instead of letting systemd restart it again.
    var countIfLimitReached: Int? {
        if restartTimes.count >= Self.limit { return Self.limit }
        return crashesInARow >= crashLimit ? crashesInARow : nil
    }

    /// Records the latest status of the unit, and returns how often the unit has crashed since the
    /// previous call.
    mutating func update(with status: UnitStatus, at now: Instant) -> Int {
        if let activeSince {
            // Old restarts are forgotten only once the unit has become active. No health check
            // would notice a start that times out again and again, so such restarts count however
            // far apart they are.
            restartTimes.removeAll { $0 + Self.window < now }
            let hasWorked = hasPassedCheck || !hasHealthCheck
            if hasWorked, now >= activeSince + Self.stableRunDuration { crashesInARow = 0 }
        }
        let restarts = countNewRestarts(in: status)
        let uncheckedRuns = countRunsWithoutPass(among: restarts)
        let briefRuns = countUnexplainedBriefRuns(among: restarts, status, at: now)
        let hasBecomeActive = status.state == .active && activeSince == nil
        hasJustRestarted = restarts > 0
        if hasJustRestarted || hasBecomeActive { hasPassedCheck = false }
        if restarts > 0 || status.state != .active { activeSince = nil }
        if status.state == .active { activeSince = activeSince ?? now }
        lastStart = restarts > 0 ? now : activeSince ?? lastStart
        guard restarts > 0 else { return 0 }

        restartTimes += repeatElement(now, count: restarts)
        crashLimit = Self.crashLimit(for: status)
        let crashes = max(Self.countCrashes(among: restarts, status), uncheckedRuns, briefRuns)
        let isCleanExit = crashes == 0 && status.state == .awaitingRestart
        crashesInARow = isCleanExit ? 0 : crashesInARow + crashes
        return crashes
    }

    /// Returns after how many crashes in a row a spare is better than the wait for the next restart.
    ///
    /// A delay that has grown shows an earlier restart, however long ago. systemd does not shorten
    /// it after a healthy run, so a crash once a week would otherwise cost the longest delay.
    private static func crashLimit(for status: UnitStatus) -> Int {
        if let delay = status.grownRestartDelay, delay >= longDelay { return 1 }
        return status.restartDelay >= longDelay ? 2 : limit
    }

    /// Returns how many of the runs that have just ended never passed the health check.
    ///
    /// Only the first of them can have passed, because the guard has not seen the others.
    private func countRunsWithoutPass(among endedRuns: Int) -> Int {
        guard hasHealthCheck, endedRuns > 0 else { return 0 }
        return hasPassedCheck ? endedRuns - 1 : endedRuns
    }

    /// Returns how many of the runs that have just ended were brief, and have left no exit status.
    ///
    /// With `Restart=always` and `RestartSec=0`, systemd forgets how a run ended before the guard can
    /// ask. A periodic worker does not restart that often, so such a run counts as a crash.
    private func countUnexplainedBriefRuns(
        among endedRuns: Int, _ status: UnitStatus, at now: Instant
    ) -> Int {
        guard endedRuns > 0, status.state != .awaitingRestart, status.restartDelay == .zero else {
            return 0
        }
        let wasFirstBrief = now < (lastStart ?? now) + Self.briefRun
        return wasFirstBrief ? endedRuns : endedRuns - 1
    }

    private static func countCrashes(among restarts: Int, _ status: UnitStatus) -> Int {
        // systemd forgets the failure when the next run starts, which may happen before it reports
        // the status.
        if status.restartsOnlyAfterFailure, !status.hasRuntimeLimit { return restarts }
        let isPlanned = status.hasRuntimeLimit && status.failure == "timeout"
        return status.failure == nil || isPlanned ? 0 : 1
    }

    private mutating func countNewRestarts(in status: UnitStatus) -> Int {
        // systemd 252 counts a restart when it queues the job, and changes the state later.
        let isUncounted = status.state == .awaitingRestart && !status.hasJob
        // A manual start resets systemd's count.
        if status.restarts < reportedRestarts { countedRestarts = 0 }
        // A manual start can also take the place of a pending restart that was already counted
        // here.
        if isUncounted, !wasAwaitingRestart {
            countedRestarts = min(countedRestarts, status.restarts)
        }
        reportedRestarts = status.restarts
        wasAwaitingRestart = status.state == .awaitingRestart

        let count = status.restarts + (isUncounted ? 1 : 0)
        guard count > countedRestarts else { return 0 }
        let added = Int(count - countedRestarts)
        countedRestarts = count
        return min(added, Self.limit)
    }
}

internal import Raft

/// Counts how often systemd has restarted one unit, and decides when to give up on the unit.
///
/// systemd's own start limit does not end a unit that loops with a delay of a few seconds.
struct RestartCount: Hashable, Sendable {
    /// systemd's own count.
    private var reported: UInt32 = 0
    /// systemd's count, including a restart that is about to happen.
    private var counted: UInt32 = 0
    /// When the recent restarts happened, whether after a crash or after a clean exit.
    private var times: [Instant] = []
    private var crashesInARow = 0
    private var activeSince: Instant?
    private var wasAwaitingRestart = false
    private var hasLongDelay = false

    /// This many crashes in a row, or restarts within `window`, count as the end of the unit.
    static let limit = 3
    static let window = Duration.seconds(60)

    /// A run of this length ends a series of crashes, as it does for a command.
    static let goodRun = Duration.seconds(60)

    /// After the second crash in a row, a `RestartSec=` of this length is not worth waiting for.
    static let longDelay = Duration.seconds(5)

    /// How often the unit has ended, if that is too often; `nil` while systemd may restart it.
    var excess: Int? {
        if times.count >= Self.limit { return Self.limit }
        return crashesInARow >= (hasLongDelay ? 2 : Self.limit) ? crashesInARow : nil
    }

    /// Records the state of the unit, and returns how often it has crashed since the last call.
    mutating func update(with status: UnitStatus, at now: Instant) -> Int {
        if let activeSince {
            // No check notices a start that times out again and again, however long each one
            // takes. So only a unit that has become active is forgiven.
            times.removeAll { $0 + Self.window < now }
            if now >= activeSince + Self.goodRun { crashesInARow = 0 }
        }
        let restarts = countNewRestarts(in: status)
        if restarts > 0 || status.state != .active { activeSince = nil }
        if status.state == .active { activeSince = activeSince ?? now }
        guard restarts > 0 else { return 0 }

        times += repeatElement(now, count: restarts)
        hasLongDelay = status.restartDelay >= Self.longDelay
        let crashes = Self.crashes(among: restarts, status)
        let isCleanExit = crashes == 0 && status.state == .awaitingRestart
        crashesInARow = isCleanExit ? 0 : crashesInARow + crashes
        return crashes
    }

    private static func crashes(among restarts: Int, _ status: UnitStatus) -> Int {
        // systemd forgets the failure when the next run starts, which may be before it answers.
        if status.restartsOnlyAfterFailure, !status.hasRuntimeLimit { return restarts }
        let isPlanned = status.hasRuntimeLimit && status.failure == "timeout"
        return status.failure == nil || isPlanned ? 0 : 1
    }

    private mutating func countNewRestarts(in status: UnitStatus) -> Int {
        // systemd 252 counts a restart when it queues the job, and changes the state later.
        let isUncounted = status.state == .awaitingRestart && !status.hasJob
        // A start by hand resets systemd's count.
        if status.restarts < reported { counted = 0 }
        // It can also replace a restart that was already counted here.
        if isUncounted, !wasAwaitingRestart { counted = min(counted, status.restarts) }
        reported = status.restarts
        wasAwaitingRestart = status.state == .awaitingRestart

        let count = status.restarts + (isUncounted ? 1 : 0)
        guard count > counted else { return 0 }
        let added = Int(count - counted)
        counted = count
        return min(added, Self.limit)
    }
}

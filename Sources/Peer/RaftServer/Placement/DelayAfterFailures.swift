internal import Raft

/// The time that failures of the service on a preferred peer add to the wait for the failback.
///
/// No spare can test the service there, so each failback risks an outage, whereas staying on a
/// working spare costs the clients nothing. This table shows how long the service stays away after
/// each failure in a row, including the 30 s that a leader always waits. The first failure after a
/// healthy minute counts as an accident, and never reaches this value.
///
/// | failure                   | accident | 1    | 2    | 3    | 4      | 5     | 6     | limit   |
/// | ------------------------- | -------- | ---- | ---- | ---- | ------ | ----- | ----- | ------- |
/// | the spare was working     | 30 s     | 40 s | 50 s | 70 s | 15 min | 1 h   | 4 h   | 4 h     |
/// | the spare was failing too | 30 s     | 40 s | 50 s | 70 s | 110 s  | 190 s | 350 s | 1,030 s |
///
/// The *long waits* of the first row follow only a failback that has taken the service from a
/// working spare. If a shared database is down, the service fails on each machine in turn, which
/// says nothing against the preferred one.
///
/// The preferred peer keeps this value in its `PreferredPeerFailbackWait`. If it would forget the
/// value, each other peer keeps one in a `LeaderFailbackWait`.
struct DelayAfterFailures: Hashable, Sendable {
    static let longestWait = Duration.seconds(4 * 3_600)
    private static let longestQuickRetry = Duration.seconds(40)
    private static let longWaitRange = Duration.seconds(15 * 60)...longestWait

    /// The end of the delay without the long waits, which is the second row of the table.
    private(set) var endIfLeaderFails = Instant.zero
    private var endOfLongWait = Instant.zero

    private var doubling = DoublingDelay()
    private var longWait = longWaitRange.lowerBound

    var end: Instant { max(endIfLeaderFails, endOfLongWait) }

    /// Begins the delay for a failure, and lengthens it for the next one.
    mutating func recordFailure(hasInterruptedWorkingSpare: Bool, at now: Instant) {
        let delay = doubling.advance()
        endIfLeaderFails = now + delay
        guard hasInterruptedWorkingSpare, delay > Self.longestQuickRetry else { return }
        endOfLongWait = now + (longWait - RaftNode.preemptionDelay)
        longWait = min(longWait * 4, Self.longWaitRange.upperBound)
    }
}

internal import Raft

/// The time that failures of the service on a preferred peer add to the wait for the failback.
///
/// No spare can test the service there, so each failback risks an outage, whereas staying on a
/// working spare costs the clients nothing. With the 30 s that a leader always waits, the first
/// failures therefore keep the service away for 40 s, 50 s and 70 s, and the next ones for
/// 15 minutes, an hour, and four hours each.
///
/// Those long waits follow only a failback that has taken the service from a working spare. If a
/// shared database is down, the service fails on each machine in turn, which says nothing against
/// the preferred one. The delay then just doubles.
///
/// The preferred peer keeps this value in its `PreferredPeerFailbackWait`. If it would forget the
/// value, each other peer keeps one in a `LeaderFailbackWait`.
struct DelayAfterFailures: Hashable, Sendable {
    private static let longestQuickRetry = Duration.seconds(40)
    private static let longWaitRange = Duration.seconds(15 * 60)...Duration.seconds(4 * 3_600)

    /// The end of the delay without the long waits.
    private(set) var endIfSpareFails = Instant.zero
    private var endOfLongWait = Instant.zero

    private var doubling = DoublingDelay()
    private var longWait = longWaitRange.lowerBound

    var end: Instant { max(endIfSpareFails, endOfLongWait) }

    /// Begins the delay for a failure, and lengthens it for the next one.
    mutating func recordFailure(hasInterruptedWorkingSpare: Bool, at now: Instant) {
        let delay = doubling.advance()
        endIfSpareFails = now + delay
        guard hasInterruptedWorkingSpare, delay > Self.longestQuickRetry else { return }
        endOfLongWait = now + (longWait - RaftNode.preemptionDelay)
        longWait = min(longWait * 4, Self.longWaitRange.upperBound)
    }
}

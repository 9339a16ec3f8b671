internal import Raft
internal import RaftServer
internal import RaftStore

/// Detects when the store is full or cannot commit, so that the leader can log it.
///
/// Without those log lines, clients would fail while the cluster looks healthy.
struct StoreHealthMonitor: Hashable, Sendable {
    /// The leader's current wait for entries to commit, or `nil` if no entry is waiting.
    private var waiting: CommitStall?

    /// The time before which a full store is not logged again.
    private var silentUntil = Instant.zero

    /// A period during which the leader has uncommitted entries and its commit index does not
    /// advance.
    private struct CommitStall: Hashable {
        let commitIndex: LogIndex
        let since: Instant
        var isLogged = false
    }

    /// How long the commit index may stand still before the stall is logged.
    ///
    /// The log line should appear before `raftctl` gives up, which it does after 5 s.
    static let stallThreshold = Duration.seconds(3)

    /// The minimum interval between two log lines about a full store, because a service may retry
    /// in a tight loop.
    static let fullStoreLogInterval = Duration.seconds(60)

    /// Returns whether to log that the store is full.
    ///
    /// That is the case if one of these responses reports a full store, and the problem has not
    /// been logged recently.
    mutating func shouldLogFullStore(given responses: [ClientResponse], at now: Instant) -> Bool {
        guard now >= silentUntil, responses.contains(where: \.reportsFullStore) else {
            return false
        }
        silentUntil = now + Self.fullStoreLogInterval
        return true
    }

    /// Checks the leader's commit index, and returns a log line if commits have just stalled or
    /// resumed.
    mutating func checkCommitProgress(_ node: RaftNode, at now: Instant) -> LogLine? {
        let isWaiting = node.isLeader && node.commitIndex < node.log.last.index
        guard isWaiting, let wait = waiting, wait.commitIndex == node.commitIndex else {
            let hasResumed = waiting?.isLogged == true && node.isLeader
            waiting = isWaiting ? CommitStall(commitIndex: node.commitIndex, since: now) : nil
            return hasResumed ? .storeResumed : nil
        }
        guard !wait.isLogged, now - wait.since >= Self.stallThreshold else { return nil }
        waiting?.isLogged = true
        return .storeStalled
    }
}

extension ClientResponse {
    fileprivate var reportsFullStore: Bool {
        guard case .applied(_, let response) = outcome else { return false }
        return StoreOutcome(response) == .full
    }
}

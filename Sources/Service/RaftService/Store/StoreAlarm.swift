internal import Raft
internal import RaftServer
internal import RaftStore

/// Tells the leader's log why clients of the store fail while the cluster looks healthy.
struct StoreAlarm: Hashable, Sendable {
    /// The commit index at which entries wait, and since when; `nil` if none waits.
    private var waiting: Wait?

    private var silentUntil = Instant.zero

    private struct Wait: Hashable {
        let commitIndex: LogIndex
        let since: Instant
        var isLogged = false
    }

    /// How long entries may wait: the line is in the log before `raftctl` gives up, after 5 s.
    static let patience = Duration.seconds(3)

    /// A service may retry without a pause, so a full store is logged at most this often.
    static let pause = Duration.seconds(60)

    /// Whether to log that the store had no room for a change, by the answers of a turn.
    mutating func isFull(by answers: [ClientAnswer], at now: Instant) -> Bool {
        guard now >= silentUntil, answers.contains(where: \.isAboutFullStore) else { return false }
        silentUntil = now + Self.pause
        return true
    }

    /// Looks at the log, and returns a line if commits have stopped, or go on again.
    mutating func watch(_ node: RaftNode, at now: Instant) -> LogLine? {
        let isWaiting = node.isLeader && node.commitIndex < node.log.last.index
        guard isWaiting, let wait = waiting, wait.commitIndex == node.commitIndex else {
            let hasResumed = waiting?.isLogged == true && node.isLeader
            waiting = isWaiting ? Wait(commitIndex: node.commitIndex, since: now) : nil
            return hasResumed ? .storeResumed : nil
        }
        guard !wait.isLogged, now - wait.since >= Self.patience else { return nil }
        waiting?.isLogged = true
        return .storeStalled
    }
}

extension ClientAnswer {
    fileprivate var isAboutFullStore: Bool {
        guard case .applied(_, let response) = outcome else { return false }
        return StoreOutcome(response) == .full
    }
}

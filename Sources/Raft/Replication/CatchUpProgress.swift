/// The progress of a follower that is far behind the leader's commit index.
package enum CatchUpProgress: Hashable, Sendable {
    /// The follower is receiving log entries, and still lacks this many committed ones.
    case entries(missing: UInt64)

    /// The follower is receiving a snapshot, and has `received` bytes of the total size.
    case snapshot(received: UInt64, of: UInt64)
}

/// Tracks how long a follower waits for one committed entry that it lacks.
///
/// The wait shows how quickly the follower is catching up.
struct MissingCommittedEntry: Hashable, Sendable {
    let index: LogIndex

    /// When the follower learned that the entry is committed.
    let since: Instant

    /// Whether the follower has waited too long for this entry.
    ///
    /// The limit is the timeout of a leadership transfer.
    var isOverdue = false

    /// Whether the previously tracked entry was overdue.
    let wasOverdue: Bool
}

extension PerLeaderFollowerState {
    /// Records the leader's commit index, and tracks how long this follower has been missing a
    /// committed entry.
    ///
    /// `last` is the index of the last entry in the follower's own log.
    mutating func updateLeaderCommit(
        _ leaderCommit: LogIndex, last: LogIndex, at now: Instant, _ timing: Timing
    ) {
        self.leaderCommit = leaderCommit
        if let missing = missingCommittedEntry, missing.index > last {
            missingCommittedEntry?.isOverdue = now > missing.since + timing.transferTimeout
        } else if leaderCommit > last {
            missingCommittedEntry = MissingCommittedEntry(
                index: leaderCommit, since: now,
                wasOverdue: missingCommittedEntry?.isOverdue ?? false)
        } else {
            missingCommittedEntry = nil
        }
    }
}

extension RaftNode {
    /// How far this follower has caught up with the leader, for status reports.
    ///
    /// The value is `nil` if this peer follows no leader. It is also `nil` if at most 512 entries
    /// are missing, because a busy cluster has that many in flight. The exception is a slow
    /// network: even a few missing entries are reported once they are overdue. An entry is overdue
    /// after the timeout of a leadership transfer.
    package var catchUp: CatchUpProgress? {
        guard let following = role.follower?.following else { return nil }
        if let incomingSnapshot {
            return .snapshot(
                received: UInt64(incomingSnapshot.data.count), of: UInt64(incomingSnapshot.total))
        }
        let missing =
            following.leaderCommit.number - min(following.leaderCommit, log.last.index).number
        let isLate = following.missingCommittedEntry.map { $0.isOverdue || $0.wasOverdue } ?? false
        let toleratedCount: UInt64 = isLate ? 0 : 512
        return missing > toleratedCount ? .entries(missing: missing) : nil
    }
}

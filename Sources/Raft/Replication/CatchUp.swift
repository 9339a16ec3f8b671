/// The progress of a follower that is far behind the leader's commit index.
package enum CatchUp: Hashable, Sendable {
    /// The follower is receiving log entries, and still lacks this many committed ones.
    case entries(missing: UInt64)

    /// The follower is receiving a snapshot, and has `received` bytes of the total size.
    case snapshot(received: UInt64, of: UInt64)
}

/// A committed entry that a follower was missing, used to measure how quickly the follower catches
/// up.
struct Arrears: Hashable, Sendable {
    let index: LogIndex

    /// When the follower learned that the entry is committed.
    let since: Instant

    /// Whether the follower has waited for this entry for longer than a leadership transfer may
    /// take.
    var isOverdue = false

    /// Whether the previously tracked entry was overdue.
    let wasOverdue: Bool
}

extension Following {
    /// Records the leader's commit index, and tracks how long this follower has been missing a
    /// committed entry.
    ///
    /// `last` is the index of the last entry in the follower's own log.
    mutating func updateLeaderCommit(
        commit: LogIndex, last: LogIndex, at now: Instant, _ timing: Timing
    ) {
        self.commit = commit
        if let missing = arrears, missing.index > last {
            arrears?.isOverdue = now > missing.since + timing.transferLimit
        } else if commit > last {
            arrears = Arrears(index: commit, since: now, wasOverdue: arrears?.isOverdue ?? false)
        } else {
            arrears = nil
        }
    }
}

extension RaftNode {
    /// The progress of this follower in catching up with the leader, for status reports.
    ///
    /// The value is `nil` if this peer follows no leader, or lacks no more entries than a busy
    /// cluster has in flight (512). On a slow network, even a few missing entries are reported if
    /// they take longer to arrive than a leadership transfer may take.
    package var catchUp: CatchUp? {
        guard let following = role.follower?.following else { return nil }
        if let incoming {
            return .snapshot(received: UInt64(incoming.data.count), of: UInt64(incoming.total))
        }
        let missing = following.commit.number - min(following.commit, log.last.index).number
        let isLate = following.arrears.map { $0.isOverdue || $0.wasOverdue } ?? false
        let toleratedCount: UInt64 = isLate ? 0 : 512
        return missing > toleratedCount ? .entries(missing: missing) : nil
    }
}

/// How far a follower is that lacks much of what its leader has committed.
package enum CatchUp: Hashable, Sendable {
    /// The follower lacks this many committed entries.
    case entries(missing: UInt64)

    /// The follower has this many bytes of a snapshot.
    case snapshot(received: UInt64, of: UInt64)
}

/// A committed entry that a follower lacked at some instant.
struct Arrears: Hashable, Sendable {
    let index: LogIndex
    let since: Instant

    /// Whether this entry takes longer than a transfer may, and whether the previous one did.
    var isOverdue = false
    let wasOverdue: Bool
}

extension Following {
    /// Notes how far the leader has committed, and where this follower's log ends.
    mutating func note(commit: LogIndex, last: LogIndex, at now: Instant, _ timing: Timing) {
        self.commit = commit
        if let open = arrears, open.index > last {
            arrears?.isOverdue = now > open.since + timing.transferLimit
        } else if commit > last {
            arrears = Arrears(index: commit, since: now, wasOverdue: arrears?.isOverdue ?? false)
        } else {
            arrears = nil
        }
    }
}

extension RaftNode {
    /// How far this follower is; `nil` if it lacks no more than a busy cluster has in flight.
    ///
    /// On a slow path, even a few entries are too many: those that take longer than a transfer may.
    package var catchUp: CatchUp? {
        guard let following = role.follower?.following else { return nil }
        if let incoming {
            return .snapshot(received: UInt64(incoming.data.count), of: UInt64(incoming.total))
        }
        let missing = following.commit.number - min(following.commit, log.last.index).number
        let isLate = following.arrears.map { $0.isOverdue || $0.wasOverdue } ?? false
        return missing > (isLate ? 0 : 512) ? .entries(missing: missing) : nil
    }
}

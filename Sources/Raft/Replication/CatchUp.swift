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
}

extension Following {
    /// Notes how far the leader has committed, and where this follower's log ends.
    mutating func note(commit: LogIndex, last: LogIndex, at now: Instant) {
        self.commit = commit
        guard arrears?.index ?? .zero <= last else { return }
        arrears = commit > last ? Arrears(index: commit, since: now) : nil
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
        var isLate = false
        if let arrears = following.arrears, let heard = role.follower?.lastContact {
            isLate = arrears.index > log.last.index && heard > arrears.since + timing.transferLimit
        }
        return missing > (isLate ? 0 : 512) ? .entries(missing: missing) : nil
    }
}

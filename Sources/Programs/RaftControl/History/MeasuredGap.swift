internal import Raft
internal import RaftClient

/// The time from one follower's loss of a leader until it knew the next one, by its own clock.
struct MeasuredGap: Equatable {
    /// How much later than the election a follower may learn its result.
    ///
    /// A follower that takes longer was paused or cut off, and has measured its own absence.
    fileprivate static let longestDelay = Duration.milliseconds(100)

    let peer: NodeID
    let oldLeadership: Leadership
    let since: Instant
    let until: Instant
    /// `nil` if the gap is exact.
    let bound: LeaderTimeline.Bound?

    var length: Duration { max(.zero, until - since) }
}

extension [MeasuredGap] {
    /// The gap to report between two leaders; the order of the peers does not matter.
    ///
    /// An exact gap is better than a bound. Next, a voter's gap is better than the new leader's,
    /// because the leader is the most likely peer to be killed or restarted next, and the figure
    /// would change then. Among equals the longest wins, because a busy peer notices the loss late.
    func best(from old: Leadership, to new: LeaderTimeline.Tenure) -> MeasuredGap? {
        func rank(_ gap: MeasuredGap) -> (Int, Int, Duration) {
            (gap.bound == nil ? 1 : 0, gap.peer == new.leadership.leader ? 0 : 1, gap.length)
        }
        let usable = filter {
            $0.oldLeadership == old && $0.until - new.since <= MeasuredGap.longestDelay
        }
        return usable.max { rank($0) < rank($1) }
    }
}

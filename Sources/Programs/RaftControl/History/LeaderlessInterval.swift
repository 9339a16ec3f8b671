internal import Raft
internal import RaftClient

/// The time that one follower spent without a leader, measured by its own clock.
///
/// It lasts from losing the old leader to learning of the next one.
struct LeaderlessInterval: Equatable {
    /// How soon after an election a follower must learn of the new leader for its measured gap to
    /// count.
    ///
    /// A follower that takes longer was frozen or cut off. It has measured its own absence rather
    /// than the time without a leader.
    fileprivate static let longestDelay = Duration.milliseconds(100)

    let peer: NodeID
    let oldLeadership: LeaderAndTerm
    let since: EventTime
    let until: EventTime
    /// Whether `length` is only an upper or a lower bound.
    ///
    /// It is `nil` if the length is exact.
    let bound: LeaderTimeline.DurationBound?

    var length: Duration { max(.zero, until - since) }
}

extension [LeaderlessInterval] {
    /// Chooses which follower's measurement to report as the gap between two leaders.
    ///
    /// The criteria are, in this order:
    ///
    /// 1. An exact measurement is better than an upper or a lower bound.
    /// 2. The new leader's own measurement comes last. The leader is the most likely peer to be
    ///    killed or restarted next. It would then forget its measurement, and the reported gap
    ///    would change.
    /// 3. The longest measurement wins, because a busy peer notices the loss of the leader late.
    ///
    /// The order of the peers does not matter. The result is `nil` if no measurement is usable.
    func bestMeasurement(from old: LeaderAndTerm, to new: LeaderTimeline.Tenure)
        -> LeaderlessInterval?
    {
        func accuracyRank(_ gap: LeaderlessInterval) -> (Int, Int, Duration) {
            (gap.bound == nil ? 1 : 0, gap.peer == new.leadership.leader ? 0 : 1, gap.length)
        }
        let usable = filter {
            $0.oldLeadership == old && $0.until - new.since <= LeaderlessInterval.longestDelay
        }
        return usable.max { accuracyRank($0) < accuracyRank($1) }
    }
}

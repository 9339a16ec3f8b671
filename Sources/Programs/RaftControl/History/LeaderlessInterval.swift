internal import Raft
internal import RaftClient

/// The time that one follower spent without a leader, measured by its own clock.
///
/// It lasts from losing the old leader to learning of the next one.
struct LeaderlessInterval: Equatable {
    /// A follower's measurement is used only if it learned of the new leader within this time after
    /// the election.
    ///
    /// A follower that takes longer was frozen or cut off, and has measured its own absence.
    fileprivate static let longestDelay = Duration.milliseconds(100)

    let peer: NodeID
    let oldLeadership: LeaderAndTerm
    let since: Instant
    let until: Instant
    /// Whether `length` is only an upper or a lower bound.
    ///
    /// It is `nil` if the length is exact.
    let bound: LeaderTimeline.DurationBound?

    var length: Duration { max(.zero, until - since) }
}

extension [LeaderlessInterval] {
    /// Chooses the measurement to report as the gap between two leaders, or returns `nil` if none
    /// is usable.
    ///
    /// An exact gap is better than a bound. Next, another peer's measurement is better than the new
    /// leader's, because the leader is the most likely peer to be killed or restarted next, which
    /// would change the figure. Among equals the longest gap wins, because a busy peer notices the
    /// loss late. The order of the peers does not matter.
    func bestMeasurement(from old: LeaderAndTerm, to new: LeaderTimeline.Tenure)
        -> LeaderlessInterval?
    {
        func rank(_ gap: LeaderlessInterval) -> (Int, Int, Duration) {
            (gap.bound == nil ? 1 : 0, gap.peer == new.leadership.leader ? 0 : 1, gap.length)
        }
        let usable = filter {
            $0.oldLeadership == old && $0.until - new.since <= LeaderlessInterval.longestDelay
        }
        return usable.max { rank($0) < rank($1) }
    }
}

internal import Raft
internal import RaftClient

/// The history of a cluster's leaders, merged from the leader changes that each peer remembers.
///
/// `raftctl history` and the live page show this timeline. No single peer knows the whole history,
/// because a peer forgets the elections when it restarts. The service's outages come from the
/// peers' records, and are added afterwards. The timeline is built in three passes:
///
/// 1. Each report of a new leader creates or refines the `Tenure` of that leader and term.
/// 2. Each report of a lost leader gives an end time for that leader's tenure.
/// 3. Consecutive tenures are compared, to find how long there was no leader.
///
/// Some gaps are known only approximately. Suppose that peer 1 leads and freezes at 10.0 s, after a
/// last heartbeat at 9.9 s, and that peer 2 is elected at 13.0 s. The followers know only the time
/// of that heartbeat, so the gap is reported as *at most* 3.1 s. Peer 1 wakes up at 60 s, and
/// records 60 s as the end of its tenure. That time would hide the gap entirely, so the timeline
/// uses the earliest end that any peer remembers.
struct LeaderTimeline: Equatable {
    /// Marks a reported duration as an upper or a lower bound on the true duration.
    ///
    /// The raw values appear in the output of `raftctl history --json`.
    enum DurationBound: String { case atMost, atLeast }

    /// The shortest gap between leaders that is worth reporting as "at least" that long.
    ///
    /// When a frozen leader wakes up, it steps down, and hears of its successor a moment later.
    /// That moment looks like a short gap, even if the successor was elected long ago.
    static let minimumLowerBound = Duration.seconds(1)

    /// The period during which one peer was the leader of one term.
    struct Tenure: Equatable {
        let leadership: LeaderAndTerm
        /// When the leader won its election.
        ///
        /// If the leader's own record is missing, this is when another peer first learned of the
        /// leader.
        var since: EventTime
        /// Whether the tenure really began before `since`.
        ///
        /// This happens if all peers that remember the tenure missed its start, because they were
        /// down or frozen.
        var beganEarlier = false
        /// When the tenure ended.
        ///
        /// It is `nil` if no peer remembers an end.
        var until: EventTime?
        /// Whether the tenure really ended before `until`, because no peer saw the next one begin.
        var endedEarlier = false
        /// Whether the gap between this tenure and the next is only an upper or a lower bound.
        ///
        /// It is `nil` if the gap is exact.
        var endBound: DurationBound?
        /// Whether a follower, and not only the leader itself, remembers the end of the tenure.
        var isEndSeenByFollower = false
        /// How long each follower was without a leader before this tenure began.
        var measuredGaps: [LeaderlessInterval] = []
        /// A single word that says why the leader was elected.
        ///
        /// It is `nil` if no peer knows the cause.
        var cause: String?
        /// Whether the peers had just started, and waited for a timeout because the fast failover
        /// is off.
        var followsStartupTimeout = false
        /// How long the cluster had no leader before this tenure.
        ///
        /// It is `nil` if no peer remembers.
        var gap: Duration?
        /// Whether `gap` is only an upper or a lower bound.
        ///
        /// It is `nil` if the gap is exact.
        var gapBound: DurationBound?
        /// The peers that remember this tenure.
        var reportingPeers: [NodeID]
        /// Whether the previous leader gave way, because it could not reach a majority in time.
        var hasLeaderGivenWay = false

        /// The outage that began under an earlier leader, and that this one has ended or still has.
        var outageBefore: ListedOutage?
        /// The outages that began and ended under this leader, or still last.
        var outages: [ListedOutage] = []
        /// If the election was part of an outage that another tenure lists, the cause of that outage.
        var whyOfEnclosingOutage: String?
        /// Whether the tenure is known only from the record of an outage.
        var isOnlyRecorded = false
        var recordedAddress: String?
        var recordedName: String?
    }

    /// All known tenures, in the order of their terms.
    var tenures: [Tenure] = []
    /// The current outage, if there is no leader.
    var leaderlessOutage: ListedOutage?
    let hasService: Bool

    /// Merges the leader changes that the peers remember.
    ///
    /// Each peer's list must begin with its oldest change since it was started.
    init(_ histories: [ReportedLeaderChanges]) {
        hasService = histories.contains(where: \.hasService)
        for history in histories {
            for change in history.changes { mergeLeaderChange(change, from: history) }
        }
        tenures.sort { $0.leadership.term < $1.leadership.term }
        for history in histories { recordTenureEnds(in: history) }
        computeGapsBetweenTenures()
    }

    /// Merges one peer's record of a new leader into the matching tenure, creating the tenure if
    /// necessary.
    private mutating func mergeLeaderChange(
        _ change: ReportedLeaderChanges.Change, from history: ReportedLeaderChanges
    ) {
        guard let leader = change.leader else { return }
        let leadership = LeaderAndTerm(leader: leader, term: change.term)
        guard let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            tenures.append(
                Tenure(
                    leadership: leadership, since: change.at, beganEarlier: change.beganEarlier,
                    cause: change.cause, reportingPeers: [history.peer],
                    hasLeaderGivenWay: change.hasLeaderGivenWay))
            return
        }
        // The leader was the first to know of its election, so its own time wins, even if a slow
        // reply makes that time look later.
        if !tenures[index].reportingPeers.contains(leader) {
            let earliest = min(tenures[index].since, change.at)
            tenures[index].since = history.peer == leader ? change.at : earliest
        }
        tenures[index].cause = tenures[index].cause ?? change.cause
        if change.hasLeaderGivenWay { tenures[index].hasLeaderGivenWay = true }
        guard !tenures[index].reportingPeers.contains(history.peer) else { return }
        tenures[index].reportingPeers.append(history.peer)
        tenures[index].beganEarlier = tenures[index].beganEarlier && change.beganEarlier
    }

    /// Records when each tenure ended, according to one peer's history.
    ///
    /// A tenure ends when the peer loses its leader, unless the same leader returns in the same
    /// term. If the peer was a follower, the method also records how long it then had no leader.
    private mutating func recordTenureEnds(in history: ReportedLeaderChanges) {
        var last: LeaderAndTerm?
        var end: ReportedLeaderChanges.Change?
        for change in history.changes {
            if let leader = change.leader {
                let leadership = LeaderAndTerm(leader: leader, term: change.term)
                if leadership != last { recordTenureEnd(of: last, end, by: history.peer) }
                if let last, let end, leadership != last, history.peer != last.leader,
                    let index = tenures.firstIndex(where: { $0.leadership == leadership })
                {
                    let gap = LeaderlessInterval(
                        peer: history.peer, oldLeadership: last, since: end.at, until: change.at,
                        bound: DurationBound(after: end, of: last, isOwn: false))
                    tenures[index].measuredGaps.append(gap)
                }
                last = leadership
                end = nil
            } else {
                end = end ?? change
            }
        }
        recordTenureEnd(of: last, end, by: history.peer)
    }

    /// Records when a tenure ended according to `peer`, unless another peer remembers an earlier
    /// end.
    ///
    /// A leader may have been frozen, so the end that it reports for itself can be too late. But if
    /// it noticed the end before a follower did, it was not frozen, and its time counts as exact.
    private mutating func recordTenureEnd(
        of leadership: LeaderAndTerm?, _ end: ReportedLeaderChanges.Change?, by peer: NodeID
    ) {
        guard let end, let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            return
        }
        var tenure = tenures[index]
        let isOwn = peer == tenure.leadership.leader
        let isEarliest = tenure.until.map { end.at < $0 } ?? true
        if isEarliest {
            tenure.until = end.at
            tenure.endBound = DurationBound(after: end, of: tenure.leadership, isOwn: isOwn)
        }
        if !isOwn { tenure.isEndSeenByFollower = true }
        if tenure.isEndSeenByFollower, tenure.endBound == .atLeast { tenure.endBound = nil }
        tenures[index] = tenure
    }

    /// When the last leader was lost, as far as the peers remember.
    ///
    /// It is `nil` while there is a leader, or if no peer remembers one.
    var leaderlessSince: EventTime? { tenures.last?.until }

    /// Computes the leaderless time between consecutive tenures.
    ///
    /// A tenure ends at the latest when the next one begins, even if the old leader learned of its
    /// successor later.
    private mutating func computeGapsBetweenTenures() {
        for index in tenures.indices.dropFirst() {
            var old = tenures[index - 1]
            var new = tenures[index]
            old.correctEndTime(before: new)
            if old.endBound == .atLeast, let end = old.until,
                new.since - end < Self.minimumLowerBound
            {
                old.until = nil
                if new.reportingPeers == [old.leadership.leader] { new.beganEarlier = true }
            }
            if let end = old.until, !new.beganEarlier {
                new.gap = max(.zero, new.since - end)
                new.gapBound = old.endBound
            }
            old.until = min(old.until ?? new.since, new.since)
            tenures[index - 1] = old
            tenures[index] = new
        }
    }
}

extension LeaderTimeline.Tenure {
    /// Corrects the end time of this tenure, using one follower's measurement of the gap before
    /// `next`.
    ///
    /// The end of this tenure and the start of `next` may have been reported by different peers.
    /// Each peer's times are off by the delay of its reply, so their difference would vary from
    /// query to query. A gap that a single follower has measured does not vary.
    fileprivate mutating func correctEndTime(before next: Self) {
        guard let gap = next.measuredGaps.bestMeasurement(from: leadership, to: next) else {
            // A follower that was frozen dates the old leader's last heartbeat too late.
            if isEndSeenByFollower, let end = until, end > next.since { until = nil }
            return
        }
        // An exact end that is earlier than every follower's bound is more accurate, so it stays.
        if gap.bound != nil, endBound == nil { return }
        until = max(since, next.since - gap.length)
        endBound = gap.bound
    }
}

extension LeaderTimeline.DurationBound {
    /// Determines how exact a leaderless gap is, given the `change` in which one peer lost its
    /// leader.
    ///
    /// A follower often knows only the leader's last sign of life, so its gap is an upper bound. A
    /// leader may have been frozen and have noticed its replacement late, so its gap can be a lower
    /// bound. `isOwn` says whether the reporting peer is that leader. The result is `nil` if the
    /// gap is exact.
    fileprivate init?(
        after change: ReportedLeaderChanges.Change, of leadership: LeaderAndTerm, isOwn: Bool
    ) {
        if isOwn {
            // A frozen leader learns that it was replaced only when it runs again.
            let reason = change.cause.flatMap(StepDownReason.Kind.init)
            guard reason == .higherTerm || reason == .lostQuorum else { return nil }
            self = .atLeast
        } else {
            // Unless the leader or its guard process has ordered an election, a follower knows only
            // the leader's last sign of life. That also holds after a refused datagram, which
            // leaves the term unchanged.
            let cause = change.cause.flatMap(ElectionCause.init)
            if cause?.mayFollowTimeoutNow == true, change.term > leadership.term { return nil }
            self = .atMost
        }
    }
}

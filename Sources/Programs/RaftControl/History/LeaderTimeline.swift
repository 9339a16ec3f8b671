internal import Raft
internal import RaftClient
internal import RaftWire

/// The history of a cluster's leaders, merged from the leader changes that each peer remembers.
///
/// `raftctl history` and the live page show this timeline. No single peer knows the whole history,
/// because a peer forgets everything when it restarts, and only a leader knows when it started the
/// service. The timeline is built in three passes:
///
/// 1. Every change to a leader creates or refines the `Tenure` of that leader and term.
/// 2. Every change to "no leader" dates the end of the tenure before it.
/// 3. Consecutive tenures are compared, to find how long there was no leader and no service.
///
/// Some gaps are known only approximately. Suppose that peer 1 leads and freezes at 10.0 s, after a
/// last heartbeat at 9.9 s, and that peer 2 is elected at 13.0 s. The followers know only the time
/// of that heartbeat, so the gap is reported as *at most* 3.1 s. When peer 1 wakes up at 60 s, it
/// records that its tenure has ended only then. Its own record would hide the gap entirely, which
/// is why the earliest end that any peer remembers is the one that counts.
struct LeaderTimeline: Equatable {
    /// Says whether the true length of a gap is at most or at least the reported length.
    ///
    /// The raw values appear in the output of `raftctl history --json`.
    enum Bound: String { case atMost, atLeast }

    /// The shortest "at least" gap that is worth reporting.
    ///
    /// A frozen leader that wakes up needs a moment to hear of its successor, even if the successor
    /// was elected long ago. A shorter gap may be no more than that moment.
    private static let minimumLowerBound = Duration.seconds(1)

    /// The period during which one peer was the leader of one term.
    struct Tenure: Equatable {
        let leadership: LeaderAndTerm
        /// When the leader won its election, or when the first peer learned of it if the leader's
        /// own record is missing.
        var since: Instant
        /// Whether the tenure really began before `since`, because every peer that remembers it was
        /// started later or was frozen.
        var beganEarlier = false
        /// When the tenure ended.
        ///
        /// It is `nil` if no peer remembers an end.
        var until: Instant?
        /// Whether the gap that begins at `until` is only an upper or a lower bound.
        ///
        /// It is `nil` if the gap is exact.
        var endBound: Bound?
        /// Whether a follower, and not only the leader itself, remembers the end of the tenure.
        var isEndSeenByFollower = false
        /// How long each follower was without a leader before this tenure began.
        var measuredGaps: [MeasuredGap] = []
        /// A single word that says why the leader was elected.
        ///
        /// It is `nil` if no peer knows the cause.
        var cause: String?
        /// How long the cluster had no leader before this tenure.
        ///
        /// It is `nil` if no peer remembers.
        var gap: Duration?
        /// Whether `gap` is only an upper or a lower bound.
        ///
        /// It is `nil` if the gap is exact.
        var gapBound: Bound?
        /// When this leader first started the service.
        ///
        /// It is `nil` if the leader has not started a service, or if the time is unknown.
        var serviceStartTime: Instant?
        /// When the service last stopped before this tenure began.
        ///
        /// It is `nil` if that is unknown.
        var serviceEnd: Instant?
        /// Whether the outage that begins at `serviceEnd` is only an upper or a lower bound.
        ///
        /// It is `nil` if the length is exact.
        var serviceBound: Bound?
        /// The peers that remember this tenure.
        var reportingPeers: [NodeID]
        /// The outages of the service during this tenure, as the leader remembers them.
        var outages: [Outage]
        /// The outage that began during or at the end of this tenure, and that this leader did not
        /// end.
        ///
        /// It is `nil` if no peer remembers such an outage beginning.
        var lastOutage: Outage?
        /// The previous leader, if it handed over because its service had failed, and `nil`
        /// otherwise.
        var failedLeader: NodeID?
    }

    /// All known tenures, in the order of their terms.
    private(set) var tenures: [Tenure] = []

    /// Merges the leader changes that the peers remember.
    ///
    /// Each peer's list must begin with its oldest change since it was started.
    init(_ histories: [RememberedChanges]) {
        for history in histories {
            for change in history.changes { mergeChange(change, from: history) }
        }
        tenures.sort { $0.leadership.term < $1.leadership.term }
        for history in histories { recordTenureEnds(in: history) }
        computeGaps()
    }

    /// Adds what one peer remembers about a new leader to that leader's tenure, creating the tenure
    /// if necessary.
    private mutating func mergeChange(
        _ change: RememberedChanges.Change, from history: RememberedChanges
    ) {
        guard let leader = change.leader else { return }
        let leadership = LeaderAndTerm(leader: leader, term: change.term)
        guard let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            tenures.append(
                Tenure(
                    leadership: leadership, since: change.at, beganEarlier: change.beganEarlier,
                    cause: change.cause, serviceStartTime: change.serviceStartTime,
                    reportingPeers: [history.peer], outages: change.outages))
            return
        }
        // The leader was the first to know of its election, so its own time wins, even if a slow
        // reply makes that time look later.
        if !tenures[index].reportingPeers.contains(leader) {
            let earliest = min(tenures[index].since, change.at)
            tenures[index].since = history.peer == leader ? change.at : earliest
        }
        tenures[index].cause = tenures[index].cause ?? change.cause
        tenures[index].serviceStartTime = tenures[index].serviceStartTime ?? change.serviceStartTime
        tenures[index].outages += change.outages
        guard !tenures[index].reportingPeers.contains(history.peer) else { return }
        tenures[index].reportingPeers.append(history.peer)
        tenures[index].beganEarlier = tenures[index].beganEarlier && change.beganEarlier
    }

    /// Records when tenures ended according to one peer, and the gaps between leaders that this
    /// peer has measured.
    ///
    /// A change to no leader ends the preceding tenure, unless the same leader comes back next in
    /// the same term.
    private mutating func recordTenureEnds(in history: RememberedChanges) {
        var last: LeaderAndTerm?
        var end: RememberedChanges.Change?
        for change in history.changes {
            if let leader = change.leader {
                let leadership = LeaderAndTerm(leader: leader, term: change.term)
                if leadership != last { recordTenureEnd(of: last, end, by: history.peer) }
                if let last, let end, leadership != last, history.peer != last.leader,
                    let index = tenures.firstIndex(where: { $0.leadership == leadership })
                {
                    let gap = MeasuredGap(
                        peer: history.peer, oldLeadership: last, since: end.at, until: change.at,
                        bound: Bound(after: end, of: last, isOwn: false))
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

    /// Records one peer's view of when a tenure ended, keeping the earliest end that any peer
    /// remembers.
    ///
    /// If the leader's own end is the earliest and a follower's comes later, the leader was not
    /// frozen, so its time is exact.
    private mutating func recordTenureEnd(
        of leadership: LeaderAndTerm?, _ end: RememberedChanges.Change?, by peer: NodeID
    ) {
        guard let end, let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            return
        }
        var tenure = tenures[index]
        let isOwn = peer == tenure.leadership.leader
        let isEarliest = tenure.until.map { end.at < $0 } ?? true
        if isEarliest {
            tenure.until = end.at
            tenure.endBound = Bound(after: end, of: tenure.leadership, isOwn: isOwn)
        }
        if !isOwn { tenure.isEndSeenByFollower = true }
        if tenure.isEndSeenByFollower, tenure.endBound == .atLeast { tenure.endBound = nil }
        tenures[index] = tenure
    }

    /// When the last leader was lost, as far as the peers remember.
    ///
    /// It is `nil` while there is a leader, or if no peer remembers one.
    var leaderlessSince: Instant? { tenures.last?.until }

    /// When the service stopped, if it is not running now.
    ///
    /// It is `nil` if the service is running or the time is unknown.
    private(set) var serviceEnd: Instant?
    /// Whether the outage that begins at `serviceEnd` is only an upper or a lower bound.
    ///
    /// It is `nil` if the length is exact.
    private(set) var serviceBound: Bound?

    /// Computes how long there was no leader and no service between consecutive tenures.
    ///
    /// A tenure ends at the latest when the next one begins, even if the old leader learned of its
    /// successor later.
    private mutating func computeGaps() {
        for index in tenures.indices.dropFirst() {
            var old = tenures[index - 1]
            var new = tenures[index]
            old.correctEnd(before: new)
            if old.endBound == .atLeast, let end = old.until,
                new.since - end < Self.minimumLowerBound
            {
                old.until = nil
                if new.reportingPeers == [old.leadership.leader] { new.beganEarlier = true }
            }
            recordServiceEnd(after: &old, noLaterThan: new.since)
            if old.openOutage?.cause == .failed,
                new.cause == ElectionCause.leadershipTransfer.rawValue
            {
                new.failedLeader = old.leadership.leader
            }
            new.serviceEnd = serviceEnd
            new.serviceBound = serviceBound
            if let end = old.until, !new.beganEarlier {
                new.gap = max(.zero, new.since - end)
                new.gapBound = old.endBound
            }
            old.until = min(old.until ?? new.since, new.since)
            tenures[index - 1] = old
            tenures[index] = new
        }
        guard var last = tenures.last else { return }
        recordServiceEnd(after: &last, noLaterThan: last.until)
        tenures[tenures.count - 1] = last
    }

    /// Whether any peer remembers a start of the service.
    ///
    /// If none does, the cluster may have no service at all.
    var hasService: Bool { tenures.contains { $0.serviceStartTime != nil } }

    /// Determines the final outage of a tenure, and moves the timeline's `serviceEnd` to its
    /// beginning.
    ///
    /// The service is assumed to end with the tenure, and no later than `limit`, unless the leader
    /// remembers an earlier end. If the leader never started the service, `serviceEnd` stays as it
    /// is.
    private mutating func recordServiceEnd(after tenure: inout Tenure, noLaterThan limit: Instant?)
    {
        let loss = tenure.until.map { Outage(since: min($0, limit ?? $0), bound: tenure.endBound) }
        tenure.lastOutage = [tenure.openOutage, loss].compactMap(\.self).min { $0.since < $1.since }
        guard !tenure.hadNoService, hasService else { return }
        serviceEnd = tenure.lastOutage?.since
        serviceBound = tenure.lastOutage?.bound
    }

    /// Returns how long the service has been down in a cluster that currently has no leader.
    ///
    /// The result is `nil` if there is a leader, or if it is unknown when the service stopped.
    func serviceGap(at now: Instant) -> Duration? {
        leaderlessSince == nil ? nil : serviceEnd.map { now - $0 }
    }
}

extension LeaderTimeline.Tenure {
    /// Corrects the end of this tenure, using the best gap that a single follower has measured
    /// before the next tenure.
    ///
    /// The times of two peers can only be compared to within the delays of their replies. A gap
    /// from one peer's loss of the leader to another peer's election would therefore differ from
    /// query to query.
    fileprivate mutating func correctEnd(before next: Self) {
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

    /// The outage after which this leader has not restarted the service, or `nil` if there is none.
    fileprivate var openOutage: Outage? { outages.last { $0.until == nil } }

    /// The outages after which this leader has restarted the service, or may still do so because it
    /// still leads.
    var outagesWithinTenure: [Outage] { outages.filter { $0.until != nil || until == nil } }

    /// Whether it is certain that this leader never started the service.
    ///
    /// Only the leader itself remembers a start, so this requires its own report.
    var hadNoService: Bool {
        serviceStartTime == nil && reportingPeers.contains(leadership.leader)
    }

    /// Returns how long the service was down before this leader started it, or has been down if the
    /// leader has yet to start it.
    ///
    /// The result is `nil` if the beginning or the end of that time is unknown.
    func serviceGap(at now: Instant) -> Duration? {
        let isStartPending = until == nil && hadNoService
        let pendingEnd = isStartPending ? now : nil
        guard let serviceEnd, let end = serviceStartTime ?? pendingEnd else { return nil }
        return max(.zero, end - serviceEnd)
    }
}

extension LeaderTimeline.Bound {
    /// Determines the bound for a gap that begins when a peer records the loss of a leader, and
    /// returns `nil` if the gap is exact.
    ///
    /// `isOwn` says whether that peer is the lost leader itself.
    fileprivate init?(
        after change: RememberedChanges.Change, of leadership: LeaderAndTerm, isOwn: Bool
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

internal import Raft
internal import RaftClient
internal import RaftWire

/// The changes of leader that the peers remember, merged.
struct LeaderTimeline: Equatable {
    /// How the true length of a gap relates to the known one; the words are those of the JSON.
    enum Bound: String { case atMost, atLeast }

    /// The shortest lower bound that says anything: a leader that wakes up needs a moment to hear
    /// of a successor that has long been there.
    private static let leastBound = Duration.seconds(1)

    /// How long one leader led one term.
    struct Tenure: Equatable {
        let leadership: Leadership
        /// When the leader won, or else when the first peer learned of it.
        var since: Instant
        /// Whether it began before ``since``, because every peer that remembers it started later, or hung.
        var beganEarlier = false
        /// When it ended, as far as a peer remembers.
        var until: Instant?
        /// How exact a gap is that begins at ``until``; `nil` if it is exact.
        var endBound: Bound?
        /// Whether a follower remembers the end.
        var isEndWitnessed = false
        /// How long each follower was without a leader before this one.
        var measuredGaps: [MeasuredGap] = []
        /// Why the leader was elected, in one word.
        var cause: String?
        /// How long there was no leader before; `nil` if no peer remembers.
        var gap: Duration?
        var gapBound: Bound?
        /// When its guarded command was first started; `nil` if there is none, or if that is not
        /// known.
        var commandSince: Instant?
        /// When the service had ended before this tenure; see ``noteServiceEnd(after:by:)``.
        var serviceEnd: Instant?
        var serviceBound: Bound?
        /// The peers that remember it.
        var witnesses: [NodeID]
        /// The gaps in the service that the leader remembers.
        var outages: [Outage]
        /// The outage that this leader did not end; `nil` if no peer remembers its beginning.
        var lastOutage: Outage?
        /// The leader before, if it handed over after its service had failed.
        var failedLeader: NodeID?
    }

    /// The tenures, in the order of their terms.
    private(set) var tenures: [Tenure] = []

    /// Merges the histories of the peers; each begins at the peer's start, with the oldest change.
    init(_ histories: [RememberedChanges]) {
        for history in histories {
            for change in history.changes { note(change, in: history) }
        }
        tenures.sort { $0.leadership.term < $1.leadership.term }
        for history in histories { noteEnds(in: history) }
        noteGaps()
    }

    private mutating func note(_ change: RememberedChanges.Change, in history: RememberedChanges) {
        guard let leader = change.leader else { return }
        let leadership = Leadership(leader: leader, term: change.term)
        guard let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            tenures.append(
                Tenure(
                    leadership: leadership, since: change.at, beganEarlier: change.beganEarlier,
                    cause: change.cause, commandSince: change.commandSince,
                    witnesses: [history.peer], outages: change.outages))
            return
        }
        // The leader's own time is the earliest, even if its reply was slow and says otherwise.
        if !tenures[index].witnesses.contains(leader) {
            let earliest = min(tenures[index].since, change.at)
            tenures[index].since = history.peer == leader ? change.at : earliest
        }
        tenures[index].cause = tenures[index].cause ?? change.cause
        tenures[index].commandSince = tenures[index].commandSince ?? change.commandSince
        tenures[index].outages += change.outages
        guard !tenures[index].witnesses.contains(history.peer) else { return }
        tenures[index].witnesses.append(history.peer)
        tenures[index].beganEarlier = tenures[index].beganEarlier && change.beganEarlier
    }

    /// Takes the ends of tenures from a peer's history.
    ///
    /// A change to no leader ends the tenure before it. But if the same leader comes back next, its
    /// tenure has not ended.
    private mutating func noteEnds(in history: RememberedChanges) {
        var last: Leadership?
        var end: RememberedChanges.Change?
        for change in history.changes {
            if let leader = change.leader {
                let leadership = Leadership(leader: leader, term: change.term)
                if leadership != last { noteEnd(of: last, end, by: history.peer) }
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
        noteEnd(of: last, end, by: history.peer)
    }

    /// Keeps the earliest end of a tenure.
    ///
    /// If that is the leader's own and a follower's comes later, the leader did not hang.
    private mutating func noteEnd(
        of leadership: Leadership?, _ end: RememberedChanges.Change?, by peer: NodeID
    ) {
        guard let end, let index = tenures.firstIndex(where: { $0.leadership == leadership }) else {
            return
        }
        var tenure = tenures[index]
        let isOwn = peer == tenure.leadership.leader
        if tenure.until.map({ end.at < $0 }) ?? true {
            tenure.until = end.at
            tenure.endBound = Bound(after: end, of: tenure.leadership, isOwn: isOwn)
        }
        if !isOwn { tenure.isEndWitnessed = true }
        if tenure.isEndWitnessed, tenure.endBound == .atLeast { tenure.endBound = nil }
        tenures[index] = tenure
    }

    /// When the last leader was lost, as far as the peers remember; `nil` while there is a leader.
    var leaderlessSince: Instant? { tenures.last?.until }

    /// When the service ended, if it does not run; `nil` if that is not known.
    private(set) var serviceEnd: Instant?
    private(set) var serviceBound: Bound?

    /// Fills in the gaps between the tenures.
    ///
    /// A tenure ends when the next one begins, even if the old leader learned of its successor
    /// later.
    private mutating func noteGaps() {
        for index in tenures.indices.dropFirst() {
            var old = tenures[index - 1]
            var new = tenures[index]
            old.correctEnd(before: new)
            if old.endBound == .atLeast, let end = old.until, new.since - end < Self.leastBound {
                old.until = nil
                if new.witnesses == [old.leadership.leader] { new.beganEarlier = true }
            }
            noteServiceEnd(after: &old, by: new.since)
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
        noteServiceEnd(after: &last, by: last.until)
        tenures[tenures.count - 1] = last
    }

    /// If no peer remembers any start of a command, there may be no command at all.
    var hasCommand: Bool { tenures.contains { $0.commandSince != nil } }

    /// Assumes that the service ends with the leader, unless the leader remembers an earlier end, or
    /// has started none.
    private mutating func noteServiceEnd(after tenure: inout Tenure, by limit: Instant?) {
        let loss = tenure.until.map { Outage(since: min($0, limit ?? $0), bound: tenure.endBound) }
        tenure.lastOutage = [tenure.openOutage, loss].compactMap(\.self).min { $0.since < $1.since }
        guard !tenure.hadNoService, hasCommand else { return }
        serviceEnd = tenure.lastOutage?.since
        serviceBound = tenure.lastOutage?.bound
    }

    /// How long the service has been down, if there is no leader.
    func serviceGap(at now: Instant) -> Duration? {
        leaderlessSince == nil ? nil : serviceEnd.map { now - $0 }
    }
}

extension LeaderTimeline.Tenure {
    /// Dates the end by the best gap that a single follower has measured.
    ///
    /// The times of two peers are only as comparable as their replies are quick, so a gap from one
    /// peer's loss to another peer's win would differ from call to call.
    fileprivate mutating func correctEnd(before next: Self) {
        guard let gap = next.measuredGaps.best(from: leadership, to: next) else {
            // A follower that was paused dates the old leader's last heartbeat too late.
            if isEndWitnessed, let end = until, end > next.since { until = nil }
            return
        }
        // An exact end that is earlier than every follower's bound is the better figure.
        if gap.bound != nil, endBound == nil { return }
        until = max(since, next.since - gap.length)
        endBound = gap.bound
    }

    fileprivate var openOutage: Outage? { outages.last { $0.until == nil } }

    /// The outages after which this leader has started the service again, or still can.
    var restarts: [Outage] { outages.filter { $0.until != nil || until == nil } }

    /// Whether it is certain that no command was started, which only the leader itself remembers.
    var hadNoService: Bool {
        commandSince == nil && witnesses.contains(leadership.leader)
    }

    /// How long the service was down until the leader started the command, or until now if the
    /// leader has not started it yet.
    func serviceGap(at now: Instant) -> Duration? {
        guard let serviceEnd,
            let end = commandSince ?? (until == nil && hadNoService ? now : nil)
        else { return nil }
        return max(.zero, end - serviceEnd)
    }
}

extension LeaderTimeline.Bound {
    /// How exact a gap is that begins with this change to no leader.
    fileprivate init?(
        after change: RememberedChanges.Change, of leadership: Leadership, isOwn: Bool
    ) {
        if isOwn {
            // A leader that hangs learns of its end only when it runs again.
            let reason = change.cause.flatMap(StepDownReason.Kind.init)
            guard reason == .higherTerm || reason == .lostQuorum else { return nil }
            self = .atLeast
        } else {
            // Without an order from the leader or its guard, a follower knows only the leader's
            // last sign of life. That includes a refused datagram, which leaves the term unchanged.
            let cause = change.cause.flatMap(ElectionCause.init)
            if cause?.mayFollowTimeoutNow == true, change.term > leadership.term { return nil }
            self = .atMost
        }
    }
}

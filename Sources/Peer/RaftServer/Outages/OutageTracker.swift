internal import Raft
internal import RaftWire

/// Follows the current outage from one leader to the next, and measures it.
///
/// Only a leader says whether the service is up. Every peer keeps the latest such statement, and
/// adds the time that passes on its own monotonic clock. Suppose that peer 1 is drained:
///
/// 1. Peer 1 tells its service to stop, and calls `markDown`. Its heartbeats now carry the outage.
/// 2. After 2 s, so does its `TimeoutNow`, which peer 2 passes to `merge`.
/// 3. Peer 2 is elected, and `lead` makes the outage its own.
/// 4. Its service is up 1 s later. `markUp` returns an outage of 3 s, for the `OutageLog`.
///
/// If peer 1 loses its power instead, its last heartbeat has said that the service is up, and `lead`
/// counts from there. Votes carry the statement too, because the winner may have been away.
struct OutageTracker: Hashable, Sendable {
    /// The latest statement, with the age that it had at `updateTime`.
    private var latest: Availability
    private var updateTime: Instant
    /// When this leader's last outage ended, before which the next one cannot begin.
    private var upSince = Instant.zero
    /// The last period in which this leader took no step, as when its machine was frozen.
    private var lastStall: Range<Instant>?
    /// Whether the cause `ended` is final, so that a failed restart must not replace it.
    private var hasExitedCleanly = false
    /// When this leader sent the last heartbeat that a majority has answered.
    private var lastQuorumContact = Instant.zero
    /// When this peer was last seen to have neither a leader nor a majority.
    private var lastTimeWithoutMajority: Instant?

    init(of id: NodeID, at now: Instant) {
        let start = LeaderTime(.zero, sequence: 0)
        // If the first start fails, nobody knows for how long the service was down before.
        let notDue = Outage(.init(.idle, on: nil), id: start, bound: .atLeast)
        latest = Availability(notDue, from: id, at: start)
        // This holds until a peer that has kept running says otherwise.
        latest.wereAllPeersDown = true
        updateTime = now
    }

    var time: LeaderTime { latest.time }
    var isUp: Bool { latest.state == .up }

    func availability(at now: Instant) -> Availability {
        var availability = latest
        availability.age += now - updateTime
        return availability
    }

    mutating func markWithoutMajority(at now: Instant) { lastTimeWithoutMajority = now }

    mutating func replace(with availability: Availability, at now: Instant) {
        latest = availability
        updateTime = now
    }

    /// Keeps the later of this peer's statement and another peer's.
    mutating func merge(_ other: Availability, at now: Instant) {
        let own = availability(at: now)
        let isNewer = other.time == own.time ? !other.wereAllPeersDown : other.time > own.time
        var merged = isNewer ? other : own
        if isNewer, other.time.term == own.time.term, !own.wereAllPeersDown {
            // A peer that was frozen reads old heartbeats, which the leader's clock gives away.
            // If the last heartbeat is 60 s old, one sent 0.1 s later is at least 59.8 s old.
            // The factor allows for clocks that run at different rates.
            merged.age = max(other.age, own.age - max(.zero, other.time - own.time) * 2)
        }
        // A peer learns of a killed leader from its last will. That leader may have saved a later
        // statement, and return with it, so the cause must survive even if the statement does not.
        let hasDied = [own, other].contains {
            $0.isFromLastWill && $0.time.term == merged.time.term
        }
        if hasDied, merged.outageIfLeaderIsLost.reason.cause == .silent {
            merged.outage = merged.outageIfLeaderIsLost
            merged.outage?.reason.cause = .died
        }
        merged.wereAllPeersDown = own.wereAllPeersDown && other.wereAllPeersDown
        replace(with: merged, at: now)
    }

    /// Remembers a leader's last will, because only the first election after it has that cause.
    mutating func markDead(_ leader: NodeID, in term: Term) {
        guard isUp, latest.leader == leader, time.term == term else { return }
        latest.outage = Outage(.init(.died, on: leader), id: time, bound: .atMost)
    }

    /// Continues from the file `history`, unless this peer has heard something newer.
    ///
    /// `elapsed` is the time since the save, or `nil` if the wall clock is implausible.
    mutating func restore(_ saved: Availability, after elapsed: Duration?, at now: Instant) {
        guard saved.time > time || (saved.time == time && latest.wereAllPeersDown) else { return }
        var restored = saved
        restored.outage = saved.outageIfLeaderIsLost
        restored.outage?.markAsUpperBound()
        if elapsed == nil { restored.outage?.markLength(as: .unknown) }
        restored.age += elapsed ?? .zero
        restored.wereAllPeersDown = latest.wereAllPeersDown
        replace(with: restored, at: now)
    }

    /// Brings a leader's own statement up to date, and takes over the outage if it is newly elected.
    mutating func lead(_ node: RaftNode, at now: Instant) {
        assert(node.isLeader, "only a leader makes statements")
        if time.term != node.durable.term {
            let outage = outageWithoutLeader(endedBy: node.cause, node.timing, at: now)
            let start = LeaderTime(node.durable.term, sequence: 0)
            replace(with: Availability(outage, from: node.id, at: start), at: now)
        } else if now - updateTime > node.timing.heartbeatInterval * 2 {
            lastStall = updateTime..<now
        }
        lastQuorumContact = node.lastQuorumContact(at: now) ?? now
        renewStatement(of: node, at: now)
        assert(time.term == node.durable.term, "a leader's statement is of its own term")
    }

    private mutating func renewStatement(of node: RaftNode, at now: Instant) {
        latest.outage?.length += latest.age + (now - updateTime)
        latest.time = LeaderTime(time.term, sequence: node.sequenceNumber(at: now))
        latest.age = .zero
        updateTime = now
    }

    /// Returns the outage up to now, given that the last known leader no longer leads.
    func outageWithoutLeader(endedBy election: ElectionCause?, _ timing: Timing, at now: Instant)
        -> Outage
    {
        let last = availability(at: now)
        let isHandOver = election == .leadershipTransfer
        var outage = isHandOver ? last.outageAfterHandOver : last.outageIfLeaderIsLost
        outage.length += last.age
        guard !isHandOver, outage.isDue else { return outage }

        let loss = Outage.Reason(election == .refused ? .died : .silent, on: last.leader)
        let isolation = timeWithoutMajority(during: outage, timing, at: now)
        if last.wereAllPeersDown {
            outage.wereAllPeersDown = true
        } else if outage.reason == .init(.silent, on: last.leader) {
            outage.reason = loss
        } else if last.hasLeaderVanished(before: election, timing) {
            // The lost leader may have started the service before it could say so.
            outage.markAsUpperBound()
            // Without a majority, the followers may have been the ones that left.
            if isolation == .zero { outage.laterFailure = outage.laterFailure ?? loss }
        }
        outage.timeWithoutMajority += isolation
        return outage
    }

    /// Returns for how long this peer has lacked a majority since the last statement.
    private func timeWithoutMajority(during outage: Outage, _ timing: Timing, at now: Instant)
        -> Duration
    {
        guard let lastTimeWithoutMajority else { return .zero }
        // A leader that has lost its lease lacked a majority even before it stepped down.
        let hasLostLease = outage.reason.cause == .lease && outage.id.term == time.term
        let timeInDoubt = hasLostLease ? outage.length : availability(at: now).age
        let isolation = timeInDoubt - (now - lastTimeWithoutMajority)
        // Followers do not hear each other, so every election begins without a majority.
        return isolation > timing.majoritySilence ? isolation : .zero
    }

    /// Begins an outage of this peer's service, or adds a cause to the current one.
    ///
    /// A clean exit is recorded as `ended`, but otherwise counts as the failure that `cause` names.
    mutating func markDown(
        _ cause: Outage.Cause, since start: Instant, isFromFailedCheck: Bool,
        isCleanExit: Bool = false,
        on node: RaftNode, at now: Instant
    ) {
        assert(cause != .idle, "a run is always due")
        defer { assert(!isUp, "a report of a failure never leaves the service up") }
        let reason = Outage.Reason(isCleanExit ? .ended : cause, on: node.id)
        let isFailure = !cause.isPlanned && cause != .ended
        switch latest.state {
        case .up, .notDue:
            guard isUp || isFailure else { return }
            renewStatement(of: node, at: now)
            beginOutage(for: reason, since: start, node.timing, at: now)
            latest.outage?.isFromFailedCheck = isFromFailedCheck
            hasExitedCleanly = isCleanExit
        case .unexplained where cause == .shutdown || (!cause.isPlanned && !hasExitedCleanly):
            latest.outage?.reason = reason
            hasExitedCleanly = isCleanExit
        case .unexplained, .down:
            guard isFailure || isFromFailedCheck else { return }
            let failure = isFailure ? reason : .init(.check, on: node.id)
            let term = time.term
            latest.outage?.addLaterFailure(failure, in: term)
        }
    }

    private mutating func beginOutage(
        for reason: Outage.Reason, since start: Instant, _ timing: Timing, at now: Instant
    ) {
        var outage = Outage(reason, id: time, bound: latest.outage?.bound)
        var start = start
        let wasCutOff = start - lastQuorumContact > timing.heartbeatInterval * 2
        if reason.cause == .lease, let stall = lastStall, start < stall.upperBound {
            // The service may have stood still too, long before its lease ran out.
            outage.reason.cause = .silent
            outage.markLength(as: .atMost)
            start = min(start, stall.lowerBound)
        } else if wasCutOff, reason.cause.isLossOfContact {
            // A firewall between the peers leaves the clients served until now, but a dead switch
            // has cut them off earlier. This peer cannot tell which it was.
            outage.markLength(as: .atLeast)
        }
        outage.length = now - max(start, upSince)
        latest.outage = outage
    }

    /// Marks the length as an upper bound, because a run was stopped before its first check.
    mutating func markPossiblyUp() { latest.outage?.markAsUpperBound() }

    /// Marks the length as a lower bound, because the run before it was short and had no check.
    mutating func markPossiblyNeverUp() { latest.outage?.markLength(as: .atLeast) }

    /// Takes back the outage of a command that turns out to have finished its work.
    mutating func markResting() { if latest.state == .unexplained { latest.outage = nil } }

    /// Ends this leader's outage, and returns it if it is worth a record.
    mutating func markUp(since end: Instant) -> Outage? {
        guard var outage = latest.outage.take() else { return nil }
        upSince = end
        outage.length = .milliseconds(max(0, (outage.length + (end - updateTime)).milliseconds))
        return outage.isDue ? outage : nil
    }
}

extension Availability {
    /// Returns whether the leader that made this statement was lost without a known reason.
    fileprivate func hasLeaderVanished(before election: ElectionCause?, _ timing: Timing) -> Bool {
        // A second candidate can replace a new leader before its first heartbeat has arrived.
        let isReplaced =
            election == .deposed || (election != .refused && age < timing.heartbeatInterval)
        return !isReplaced && !hasAnnouncedDeparture && !isFromLastWill
    }
}

extension Outage {
    fileprivate mutating func addLaterFailure(_ failure: Reason, in term: Term) {
        let isAfterMove = failure.peer != reason.peer || (reason.cause.isPlanned && term != id.term)
        if isAfterMove, laterFailure == nil { laterFailure = failure }
    }
}

extension Timing {
    /// How long leaderless peers that can reach each other may go without a message.
    var majoritySilence: Duration { electionTimeout.upperBound + .milliseconds(500) }
}

extension RaftNode {
    /// Returns the `TimeoutNow` request for a leadership transfer.
    ///
    /// The request says how long this leader's lease, or an earlier one, may still be in use.
    func timeoutNowRequest(for transfer: LeadershipTransfer, at now: Instant) -> TimeoutNow {
        let lease = host.leaseAfterHandOver(earlierLeasesEnd: leaseFreeFrom ?? now, at: now)
        var request = TimeoutNow(term: transfer.request.term, leader: id, lease: lease)
        request.isLeaderDeaf = transfer.request.isLeaderDeaf
        return request
    }

    /// Returns the time from which a candidate that wins at `now` may claim a lease.
    ///
    /// All earlier leases must have expired by then. The voters report how long those leases may
    /// last, and so does a former leader that hands over. Either source is sufficient by itself, so
    /// the earlier of the two times applies.
    func earliestLeaseStart(for candidate: Candidate, at now: Instant) -> Instant {
        let endReportedByLeader = now + timing.leaseWait(after: candidate.transfer?.lease)
        return max(now, min(endReportedByLeader, candidate.leaseFreeFrom))
    }

    /// Lets this peer claim its lease sooner, because the dead leader's service has exited.
    ///
    /// When a leader's process dies, a companion process (the guard) sends `TimeoutNow` to trigger
    /// an election. A large service may still be exiting at that point. The guard then sends a
    /// second `TimeoutNow` once the service is gone, and this method handles it.
    ///
    /// The request counts only in the term right after the dead leader's term. No other leader can
    /// have come in between, so there is no other lease to wait for.
    mutating func shortenLeaseWait(_ request: TimeoutNow, _ step: inout Step) {
        guard request.isLeaderDead, request.term < durable.term, request.term.next == durable.term
        else { return }
        let wait = timing.leaseWait(after: request.lease)
        if let first = role.candidate?.transfer, first.leader == request.leader,
            wait < timing.leaseWait(after: first.lease)
        {
            role.candidate?.transfer = request
        }
        guard let leader = role.leader else { return }
        role.leader?.leaseFreeFrom = min(leader.leaseFreeFrom, step.now + wait)
    }

    /// The time from which this leader may claim a lease, because all earlier leases will have
    /// expired.
    ///
    /// It is `nil` if this peer is not the leader.
    public var leaseFreeFrom: Instant? { role.leader?.leaseFreeFrom }

    /// The number of consecutive late lease renewals after which the leader warns that the network
    /// is too slow for its timing.
    package static let lateRoundsBeforeWarning = 10

    /// Records whether this leader's lease has been renewed in time, and reports a warning if it is
    /// renewed too late several times in a row.
    ///
    /// The lease is renewed whenever a majority answers a round of heartbeats. `before` is the send
    /// time of the round that renewed it last.
    mutating func recordLeaseRenewal(since before: Instant?, _ step: inout Step) {
        guard let leader = role.leader,
            let sent = lastRoundAnsweredByMajority(leader, at: step.now),
            sent != before
        else { return }
        if timing.leavesTimeForWork(roundTrip: step.now - sent) {
            resetLeaderFailureDetector(at: step.now)
        }
        role.leader?.renewals.recordRenewal(
            sentAt: sent, after: before ?? sent, at: step.now, timing)
        if leader.hasAlwaysBeenSlow,
            timing.heartbeatPeriod + (step.now - sent) <= timing.promptRenewalWindow
        {
            role.leader?.hasAlwaysBeenSlow = false
        }
        let isLate = step.now - (before ?? sent) > timing.renewalWindow
        role.leader?.lateRounds = isLate ? leader.lateRounds + 1 : 0
        guard role.leader?.lateRounds == Self.lateRoundsBeforeWarning else { return }
        step.observe(
            .leaseOutOfReach(
                roundTrip: step.now - sent,
                timeoutToConfigure: timing.electionTimeout(forRoundTrip: step.now - sent)))
    }

    /// Returns how much longer this peer can be sure that it is the only leader, or `nil` if it
    /// holds no lease.
    ///
    /// A lease starts when the leader *sends* a round of heartbeats that a majority then
    /// acknowledges. It lasts 99 % of the minimum election timeout. Every vote reports how long
    /// such a lease may still last, and a new leader waits for that time before it claims its own
    /// lease (see <doc:Safety>).
    ///
    /// Suppose that the minimum election timeout is 300 ms. Peer 1 sends heartbeats at 0 ms, peer 2
    /// acknowledges them at 1 ms, and then peer 1 is cut off. Its lease lasts until 297 ms. At 201
    /// ms, peer 2 has given up on peer 1 and votes for peer 3, reporting that 100 ms remain. Peer 3
    /// is the leader at once, but waits 102 ms to allow for clock drift, so its lease starts no
    /// earlier than 303 ms. Without that wait, both peers would run the service for almost 100 ms.
    ///
    /// A leader holds no lease while it hands over. A witness or a drained peer that was elected
    /// only for its log holds none either, because the service should not run there.
    public func lease(at now: Instant) -> Duration? {
        guard let leader = role.leader, leader.transfer == nil,
            now >= leader.leaseFreeFrom, !leader.isCaretaker || wantsToLead,
            let sent = lastRoundAnsweredByMajority(leader, at: now)
        else { return nil }
        let end = sent + timing.leaseDuration
        return now < end ? end - now : nil
    }

    /// Returns how much of its lease the leader may promise to a client, or `nil` if it holds no
    /// lease.
    ///
    /// A successor has to wait until such promises expire, even after a hand-over. The promise is
    /// therefore limited to 300 ms plus the round-trip time to the slowest follower. Only each
    /// follower's latest round trip counts, because an earlier outage would make the follower seem
    /// far away.
    package func leaseForClient(at now: Instant) -> Duration? {
        guard let leader = role.leader, let lease = lease(at: now) else { return nil }
        let slowest = liveFollowers(of: leader, now).map(\.window.latestRoundTrip).max() ?? .zero
        return min(lease, .milliseconds(300) + slowest)
    }

    /// Returns whether the leader may now answer a read from its committed entries (dissertation
    /// §6.4).
    ///
    /// `arrival` is the time at which the read arrived. A leader that holds a lease may answer at
    /// once. Otherwise, it must wait until a majority has acknowledged heartbeats that were sent
    /// after the read arrived. A new leader may not answer while an earlier leader's lease may
    /// still last, or before an entry from its own term is committed.
    public func mayRead(askedAt arrival: Instant, at now: Instant) -> Bool {
        // If the log is empty, nothing was ever committed.
        guard let leader = role.leader, now >= leader.leaseFreeFrom,
            log.last == .zero || log.term(at: commitIndex) == durable.term
        else { return false }
        if lease(at: now) != nil { return true }
        guard let roundSendTime = lastRoundAnsweredByMajority(leader, at: now) else { return false }
        return roundSendTime >= arrival
    }
}

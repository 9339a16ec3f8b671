/// The time until which this leader's lease may still be in use, even after the leader has handed
/// over.
///
/// Both clients and the leader's work, such as the service, may rely on the lease.
package enum LeaseUsageDeadline: Hashable, Sendable {
    /// A client has been informed of the lease, and may rely on it until the given time.
    case until(Instant)
    /// Work that began under the lease cannot be stopped, so the next leader must wait as long as
    /// it would after a crash.
    case unbounded
}

extension RaftNode {
    /// Returns the `TimeoutNow` request for a leadership transfer.
    ///
    /// The request says how long this leader's lease, or an earlier one, may still be in use.
    func timeoutNowRequest(for transfer: LeadershipTransfer, at now: Instant) -> TimeoutNow {
        let lease: Duration? =
            switch leaseUsageDeadline {
            case .until(let end): max(now, end, leaseFreeFrom ?? now) - now
            case .unbounded: nil
            }
        var request = TimeoutNow(term: transfer.request.term, leader: id, lease: lease)
        request.isLeaderDeaf = transfer.request.isLeaderDeaf
        return request
    }

    /// Returns how much longer a leader's lease may rely on this peer's last acknowledgement (see
    /// <doc:Safety>).
    func remainingAcknowledgedLease(at now: Instant) -> Duration {
        guard let lastAcknowledgementTime else { return .zero }
        return max(.zero, lastAcknowledgementTime + timing.electionTimeout.lowerBound - now)
    }

    /// Shortens the remaining lease time that this peer reports in its votes, because the leader
    /// announced an earlier end when it handed over.
    ///
    /// This peer is only now entering the successor's term, so the announcement covers every leader
    /// that this peer has acknowledged. If `lease` is `nil`, nothing changes.
    mutating func shortenAcknowledgedLease(_ lease: Duration?, _ step: inout Step) {
        guard let lease, let lastAcknowledgementTime else { return }
        let end = step.now + timing.leaseWait(after: lease)
        self.lastAcknowledgementTime = min(
            lastAcknowledgementTime, end - timing.electionTimeout.lowerBound)
    }

    /// Returns the time from which a candidate that wins at `now` may claim a lease.
    ///
    /// The voters have reported how long earlier leases may last. If the former leader handed over,
    /// it may have reported that too. Either report is sufficient, so the earlier time applies.
    func earliestLeaseStart(for candidate: Candidate, at now: Instant) -> Instant {
        let endReportedByLeader = now + timing.leaseWait(after: candidate.transfer?.lease)
        return max(now, min(endReportedByLeader, candidate.leaseFreeFrom))
    }

    /// The time from which this leader may claim a lease, because all earlier leases will have
    /// expired.
    ///
    /// It is `nil` if this peer is not the leader.
    public var leaseFreeFrom: Instant? { role.leader?.leaseFreeFrom }

    /// The number of consecutive late lease renewals after which the leader warns that the network
    /// is too slow for its timing.
    package static let lateRoundsBeforeWarning = 10

    /// Counts the heartbeat rounds that a majority answers too late to renew the lease, and warns
    /// if that keeps happening.
    ///
    /// `before` is the send time of the previous round that a majority answered.
    mutating func checkForLateLeaseRenewal(since before: Instant?, _ step: inout Step) {
        guard let leader = role.leader,
            let sent = lastRoundAnsweredByMajority(leader, at: step.now),
            sent != before
        else { return }
        let isLate = step.now - (before ?? sent) > timing.leaseDuration - timing.leaseNotice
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

    /// Returns the part of the lease that the leader may promise to a client, or `nil` if it holds
    /// no lease.
    ///
    /// The result is at most 300 ms plus the slowest round-trip time, because a successor has to
    /// wait for such promises to expire even after a hand-over. Only each follower's latest round
    /// trip is used, because replies that were delayed by an outage make a follower seem far away.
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

/// How long a lease stays in use outside the node, which cannot take it back by handing over.
package enum LeaseUse: Hashable, Sendable {
    /// A client was told of the lease, and may rely on it until this instant.
    case until(Instant)
    /// Work that began under the lease cannot be ended, so the next leader waits as after a death.
    case unbounded
}

extension RaftNode {
    /// The order to take over; it says how long an earlier lease may run, or this one is in use.
    func order(of transfer: LeadershipTransfer, at now: Instant) -> TimeoutNow {
        let lease: Duration? =
            switch leaseUse {
            case .until(let end): max(now, end, leaseFreeFrom ?? now) - now
            case .unbounded: nil
            }
        var order = TimeoutNow(term: transfer.order.term, leader: id, lease: lease)
        order.isLeaderDeaf = transfer.order.isLeaderDeaf
        return order
    }

    /// How long a lease that this peer acknowledged may still run (see <doc:Safety>).
    func acknowledgedLease(at now: Instant) -> Duration {
        guard let lastAcknowledged else { return .zero }
        return max(.zero, lastAcknowledged + timing.electionTimeout.lowerBound - now)
    }

    /// Shortens the acknowledged lease to what the leader told the candidate when it handed over.
    ///
    /// This peer enters the candidate's term only now, so that applies to all that it acknowledged.
    mutating func shortenLease(_ lease: Duration?, _ step: inout Step) {
        guard let lease, let lastAcknowledged else { return }
        let end = step.now + timing.leaseWait(after: lease)
        self.lastAcknowledged = min(lastAcknowledged, end - timing.electionTimeout.lowerBound)
    }

    /// When a candidate that wins now may claim a lease.
    ///
    /// The voters told how long earlier leases may run, and perhaps the former leader did. Either
    /// is enough.
    func leaseFreeFrom(of candidate: Candidate, at now: Instant) -> Instant {
        let told = now + timing.leaseWait(after: candidate.transfer?.lease)
        return max(now, min(told, candidate.leaseFreeFrom))
    }

    /// When this leader may claim a lease: by then, every earlier one has expired.
    public var leaseFreeFrom: Instant? { role.leader?.leaseFreeFrom }

    /// This many late rounds in a row are no accident.
    package static let lateRounds = 10

    /// Reports that a majority repeatedly answers too late to renew the lease in time.
    mutating func watchDistance(since before: Instant?, _ step: inout Step) {
        guard let leader = role.leader, let sent = answeredByMajority(leader, at: step.now),
            sent != before
        else { return }
        let isLate = step.now - (before ?? sent) > timing.leaseDuration - timing.leaseNotice
        role.leader?.lateRounds = isLate ? leader.lateRounds + 1 : 0
        guard role.leader?.lateRounds == Self.lateRounds else { return }
        step.observe(
            .leaseOutOfReach(
                roundTrip: step.now - sent,
                timeoutToConfigure: timing.electionTimeout(forRoundTrip: step.now - sent)))
    }

    /// How long this leader may still rely on being the only one; `nil` if it may not.
    ///
    /// The lease is counted from the *sending* of the newest round that a majority answered (see
    /// <doc:Safety>). A caretaker claims none, because no service should run on a witness or on a
    /// drained peer.
    public func lease(at now: Instant) -> Duration? {
        guard let leader = role.leader, leader.transfer == nil,
            now >= leader.leaseFreeFrom, !leader.isCaretaker || wantsToLead,
            let sent = answeredByMajority(leader, at: now)
        else { return nil }
        let end = sent + timing.leaseDuration
        return now < end ? end - now : nil
    }

    /// The part of the lease that a client is told of: at most 300 ms and the slowest round trip.
    ///
    /// A successor has to wait for what clients were told, even after a hand-over. Only the latest
    /// replies count, because those after a pause make a follower seem far away.
    package func leaseForClient(at now: Instant) -> Duration? {
        guard let leader = role.leader, let lease = lease(at: now) else { return nil }
        let slowest = liveFollowers(of: leader, now).map(\.window.latestRoundTrip).max() ?? .zero
        return min(lease, .milliseconds(300) + slowest)
    }

    /// Whether a read that arrived at `asked` may be answered now, from the committed entries
    /// (dissertation §6.4).
    ///
    /// While the lease holds, the leader answers at once. Otherwise, it waits until a majority has
    /// answered a round that began after the read arrived. A new leader does not answer while an
    /// earlier one may hold a lease, or before an entry of its own term is committed.
    public func mayRead(askedAt asked: Instant, at now: Instant) -> Bool {
        // If the log is empty, nothing was ever committed.
        guard let leader = role.leader, now >= leader.leaseFreeFrom,
            log.last == .zero || log.term(at: commitIndex) == durable.term
        else { return false }
        return lease(at: now) != nil
            || answeredByMajority(leader, at: now).map { $0 >= asked } ?? false
    }
}

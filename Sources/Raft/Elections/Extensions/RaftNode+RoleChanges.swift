// A peer that changes its role keeps what it knows about leases, failed leaders and round trips.
extension RaftNode {
    /// Returns the state with which `follower` becomes a candidate.
    ///
    /// The candidate inherits the suspected leader and the round-trip times. Its timer is set to
    /// the long `Timing.longestTimeout`, and is shortened only if a voter refuses. The paper uses
    /// this timer to resolve split votes (§5.2), but the vote is not split as long as no voter
    /// refuses. Starting over in a new term would only force a slow voter to save another vote.
    func makeCandidateWithNewTimer(
        from follower: Follower, cause: ElectionCause, transfer: TimeoutNow?, at now: Instant
    ) -> Candidate {
        let promised = leasePromise.remainingTime(at: now, timing)
        var campaign = Campaign(
            at: now, cause: cause, suspectedLeader: follower.preVote?.silentSuspectedLeader, of: id)
        if cause == .timeout { campaign.expiredTimeout = follower.preVote?.expiredTimeout }
        return Candidate(
            campaign: campaign,
            electionDeadline: now + Timing.longestTimeout,
            transfer: transfer,
            leaseFreeFrom: now + timing.leaseWait(after: promised),
            roundTrip: max(follower.roundTrip ?? .zero, follower.preVote?.slowestReply ?? .zero))
    }

    /// The random election timeout that has made this peer a candidate.
    ///
    /// It is `nil` if the peer is no candidate, or if something else has started its election.
    package var expiredElectionTimeout: Duration? { role.candidate?.campaign.expiredTimeout }

    /// Copies the suspected leader and the round-trip time from this peer's current role into
    /// `follower`, its next role.
    func carryOverFailureDetection(to follower: inout Follower) {
        switch role {
        case .follower(let before):
            follower.formerLeaders.suspected = before.suspectedLeader
            if timing.isProbing {
                follower.formerLeaders.unheard = before.leader ?? before.formerLeaders.unheard
            }
            // The distance between the peers hardly changes from term to term.
            follower.roundTrip = before.roundTrip
        case .candidate(let before):
            follower.formerLeaders.suspected = before.campaign.silentSuspectedLeader
            follower.roundTrip = before.slowestRoundTrip
        case .leader: break
        }
    }
}

extension Candidate {
    /// Records how long a former leader's lease may still last, according to a voter's `reply`.
    ///
    /// If this candidate wins, its own lease must not start before then. Only a granted vote
    /// counts, and a duplicate is ignored.
    mutating func recordFormerLeaderLease(
        from reply: RequestVote.Reply, of voter: NodeID, at now: Instant, _ timing: Timing
    ) {
        guard reply.isGranted, !campaign.granted.contains(voter) else { return }
        leaseFreeFrom = max(leaseFreeFrom, now + timing.leaseWait(after: reply.lease))
    }
}

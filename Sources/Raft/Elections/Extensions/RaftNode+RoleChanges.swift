// A peer that changes its role keeps what it knows about leases, failed leaders and round trips.
extension RaftNode {
    /// Returns the state of a new candidate, which inherits the follower's suspected leader and
    /// round-trip times.
    ///
    /// The election may last for `Timing.longestTimeout`, unless a voter refuses. The paper's timer
    /// exists to resolve split votes (§5.2). As long as no voter refuses, the vote is not split,
    /// and a new term would only force a slow voter to save another vote.
    func makeCandidateWithNewTimer(
        from follower: Follower, cause: ElectionCause, transfer: TimeoutNow?, at now: Instant
    ) -> Candidate {
        Candidate(
            campaign: Campaign(
                at: now, cause: cause, suspectedLeader: follower.preVote?.silentSuspectedLeader,
                of: id),
            electionDeadline: now + Timing.longestTimeout,
            transfer: transfer,
            leaseFreeFrom: now + timing.leaseWait(after: remainingAcknowledgedLease(at: now)),
            roundTrip: max(follower.roundTrip ?? .zero, follower.preVote?.slowestReply ?? .zero))
    }

    /// Copies what this peer knows about failed leaders and round-trip times from its current role
    /// into its new follower state.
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
    /// Postpones the start of this candidate's lease until a former leader's lease has expired, as
    /// reported in a granted vote.
    ///
    /// A duplicate of the vote is ignored.
    mutating func recordFormerLeaderLease(
        from reply: RequestVote.Reply, of voter: NodeID, at now: Instant, _ timing: Timing
    ) {
        guard reply.isGranted, !campaign.granted.contains(voter) else { return }
        leaseFreeFrom = max(leaseFreeFrom, now + timing.leaseWait(after: reply.lease))
    }
}

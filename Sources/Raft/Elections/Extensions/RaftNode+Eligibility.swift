// In the paper, every server may vote and lead. Here a peer may lack the right or the ability.
extension RaftNode {
    /// Whether this peer is not a witness, has a working network, and has not been told to avoid
    /// leading (drained).
    var wantsToLead: Bool { !isDrained && isEligibleToLead }

    /// Whether this peer has a working network and is not a witness (a peer with priority 0).
    var isEligibleToLead: Bool {
        host.fitness.reason != .network && membership.priority(of: id) > 0
    }

    /// Whether this peer is allowed to become a candidate in the next term.
    ///
    /// A candidate votes for itself, so the peer's voting rights must allow that vote. The peer
    /// must also want to lead, unless it may be the only peer that can win.
    package var mayStartElection: Bool {
        guard abstention == nil, let votingRights else { return false }
        guard wantsToLead || isLastResort || role.follower?.isNeededAsCandidate == true else {
            return false
        }
        return durable.term >= max(votingRights.floor, membershipRecordTerm)
            && log.last >= votingRights.log && durable.term < .last
    }

    /// Returns this peer's voting rights if they allow a new vote in `term`, and `nil` otherwise.
    func rightsToVote(in term: Term) -> VotingRights? {
        guard abstention == nil, let votingRights,
            term > max(votingRights.floor, membershipRecordTerm)
        else { return nil }
        return votingRights
    }

    /// The term in which this peer's membership record was written, or zero if the membership is
    /// fixed.
    ///
    /// The peer grants no vote in this term or an earlier one. Its disk may be a replacement, and
    /// the previous disk may already have voted in those terms (rule 6 in <doc:Safety>).
    var membershipRecordTerm: Term { roster?.record?.version.term ?? .zero }

    /// Returns whether this peer has already voted for the sender of `request` in this term, and is
    /// allowed to repeat that vote.
    func hasAlreadyGranted(_ request: RequestVote) -> Bool {
        request.term == durable.term && durable.vote == request.candidate && isVoteRepeatable
    }
}

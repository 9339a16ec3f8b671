/// The announcement that the leader of a term has stepped down, and has given up its lease.
///
/// A release travels in probes and their replies, and is about the term of that message. Without
/// it, a follower that has just acknowledged a heartbeat would stay loyal, and would make the next
/// leader wait for a lease that nobody holds (see <doc:Safety>).
package struct LeaseRelease: Hashable, Sendable {
    /// The peer that has given way.
    package let leader: NodeID

    /// How long that leader's lease, or an earlier one, could still be in use when it stepped down.
    ///
    /// It is `nil` if the leader's work may still be running.
    package let lease: Duration?

    /// Why a leader that has given way no longer leads, as a phrase for messages.
    package static let explanation =
        "the previous leader could not reach a majority in time, and gave way"

    package init(leader: NodeID, lease: Duration?) {
        self.leader = leader
        self.lease = lease
    }
}

/// A release that a peer has learned of, together with the term that it ends.
struct ReleasedTerm: Hashable, Sendable {
    let term: Term
    let release: LeaseRelease
}

extension RaftNode {
    /// The release of this peer's current term, or `nil` if the peer knows of none.
    package var currentRelease: LeaseRelease? { leasePromise.release(of: durable.term) }

    /// Whether the latest change of leader happened because a leader gave way.
    package var hasLeaderGivenWay: Bool {
        guard let term = leasePromise.releasedTerm?.term else { return false }
        return term == durable.term || term.next == durable.term && cause == .deposed
    }

    /// Stops following a leader that has given way in `term`, and schedules an election.
    mutating func handleRelease(_ release: LeaseRelease?, of term: Term, _ step: inout Step) {
        guard let release, term == durable.term, currentRelease == nil,
            leader == nil || leader == release.leader, !isLeader
        else { return }
        if role.candidate != nil { loseElection(&step) }
        adoptRelease(release, &step)
        if let leader { step.observe(.leaderSuspected(leader, .deposed)) }
        let slot = electionSlot(after: release.leader, &step)
        guard var follower = role.follower else { return }
        follower.failureDetector = .suspecting(.deposed)
        follower.timer.stopYielding()
        follower.timer.scheduleSlot(at: slot)
        follower.preVote = nil
        // The round trip to a leader with bad links says nothing about the coming election.
        follower.roundTrip = linkCheck?.roundTrip
        role = .follower(follower)
    }

    /// Records the release of the current term, and sends it to all other peers.
    ///
    /// The release can be lost, and the former leader may reach only one follower. So every peer
    /// that knows it starts a link check, whose probes repeat it.
    mutating func adoptRelease(_ release: LeaseRelease, _ step: inout Step) {
        leasePromise.acceptRelease(release, of: durable.term, at: step.now, timing)
        startLinkCheck(at: step.now)
        linkCheck?.nextProbeTime = step.now
        continueLinkCheck(&step)
    }

    /// Prepares for the election after a release, now that a majority has answered this peer.
    ///
    /// The former leader may be the only peer that can win. It takes its turn only now, because the
    /// peers that have answered know of the release, and so have had the chance to go first.
    mutating func handleQuorumContactAfterRelease(roundTrip: Duration, _ step: inout Step) {
        guard let release = currentRelease else { return }
        updateFollowerRoundTrip(roundTrip)
        guard release.leader == id, role.follower?.preVote == nil else { return }
        let slot = electionSlot(after: id, &step) + roundTrip
        role.follower?.failureDetector = .suspecting(.deposed)
        role.follower?.timer.scheduleSlot(at: slot)
    }
}

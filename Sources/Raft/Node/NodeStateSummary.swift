/// A read-only summary of a ``RaftNode``, which the simulator records to show a run step by step.
///
/// It contains the "State" box of Figure 2, the timers and the votes.
package struct NodeStateSummary: Hashable, Sendable {
    /// The role of a peer, which is "one of three states: leader, follower, or candidate" (§5.1).
    package enum RoleName: String, Hashable, Sendable { case follower, candidate, leader }

    /// A follower's opinion of its leader's health, which is `off` if the follower is not
    /// monitoring a leader.
    package enum LeaderHealth: String, Hashable, Sendable {
        case off, trusting, probing, suspecting
    }

    /// The leader's nextIndex and matchIndex for one follower (Figure 2, "Volatile state on
    /// leaders").
    package struct FollowerProgress: Hashable, Sendable {
        package let peer: NodeID
        package let next, match: LogIndex
    }

    /// The peers that have granted or refused a candidate their vote, sorted by id.
    package struct Votes: Hashable, Sendable {
        package let granted, refused: [NodeID]

        fileprivate init(_ campaign: Campaign) {
            granted = campaign.granted.sorted()
            refused = campaign.refused.sorted()
        }
    }

    package private(set) var role = RoleName.follower

    /// The peer's current term, which is currentTerm in Figure 2.
    package let term: Term
    /// The candidate that the peer voted for in this term, which is votedFor in Figure 2.
    package let vote: NodeID?
    /// The leader of the current term, or `nil` if the peer does not know of one.
    package let leader: NodeID?

    /// Whether the peer has ``VotingRights``, which a peer with an empty disk must first obtain
    /// from the other peers.
    package let mayVote: Bool

    /// The index of the last entry that is known to be committed, which is commitIndex in Figure 2.
    package let commit: LogIndex
    /// The term of each entry in the log, in the order of the entries.
    package let entryTerms: [Term]

    /// The votes in the peer's current election or pre-vote, or `nil` if neither is in progress.
    package private(set) var votes: Votes?

    package let electionDeadline: Instant?
    package private(set) var health = LeaderHealth.off

    /// The replication progress of each follower.
    ///
    /// It is empty unless the peer is the leader.
    package private(set) var followers: [FollowerProgress] = []

    /// The period of the leader's lease, during which no other peer can lead, or `nil` if the peer
    /// has no lease.
    ///
    /// Further replies from a majority extend the period.
    package private(set) var lease: Range<Instant>?

    /// Creates a summary of `node` at the time `now` on the node's own clock.
    package init(of node: RaftNode, at now: Instant) {
        term = node.durable.term
        vote = node.durable.vote
        leader = node.leader
        mayVote = node.mayVote
        commit = node.commitIndex
        entryTerms = node.log.entries.map(\.term)
        electionDeadline = node.electionDeadline
        switch node.role {
        case .follower(let follower):
            votes = follower.preVote.map(Votes.init)
            health =
                switch follower.failureDetector {
                case .off: .off
                case .trusting: .trusting
                case .probing: .probing
                case .connectionRefused, .suspecting: .suspecting
                }
        case .candidate(let candidate):
            role = .candidate
            votes = Votes(candidate.campaign)
        case .leader(let leader):
            role = .leader
            followers = leader.followers.map {
                FollowerProgress(peer: $0.peer, next: $0.next, match: $0.match)
            }
            guard leader.transfer == nil,
                let sent = node.lastRoundAnsweredByMajority(leader, at: now)
            else { return }
            let end = sent + node.timing.leaseDuration
            lease = leader.leaseFreeFrom < end ? leader.leaseFreeFrom..<end : nil
        }
    }
}

extension RaftNode {
    /// The time at which this follower or candidate starts an election if nothing else happens
    /// first.
    ///
    /// It is `nil` for a leader.
    package var electionDeadline: Instant? {
        role.follower?.timer.expiry ?? role.candidate?.electionDeadline
    }

    /// The time at which this follower last heard from its leader.
    ///
    /// It is `nil` if this peer does not follow a leader.
    package var lastLeaderContact: Instant? {
        role.follower?.leader == nil ? nil : role.follower?.lastContact
    }

    /// The leader's matchIndex for each peer in ``others``, in the same order.
    ///
    /// It is empty unless this peer is the leader.
    package var matchIndices: [LogIndex] { others.compactMap { role.leader?[$0]?.match } }
}

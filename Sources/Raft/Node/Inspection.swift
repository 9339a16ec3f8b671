/// The state of a node for recordings: the "State" box of Figure 2, the timers and the votes.
package struct Inspection: Hashable, Sendable {
    /// "Each server is in one of three states: leader, follower, or candidate" (§5.1).
    package enum RoleName: String, Hashable, Sendable { case follower, candidate, leader }

    /// How a follower judges its leader's health; `off` if there is no leader to judge.
    package enum Health: String, Hashable, Sendable { case off, trusting, probing, suspecting }

    /// How far one follower is, as its leader sees it (Figure 2, "Volatile state on leaders").
    package struct Follower: Hashable, Sendable {
        package let peer: NodeID
        package let next, match: LogIndex
    }

    /// The votes for and against a candidate, in the order of the voters' ids.
    package struct Votes: Hashable, Sendable {
        package let granted, refused: [NodeID]

        fileprivate init(_ campaign: Campaign) {
            granted = campaign.granted.sorted()
            refused = campaign.refused.sorted()
        }
    }

    package private(set) var role = RoleName.follower

    /// Figure 2's currentTerm and votedFor, and the leader of that term.
    package let term: Term
    package let vote: NodeID?
    package let leader: NodeID?

    /// Whether the peer has voting rights.
    package let mayVote: Bool

    /// Figure 2's commitIndex, and the terms of the entries of log[], the first of them at index 1.
    package let commit: LogIndex
    package let entryTerms: [Term]

    /// The votes in the current election or pre-vote.
    package private(set) var votes: Votes?

    package let electionDeadline: Instant?
    package private(set) var health = Health.off

    /// Figure 2's nextIndex[] and matchIndex[], for a leader.
    package private(set) var followers: [Follower] = []

    /// When the leader may rely on being the only one, unless a majority answers again.
    package private(set) var lease: Range<Instant>?

    /// Describes a node at this instant of its clock.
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
                case .refused, .suspecting: .suspecting
                }
        case .candidate(let candidate):
            role = .candidate
            votes = Votes(candidate.campaign)
        case .leader(let leader):
            role = .leader
            followers = leader.followers.map {
                Follower(peer: $0.peer, next: $0.next, match: $0.match)
            }
            guard leader.transfer == nil, let sent = node.answeredByMajority(leader, at: now)
            else { return }
            let end = sent + node.timing.leaseDuration
            lease = leader.leaseFreeFrom < end ? leader.leaseFreeFrom..<end : nil
        }
    }
}

extension RaftNode {
    /// When a follower or a candidate stands for election, if nothing happens before.
    package var electionDeadline: Instant? {
        role.follower?.timer.standsAt ?? role.candidate?.electionDeadline
    }

    /// When this peer last heard that its leader still leads; `nil` if it follows nobody.
    package var lastLeaderContact: Instant? {
        role.follower?.leader == nil ? nil : role.follower?.lastContact
    }

    /// Figure 2's matchIndex[], in the order of ``others``; empty, unless this peer leads.
    package var matchIndices: [LogIndex] { others.compactMap { role.leader?[$0]?.match } }
}

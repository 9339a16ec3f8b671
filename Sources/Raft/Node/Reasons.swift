/// Why a peer refuses a vote or a pre-vote.
public enum VoteRefusal: Hashable, Sendable, CustomStringConvertible {
    /// The candidate's term is over.
    case staleTerm(Term)
    /// The peer has voted for another candidate in this term (§5.2).
    case alreadyVoted(for: NodeID)
    /// The candidate's log is less up to date than this position (§5.4.1).
    case logBehind(LogPosition)
    /// The peer heard a leader recently (dissertation §4.2.3); `nil` if it has only just started.
    case leaderIsAlive(NodeID?)
    /// The peer does not know, or no longer knows, what it may vote for.
    case noVotingRights

    /// The reasons as single words, for programs.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case staleTerm, alreadyVoted, logBehind, leaderIsAlive, noVotingRights
    }

    /// The reason in one word.
    public var kind: Kind {
        switch self {
        case .staleTerm: .staleTerm
        case .alreadyVoted: .alreadyVoted
        case .logBehind: .logBehind
        case .leaderIsAlive: .leaderIsAlive
        case .noVotingRights: .noVotingRights
        }
    }

    /// The reason, in plain words.
    public var description: String {
        switch self {
        case .staleTerm(let term): "it is already in term \(term)"
        case .alreadyVoted(let peer): "it voted for peer \(peer)"
        case .logBehind(let position): "its own log is more up to date (\(position))"
        case .leaderIsAlive(let leader):
            leader.map { "leader \($0) was heard just now" } ?? "it has only just started"
        case .noVotingRights: "it has no right to vote in that term"
        }
    }
}

/// Why a leader stepped down.
public enum StepDownReason: Hashable, Sendable, CustomStringConvertible {
    /// Another peer is in a later term (§5.1).
    case higherTerm(Term, NodeID)
    /// No majority answered within an election timeout (dissertation §6.2), or the leader may no
    /// longer count on its members.
    case lostQuorum
    /// The leader told this follower to take over, and the follower did.
    case transferred(to: NodeID)
    /// The follower that should have taken over did not do so in time.
    case transferFailed(to: NodeID)

    /// The reasons as single words, for programs; the leader history has the same words as `cause`.
    public enum Kind: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        case higherTerm, lostQuorum
        case transferred = "handover"
        case transferFailed = "handoverFailed"

        /// The reason in plain words, without the peer and the term.
        public var description: String {
            switch self {
            case .higherTerm: "another peer is in a higher term"
            case .lostQuorum: "no majority answered the leader"
            case .transferred: "the leader handed over"
            case .transferFailed: "the peer that was to take over did not"
            }
        }
    }

    /// The reason in one word.
    public var kind: Kind {
        switch self {
        case .higherTerm: .higherTerm
        case .lostQuorum: .lostQuorum
        case .transferred: .transferred
        case .transferFailed: .transferFailed
        }
    }

    /// The reason, in plain words.
    public var description: String {
        switch self {
        case .higherTerm(let term, let peer): "peer \(peer) is in term \(term)"
        case .lostQuorum: "no majority answered within an election timeout"
        case .transferred(let peer): "handed over to peer \(peer)"
        case .transferFailed(let peer): "peer \(peer) did not take over in time"
        }
    }
}

/// Why a leadership transfer does not begin.
public enum TransferRefusal: Hashable, Sendable, CustomStringConvertible {
    /// Only a leader can hand over; this is the known leader, if any.
    case notLeader(NodeID?)
    /// No follower answered recently, or the named one did not.
    case noLiveFollower(NodeID?)
    /// No follower that answered recently wants to lead, or the named one does not.
    case unwilling(NodeID?)
    /// A transfer to this peer is already under way.
    case underWay(to: NodeID)

    /// The reasons as single words, for programs.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case notLeader, noLiveFollower, unwilling, underWay
    }

    /// The reason in one word.
    public var kind: Kind {
        switch self {
        case .notLeader: .notLeader
        case .noLiveFollower: .noLiveFollower
        case .unwilling: .unwilling
        case .underWay: .underWay
        }
    }

    /// The reason, in plain words.
    public var description: String {
        switch self {
        case .notLeader(let leader): leader.map { "peer \($0) leads" } ?? "no leader is known"
        case .noLiveFollower(let peer):
            peer.map { "peer \($0) has not answered recently" }
                ?? "no follower has answered recently"
        case .unwilling(let peer):
            peer.map { "peer \($0) does not want to lead" } ?? "no follower wants to lead"
        case .underWay(let peer): "it is handing over to peer \(peer)"
        }
    }
}

/// Why a peer stood for election, as in datagrams and in `raftctl --json`.
public enum ElectionCause: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// The cluster is new, or this peer has restarted and all others are down or have no leader.
    case firstStart = "start"
    /// No leader was heard for an election timeout (§5.2).
    case timeout
    /// The leader's heartbeat was late and its probes went unanswered.
    case silent
    /// The leader's process died: its guard says so, or its host refused a datagram.
    case refused
    /// The leader answered a probe and said that it no longer leads.
    case deposed
    /// The leader ordered it when it handed over (dissertation §3.10).
    case leadershipTransfer = "handover"

    /// Whether an election with this cause may begin with a `TimeoutNow` of the leader or its guard.
    package var mayFollowTimeoutNow: Bool { self == .refused || self == .leadershipTransfer }

    /// The text in logs.
    public var description: String {
        switch self {
        case .firstStart: "no peer knew a leader"
        case .timeout: "no leader was heard for an election timeout"
        case .silent: "the leader's heartbeat is late and probes go unanswered"
        case .refused: "the leader's process died"
        case .deposed: "the leader no longer leads"
        case .leadershipTransfer: "the leader handed over"
        }
    }
}

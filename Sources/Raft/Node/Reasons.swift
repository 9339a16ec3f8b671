/// The reason why a peer refuses a vote or a pre-vote.
public enum VoteRefusal: Hashable, Sendable, CustomStringConvertible {
    /// The candidate's term is out of date, because the voter is already in the given term.
    case staleTerm(Term)
    /// The voter has already voted for the given candidate in this term (§5.2).
    case alreadyVoted(for: NodeID)
    /// The candidate's log is not up to date enough (§5.4.1).
    ///
    /// The voter accepts only logs that end at the given position or a later one.
    case logBehind(LogPosition)
    /// The voter has heard from the given leader recently (dissertation §4.2.3).
    ///
    /// The leader is `nil` if the voter has just restarted, because it cannot remember whether it
    /// heard from a leader before the restart.
    case leaderIsAlive(NodeID?)
    /// The voter has no right to vote in this term, for example because it may have forgotten an
    /// earlier vote.
    case noVotingRights

    /// The kind of a vote refusal, whose raw value names it in machine-readable output.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case staleTerm, alreadyVoted, logBehind, leaderIsAlive, noVotingRights
    }

    /// The kind of this refusal, without its associated value.
    public var kind: Kind {
        switch self {
        case .staleTerm: .staleTerm
        case .alreadyVoted: .alreadyVoted
        case .logBehind: .logBehind
        case .leaderIsAlive: .leaderIsAlive
        case .noVotingRights: .noVotingRights
        }
    }

    /// The reason as a phrase for a log message.
    public var description: String {
        switch self {
        case .staleTerm(let term): "it is already in term \(term)"
        case .alreadyVoted(let peer): "it voted for peer \(peer)"
        case .logBehind(let position): "its own log is more up to date (\(position))"
        case .leaderIsAlive(let leader):
            leader.map { "leader \($0) was heard just now" }
                ?? "the voter has only just started, and a leader may still rely on it"
        case .noVotingRights: "it has no right to vote in that term"
        }
    }
}

/// The reason why a leader stepped down.
public enum StepDownReason: Hashable, Sendable, CustomStringConvertible {
    /// The given peer is in a later term (§5.1).
    case higherTerm(Term, NodeID)
    /// No majority has replied in time to renew the lease, or within an election timeout
    /// (dissertation §6.2), or the leader can no longer rely on its list of members.
    case lostQuorum
    /// The leader asked the given follower to take over, and the follower did.
    case transferred(to: NodeID)
    /// The leader asked the given follower to take over, but the follower did not do so in time.
    case transferFailed(to: NodeID)

    /// The kind of a step-down, whose raw value names it in machine-readable output.
    ///
    /// `raftctl history` uses the same raw values in its `cause` field.
    public enum Kind: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        case higherTerm, lostQuorum
        case transferred = "handover"
        case transferFailed = "handoverFailed"

        /// The reason as a phrase that names neither a peer nor a term.
        public var description: String {
            switch self {
            case .higherTerm: "another peer is in a higher term"
            case .lostQuorum: "no majority answered the leader"
            case .transferred: "the leader handed over"
            case .transferFailed: "the peer that was to take over did not"
            }
        }
    }

    /// The kind of this reason, without its associated values.
    public var kind: Kind {
        switch self {
        case .higherTerm: .higherTerm
        case .lostQuorum: .lostQuorum
        case .transferred: .transferred
        case .transferFailed: .transferFailed
        }
    }

    /// The reason as a phrase for a log message.
    public var description: String {
        switch self {
        case .higherTerm(let term, let peer): "peer \(peer) is in term \(term)"
        case .lostQuorum: "no majority answered in time"
        case .transferred(let peer): "handed over to peer \(peer)"
        case .transferFailed(let peer): "peer \(peer) did not take over in time"
        }
    }
}

/// The reason why a peer cannot begin a leadership transfer.
public enum TransferRefusal: Hashable, Sendable, CustomStringConvertible {
    /// This peer is not the leader.
    ///
    /// The associated value is the current leader, or `nil` if none is known.
    case notLeader(NodeID?)
    /// The requested follower has not replied recently.
    ///
    /// If the value is `nil`, no particular follower was requested and none has replied recently.
    case noLiveFollower(NodeID?)
    /// The requested follower does not want to lead.
    ///
    /// If the value is `nil`, none of the followers that replied recently wants to lead.
    case unwilling(NodeID?)
    /// A transfer to the given peer is already in progress.
    case underWay(to: NodeID)

    /// The kind of a transfer refusal, whose raw value names it in machine-readable output.
    public enum Kind: String, Hashable, Sendable, CaseIterable {
        case notLeader, noLiveFollower, unwilling, underWay
    }

    /// The kind of this refusal, without its associated value.
    public var kind: Kind {
        switch self {
        case .notLeader: .notLeader
        case .noLiveFollower: .noLiveFollower
        case .unwilling: .unwilling
        case .underWay: .underWay
        }
    }

    /// The reason as a phrase for a log message.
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

/// The reason why a peer started an election.
///
/// The raw values appear in datagrams and in the output of `raftctl --json`.
public enum ElectionCause: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// The cluster is new, or this peer has restarted and every other peer is down or has no
    /// leader.
    case firstStart = "start"
    /// The peer did not hear from a leader for an election timeout (§5.2).
    case timeout
    /// The leader's heartbeat was late, and the leader did not answer any probe.
    case silent
    /// The leader's process died.
    ///
    /// Either the leader's machine refused a datagram, or the leader's companion process (the
    /// guard) reported the death.
    case refused
    /// The leader said that it no longer leads, for example because it gave way.
    case deposed
    /// The leader asked this peer to take over (dissertation §3.10).
    case leadershipTransfer = "handover"

    /// Whether a ``TimeoutNow`` request can be what started an election with this cause.
    ///
    /// A leader sends that request when it hands over. If the leader dies, its companion process
    /// (the guard) sends the request instead.
    package var mayFollowTimeoutNow: Bool { self == .refused || self == .leadershipTransfer }

    /// The cause as a phrase for a message, in words that nobody can take to be about the winner of
    /// the election.
    public var description: String { description(naming: "the previous leader") }

    /// Returns the cause as a phrase, in which `leader` stands for the leader that is replaced.
    func description(naming leader: String) -> String {
        switch self {
        case .firstStart: "no peer knew a leader"
        case .timeout: "no leader was heard for an election timeout"
        case .silent: "\(leader) stopped answering"
        case .refused: "\(leader)'s process died"
        case .deposed: "\(leader) stepped down"
        case .leadershipTransfer: "\(leader) handed over"
        }
    }
}

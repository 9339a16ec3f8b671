/// "Each server is in one of three states: leader, follower, or candidate" (§5.1); each role owns
/// the state that no other role needs.
public enum Role: Hashable, Sendable {
    case follower(Follower)
    case candidate(Candidate)
    case leader(Leader)

    /// The state of a follower, for changes in place; `nil` in another role.
    var follower: Follower? {
        get { if case .follower(let follower) = self { follower } else { nil } }
        set { if let newValue { self = .follower(newValue) } }
    }

    var candidate: Candidate? {
        get { if case .candidate(let candidate) = self { candidate } else { nil } }
        set { if let newValue { self = .candidate(newValue) } }
    }

    var leader: Leader? {
        get { if case .leader(let leader) = self { leader } else { nil } }
        set { if let newValue { self = .leader(newValue) } }
    }
}

/// "Respond to RPCs from candidates and leaders" (Figure 2, Followers).
public struct Follower: Hashable, Sendable {
    /// Whom a follower follows, or has lost.
    enum Allegiance: Hashable, Sendable {
        case following(Following)

        /// No leader of this term is known.
        ///
        /// No vote is expected from an earlier leader that is `suspected`. One that is `unheard`
        /// may still say that it no longer leads.
        case leaderless(suspected: NodeID?, unheard: NodeID?)
    }

    var allegiance = Allegiance.leaderless(suspected: nil, unheard: nil)
    var timer: ElectionTimer
    var failureDetector = FailureDetector.off
    var preVote: Campaign?

    /// The newest sign of life of a leader; after a restart, the start counts as one.
    var lastContact: Instant?

    /// The round trip to the leader, as the leader measured it.
    ///
    /// After a lost election or a restart, it is the round trip to the slowest peer that answered.
    var roundTrip: Duration?

    /// How much later than usual recent heartbeats came.
    var jitter: Duration = .zero

    /// The question of a peer that has restarted, until it hears a leader.
    var inquiry: RestartInquiry?

    /// Whether this peer has to stand, because a candidate lacks its entries.
    var isNeeded = false

    init(electionDeadline: Instant) { timer = ElectionTimer(deadline: electionDeadline) }

    /// The leader of the current term, once this peer has heard it.
    public var leader: NodeID? { following?.leader }

    /// Why that leader was elected, if it says so.
    public var cause: ElectionCause? { following?.cause }

    var following: Following? {
        get { if case .following(let following) = allegiance { following } else { nil } }
        set { if let newValue { allegiance = .following(newValue) } }
    }

    /// The earlier leaders, as long as no leader of this term is known.
    var lost: (suspected: NodeID?, unheard: NodeID?) {
        get {
            if case .leaderless(let one, let other) = allegiance {
                (one, other)
            } else {
                (nil, nil)
            }
        }
        set {
            guard leader == nil else { return }
            allegiance = .leaderless(suspected: newValue.suspected, unheard: newValue.unheard)
        }
    }

    /// Follows the leader of the current term, and forgets the earlier ones.
    mutating func follow(_ leader: NodeID) {
        (following, lastContact, roundTrip) = (Following(leader: leader), nil, nil)
    }

    /// Resets the election timer, and drops every plan to stand earlier.
    mutating func resetTimer(_ timing: Timing, _ step: inout Step) {
        timer = ElectionTimer(deadline: step.now + step.draw(from: timing.electionTimeout))
        preVote = nil
    }

    /// The next instant at which there is something to do.
    var deadline: Instant {
        timer.standsAt.orEarlier(failureDetector.deadline).orEarlier(preVote?.requests.next)
            .orEarlier(inquiry?.requests.next).orEarlier(following?.gap?.due)
    }
}

/// The state of a follower that ends with the term of its leader.
struct Following: Hashable, Sendable {
    let leader: NodeID
    var cause: ElectionCause?

    /// Whether the leader has contradicted a refusal of its host, so that others do not count.
    var isRefusalDoubted = false

    /// The last entry that the leader is known to have as well.
    var agreed = LogIndex.zero

    /// Entries that overtook earlier ones, by the position that they follow.
    var early: [LogPosition: [LogEntry]] = [:]

    /// What this follower waits for, because later requests have arrived.
    var gap: Gap?

    /// The last entry that the leader has called committed.
    var commit = LogIndex.zero

    /// A committed entry that this follower has lacked, and when it learned of it.
    var arrears: Arrears?

    /// The reply to the leader that waits for the disk.
    var owed: OwedReply?
}

/// When a follower stands for election.
struct ElectionTimer: Hashable, Sendable {
    /// When the timer runs out "without receiving AppendEntries RPC from current leader or granting
    /// vote to candidate" (Figure 2, Followers).
    var deadline: Instant

    /// This peer's turn to stand earlier, because the leader is gone or the cluster is new.
    var turn: Instant?

    /// Until when this peer lets another candidate go first; `nil` if it has not yielded yet.
    var yieldedUntil: Instant?

    var standsAt: Instant { max(deadline.orEarlier(turn), yieldedUntil ?? .zero) }
}

/// "On conversion to candidate, start election" (Figure 2, Candidates).
public struct Candidate: Hashable, Sendable {
    var campaign: Campaign

    /// Whether the candidate's own vote is on its disk; before that, it cannot win.
    var hasSavedVote = false

    /// When this election ends without an outcome.
    var electionDeadline: Instant

    /// The order of the leader that asked for this election, if any (dissertation §3.10).
    var transfer: TimeoutNow?

    /// When every lease has expired that this candidate or a voter acknowledged.
    var leaseFreeFrom: Instant

    /// The slowest round trip before this election: to the former leader, or in the pre-vote.
    var roundTrip: Duration

    /// The slowest round trip so far, in this election or before.
    var slowestRoundTrip: Duration { max(roundTrip, campaign.slowestReply) }

    var deadline: Instant { min(electionDeadline, campaign.requests.next) }
}

/// "Upon election: send initial empty AppendEntries RPCs (heartbeat) to each server; repeat during
/// idle periods to prevent election timeouts (§5.2)" (Figure 2, Leaders).
public struct Leader: Hashable, Sendable {
    /// When it was elected.
    var since: Instant

    /// Why it was elected.
    public internal(set) var cause: ElectionCause

    /// When every lease of an earlier leader has expired (see <doc:Safety>).
    var leaseFreeFrom: Instant

    /// The progress of each other peer; one that is added during the term comes last.
    var followers: [Progress]

    /// Whether it was elected although it does not want to lead, because only it had its log.
    var isCaretaker = false

    /// How this leader judges its own hearing.
    var failureDetector = FailureDetector.off

    var transfer: LeadershipTransfer?

    /// How many rounds in a row a majority has answered too late to renew the lease in time.
    var lateRounds = 0

    /// The progress of this follower; `nil` if it is not one of the other members.
    subscript(follower: NodeID) -> Progress? {
        get { followers.first { $0.peer == follower } }
        set {
            guard let newValue, let index = followers.firstIndex(where: { $0.peer == follower })
            else { return }
            followers[index] = newValue
        }
    }

    /// The next instant at which there is something to do: the next heartbeat at the latest.
    func deadline(heartbeat: Instant) -> Instant {
        followers.reduce(heartbeat) { $0.orEarlier($1.resendAt) }
            .orEarlier(failureDetector.deadline).orEarlier(transfer?.deadline)
    }
}

struct LeadershipTransfer: Hashable, Sendable {
    /// The follower that should take over.
    var target: NodeID

    /// Whether the leader chose the target itself, so that it may choose a better one.
    let isOwnChoice: Bool

    /// The followers that had the order before, and did not take over.
    var passedOver: [NodeID] = []

    /// When the current target was first sent the order.
    var since: Instant

    /// When the leader gives up and steps down.
    var limit: Instant

    var nextRequest: Instant

    /// Whether any follower was sent the order yet.
    var isTold = false

    let order: TimeoutNow
}

/// The role of a peer, together with the state that only this role needs.
///
/// "Each server is in one of three states: leader, follower, or candidate" (§5.1).
public enum Role: Hashable, Sendable {
    case follower(Follower)
    case candidate(Candidate)
    case leader(Leader)

    /// The follower's state, which can be modified in place.
    ///
    /// It is `nil` if the peer has another role.
    var follower: Follower? {
        get { if case .follower(let follower) = self { follower } else { nil } }
        set { if let newValue { self = .follower(newValue) } }
    }

    /// The candidate's state, which can be modified in place.
    ///
    /// It is `nil` if the peer has another role.
    var candidate: Candidate? {
        get { if case .candidate(let candidate) = self { candidate } else { nil } }
        set { if let newValue { self = .candidate(newValue) } }
    }

    /// The leader's state, which can be modified in place.
    ///
    /// It is `nil` if the peer has another role.
    var leader: Leader? {
        get { if case .leader(let leader) = self { leader } else { nil } }
        set { if let newValue { self = .leader(newValue) } }
    }
}

/// The state of a follower, whose job is to "respond to RPCs from candidates and leaders" (Figure
/// 2, Followers).
public struct Follower: Hashable, Sendable {
    /// What a follower knows about the leader of its current term.
    enum LeaderStatus: Hashable, Sendable {
        /// The follower has heard from the leader of the current term.
        case following(PerLeaderFollowerState)

        /// The follower knows of no leader in the current term.
        ///
        /// It may still remember the leader of an earlier term, in one of two ways:
        ///
        /// - `suspected` is a former leader that seems to have failed. No vote is expected from it.
        /// - `unheard` is a former leader that has not confirmed yet that it stepped down. Once it
        ///   does, this follower schedules an early election.
        case leaderless(suspected: NodeID?, unheard: NodeID?)
    }

    var leaderStatus = LeaderStatus.leaderless(suspected: nil, unheard: nil)
    var timer: ElectionTimer
    var failureDetector = FailureDetector.off

    /// When the leader's silence will have lasted long enough for a suspicion.
    ///
    /// The value applies only while this follower probes the leader.
    var endOfToleratedSilence = Instant.zero

    /// The pre-vote that this follower is conducting, or `nil` if none is in progress.
    var preVote: Campaign?

    /// The last time at which this follower heard from a leader.
    ///
    /// After a restart, the time of startup counts as such a contact.
    var lastContact: Instant?

    /// The round-trip time to the leader, as measured by the leader.
    ///
    /// It is `nil` until a measurement is available.
    ///
    /// After a lost election or a restart, it is the round-trip time to the slowest peer that
    /// replied.
    var roundTrip: Duration?

    /// How much later than scheduled the leader's recent heartbeats have arrived.
    var jitter: Duration = .zero

    /// The probes with which a restarted peer asks the other peers whether they have a leader.
    ///
    /// It is `nil` once the peer has heard from a leader or has stopped asking.
    var postRestartProbing: PostRestartProbing?

    /// Whether this peer has to run for election even if it does not want to lead, because it has
    /// entries that a candidate lacks.
    var isNeededAsCandidate = false

    init(timer: ElectionTimer) { self.timer = timer }

    /// The leader of the current term, or `nil` if this peer has not heard from one.
    public var leader: NodeID? { following?.leader }

    /// The reason why the current leader was elected, or `nil` if the leader has not reported one.
    public var cause: ElectionCause? { following?.cause }

    /// What this follower tracks about its current leader, or `nil` if no leader is known.
    ///
    /// The value can be modified in place.
    var following: PerLeaderFollowerState? {
        get { if case .following(let following) = leaderStatus { following } else { nil } }
        set { if let newValue { leaderStatus = .following(newValue) } }
    }

    /// The former leaders that this follower remembers while the current term has no known leader.
    ///
    /// `suspected` seems to have failed, and `unheard` has not confirmed yet that it stepped down.
    /// Both are `nil` once the current term has a known leader.
    var formerLeaders: (suspected: NodeID?, unheard: NodeID?) {
        get {
            if case .leaderless(let suspected, let unheard) = leaderStatus {
                (suspected, unheard)
            } else {
                (nil, nil)
            }
        }
        set {
            guard leader == nil else { return }
            leaderStatus = .leaderless(suspected: newValue.suspected, unheard: newValue.unheard)
        }
    }

    /// Starts to follow `leader` in the current term, and forgets what was known about earlier
    /// leaders.
    mutating func follow(_ leader: NodeID) {
        following = PerLeaderFollowerState(leader: leader)
        lastContact = nil
        roundTrip = nil
    }

    /// Restarts the election timer with a new random timeout, and cancels any pre-vote or early
    /// election.
    mutating func resetElectionTimer(_ timing: Timing, _ step: inout Step) {
        timer = step.makeElectionTimer(timing)
        preVote = nil
    }

    /// The next time at which one of this follower's timers expires.
    var deadline: Instant {
        timer.expiry.orEarlier(failureDetector.deadline).orEarlier(preVote?.requests.nextSendTime)
            .orEarlier(postRestartProbing?.requests.nextSendTime).orEarlier(
                following?.gap?.deadline)
    }
}

/// The state that a follower keeps about its current leader, and discards when the term ends.
struct PerLeaderFollowerState: Hashable, Sendable {
    let leader: NodeID
    var cause: ElectionCause?

    /// Whether the leader has proved to be alive after a "connection refused" error.
    var hasSeenFalseRefusal = false

    /// The index up to which this follower's log is known to match the leader's log.
    var matchIndex = LogIndex.zero

    /// Entries that arrived before their predecessors, keyed by the position of the entry that they
    /// follow.
    var earlyEntries: [LogPosition: [LogEntry]] = [:]

    /// The hole in the data from the leader, or `nil` if nothing is missing.
    ///
    /// A hole appears when a request arrives before an earlier one, and the follower then waits for
    /// the earlier request.
    var gap: ReplicationGap?

    /// The commit index that the leader last reported.
    var leaderCommit = LogIndex.zero

    /// A committed entry that this follower lacks, or `nil` if it has all committed entries.
    ///
    /// The follower tracks this entry to measure how far it lags behind the leader.
    var missingCommittedEntry: MissingCommittedEntry?

    /// The reply that this follower sends to the leader once the new entries are on its disk, or
    /// `nil` if no reply is waiting.
    var deferredReply: DeferredReply?
}

/// The state of a candidate, which is a peer that has started an election (Figure 2, Candidates).
public struct Candidate: Hashable, Sendable {
    var campaign: Campaign

    /// Whether the candidate's vote for itself is on its disk.
    ///
    /// The candidate cannot win before then.
    var hasSavedVote = false

    /// The time at which this election times out.
    var electionDeadline: Instant

    /// The former leader's request that started this election (dissertation §3.10), or `nil` if the
    /// election is not part of a leadership transfer.
    var transfer: TimeoutNow?

    /// The time by which all earlier leases will have expired, as far as this candidate and its
    /// voters know.
    var leaseFreeFrom: Instant

    /// The slowest round-trip time that was known before this election, either to the former leader
    /// or from the pre-vote.
    var roundTrip: Duration

    /// The slowest round-trip time that was measured during this election or before it.
    var slowestRoundTrip: Duration { max(roundTrip, campaign.slowestReply) }

    var deadline: Instant { min(electionDeadline, campaign.requests.nextSendTime) }
}

/// The state of a leader, which replicates its log and sends heartbeats "to prevent election
/// timeouts (§5.2)" (Figure 2, Leaders).
public struct Leader: Hashable, Sendable {
    /// The time at which this leader won its election.
    var electionTime: Instant

    /// The reason why this leader's election was started.
    public internal(set) var cause: ElectionCause

    /// The time by which the leases of all earlier leaders will have expired (see <doc:Safety>).
    var leaseFreeFrom: Instant

    /// The replication progress of each other peer.
    ///
    /// A peer that joins during the term is added at the end.
    var followers: [Progress]

    /// Whether this leader was elected only because no other peer had an up-to-date log.
    ///
    /// Such a leader does not want to lead, and hands over as soon as it can.
    var isCaretaker = false

    /// The detector with which this leader notices that it is no longer answered.
    var failureDetector = FailureDetector.off

    /// The peers that have answered the failure detector's current probes in time.
    var probeRespondents: Set<NodeID> = []

    /// Whether no majority has answered this leader's latest heartbeats and probes in time.
    var isOutOfTouch = false

    var renewals: LeaseRenewals

    /// Whether this leader's voters were slow to answer, and its lease has never been renewed
    /// promptly since.
    var hasAlwaysBeenSlow = false

    /// The leadership transfer that is in progress, if any.
    var transfer: LeadershipTransfer?

    /// The number of consecutive heartbeat rounds that a majority answered too late to renew the
    /// lease in time.
    var lateRounds = 0

    /// The replication progress of the given follower, or `nil` if the leader does not replicate to
    /// that peer.
    subscript(follower: NodeID) -> Progress? {
        get { followers.first { $0.peer == follower } }
        set {
            guard let newValue, let index = followers.firstIndex(where: { $0.peer == follower })
            else { return }
            followers[index] = newValue
        }
    }

    /// Returns the next time at which one of this leader's timers expires, which is no later than
    /// `heartbeat`.
    func nextTimerDeadline(heartbeat: Instant) -> Instant {
        followers.reduce(heartbeat) { $0.orEarlier($1.resendAt) }
            .orEarlier(failureDetector.deadline).orEarlier(transfer?.deadline)
    }
}

/// The state of a leader's attempt to hand its leadership over to a follower (dissertation §3.10).
struct LeadershipTransfer: Hashable, Sendable {
    /// The follower that should take over.
    var target: NodeID

    /// Whether the leader chose the target itself, in which case it may switch to a better target.
    let isTargetChosenByLeader: Bool

    /// The followers that were the target earlier in this transfer, and did not take over.
    var earlierTargets: [NodeID] = []

    /// The time at which the leader began to send `TimeoutNow` to the current target.
    var firstRequestTime: Instant

    /// The time at which the leader gives up on the transfer and steps down.
    var giveUpTime: Instant

    var nextRequestTime: Instant

    /// Whether the leader has sent `TimeoutNow` to any follower yet.
    var hasSentRequest = false

    /// The template for the `TimeoutNow` requests of this transfer.
    ///
    /// The remaining lease time is filled in each time that a request is sent.
    let request: TimeoutNow
}

/// One peer of a Raft cluster, as a value: everything in Figure 2 that it takes to elect a leader,
/// to lead and to follow.
///
/// Nothing happens by itself. A shell calls ``handle(_:at:using:)`` when a message arrives or when
/// ``deadline`` is reached. It saves what the ``Output`` asks it to save, and then sends the
/// messages. Time, randomness, network and disk are all arguments or results, so the same value
/// runs in the daemon, in the simulator and in the explorer.
public struct RaftNode: Hashable, Sendable {
    /// The id of this peer.
    public let id: NodeID

    /// All peers of the cluster, including this one.
    public internal(set) var membership: Membership

    /// The timeouts and intervals.
    public internal(set) var timing: Timing

    /// How much of the log fits into one request.
    public let limits: ReplicationLimits

    /// The other peers, in the order of their ids.
    public internal(set) var others: [NodeID]

    /// The peers that get the log, although they do not vote: "non-voting members" (§6).
    package internal(set) var learners: [NodeID] = []

    /// Whether this peer neither votes nor leads, because its cluster may not be the only one.
    package internal(set) var isBarred = false

    /// The disks and the record; `nil` if this peer knows its members only by their ids.
    var roster: Roster?

    /// What this peer's disk can do.
    package internal(set) var storage = Storage.writable

    /// Whether the id in this peer's vote still names the disk that got the vote.
    ///
    /// Under one record, an id has one disk.
    var isVoteRepeatable = true

    /// The term in which this peer may serve although it is drained: the next after its own.
    var reclaimedTerm: Term?

    /// "Persistent state on all servers" (Figure 2): the term and the vote.
    public internal(set) var durable: DurableState

    /// "Log entries; each entry contains command for state machine, and term when entry was
    /// received by leader (first index is 1)" (Figure 2).
    public internal(set) var log: Log

    /// The newest snapshot that this peer has (§7).
    public internal(set) var snapshot: Snapshot?

    /// A snapshot that this term's leader is sending; another leader may have other bytes for it.
    var incoming: IncomingSnapshot?

    /// The changes that this peer asked to save and that may not be on the disk yet, in order.
    var unsaved: [DurableChange] = []

    /// How many changes this peer has asked to save.
    ///
    /// No number is used twice: a write that found the disk full keeps its number, and may end long
    /// after this peer has stopped waiting for it.
    var changeCount = 0

    /// "Index of highest log entry known to be committed" (Figure 2).
    public internal(set) var commitIndex: LogIndex

    /// The role of this peer, with the state that only this role needs.
    public internal(set) var role: Role

    /// The questions of a peer without voting rights, until it has them.
    var recovery: Recovery?

    /// Whether this peer has learned that the cluster is new, and has not entered a term since.
    package internal(set) var isBootstrapping = false

    /// Whether a majority of empty peers is a new cluster; if not, this peer only joins one.
    package internal(set) var mayBootstrap = true

    /// When this peer may send the next heartbeats if it leads.
    var heartbeats: HeartbeatSchedule

    /// Until when this peer does not stand for election, at its own request.
    var cooldownUntil = Instant.zero

    /// Whether this peer does not want to lead, until it is told otherwise.
    public internal(set) var isDrained = false

    /// When this peer last acknowledged a message of a leader, perhaps just before its start.
    var lastAcknowledged: Instant?

    /// A promise of an earlier incarnation that may outlast this incarnation's election timeout,
    /// until it ends.
    var earlierPromise: EarlierPromise?

    /// The current incarnation of the process; replies count only if they answer its requests.
    var incarnation: Incarnation

    /// How long a client or a service may still rely on a lease of this peer, whatever it does.
    package var leaseUse = LeaseUse.until(.zero)

    /// How well this peer's service would work if it led; the owner keeps it current.
    package var fitness = Fitness()

    /// The last entry that this peer acknowledges for now, because its state machine is far behind.
    ///
    /// The leader then stops sending, as it does for a slow disk. The owner keeps this current.
    package var lastAcceptable: LogIndex?

    /// Whether the present flush has taken longer than a heartbeat interval.
    ///
    /// The owner keeps this current.
    package var isFlushSlow = false

    /// How many elections in a row this peer has lost.
    var failedElections = 0

    private let inPlace = InPlace()

    /// Starts a peer with the state that it saved before.
    ///
    /// A peer that remembers anything may have acknowledged a leader just before it stopped. That
    /// is a promise: it votes for nobody until it hears a leader, or until the minimum election
    /// timeout has passed (dissertation §4.2.3). A peer with an empty disk cannot know its
    /// promises, and asks the others first (see ``VotingRights``).
    ///
    /// The generator must yield different numbers in each incarnation of a peer. Otherwise, a reply
    /// to a request of an earlier incarnation may count in this one.
    ///
    /// - Precondition: the membership contains the peer, and the log begins after the snapshot.
    public init(
        _ id: NodeID, in membership: Membership, timing: Timing, limits: ReplicationLimits,
        restoring durable: DurableState, log: Log, snapshot: Snapshot? = nil, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        precondition(membership.contains(id), "peer \(id) is a member of its cluster")
        precondition(snapshot?.last ?? log.base == log.base, "a log begins after its snapshot")
        var chance = SplitMix64(seed: generator.next())
        self.id = id
        self.membership = membership
        self.timing = timing
        self.limits = limits
        self.durable = durable
        self.log = log
        self.snapshot = snapshot
        commitIndex = log.base.index
        others = membership.members.filter { $0 != id }
        heartbeats = HeartbeatSchedule(
            from: durable.isEmpty ? now : now + timing.heartbeatPeriod, followers: others.count,
            timing)
        var follower = Follower(electionDeadline: now + chance.draw(from: timing.electionTimeout))
        follower.lastContact = durable.isEmpty ? nil : now
        if timing.isProbing, durable.votingRights != nil {
            follower.inquiry = RestartInquiry(requests: RequestSchedule(at: now), missing: others)
        }
        role = .follower(follower)
        lastAcknowledged = now
        recovery = durable.votingRights == nil ? Recovery(at: now) : nil
        incarnation = Incarnation(epoch: chance.next())
    }

    /// The sequence number of a request that this peer sends at this instant.
    package func sequence(at instant: Instant) -> UInt64 { incarnation.sequence(at: instant) }

    /// When this peer sent the request with this number.
    package func instant(of sequence: UInt64) -> Instant { incarnation.instant(of: sequence) }

    /// When the shell should next send ``Event/clockAdvanced``.
    public var deadline: Instant {
        let next =
            switch role {
            case .follower(let follower): follower.deadline
            case .candidate(let candidate): candidate.deadline
            case .leader(let leader): leader.deadline(heartbeat: heartbeats.deadline)
            }
        return next.orEarlier(recovery?.requests.next).orEarlier(earlierPromise?.deadline)
    }

    /// The leader of this term, if this peer knows it; it may be this peer itself.
    public var leader: NodeID? { isLeader ? id : role.follower?.leader }

    /// Whether this peer leads, or has heard its leader within the shortest election timeout.
    package func hearsLeader(at now: Instant) -> Bool {
        leader != nil
            && now < (role.follower?.lastContact ?? now) + timing.electionTimeout.lowerBound
    }

    /// Why that leader was elected, if known.
    public var cause: ElectionCause? { role.leader?.cause ?? role.follower?.cause }

    /// Whether this peer leads.
    public var isLeader: Bool { if case .leader = role { true } else { false } }

    /// Whether this peer has neither a term, a vote nor a record.
    package var isEmpty: Bool { !hasRecord && durable.isEmpty }

    /// Takes one step: handles an event, and returns everything that follows from it.
    ///
    /// The peer's clock shows `now`, never earlier than in the previous step. The generator is the
    /// source of random election timeouts.
    public mutating func handle(
        _ event: Event, at now: Instant, using generator: inout some RandomNumberGenerator
    ) -> Output {
        let chance = SplitMix64(seed: generator.next())
        var step = Step(at: now, in: incarnation, timing, chance)
        let before = durable
        switch event {
        case .clockAdvanced: advanceClock(&step)
        case .received(let message, let peer, let sequence):
            step.sequence = sequence
            receive(message, from: peer, nil, &step)
        case .connectionRefused(let peer): handleConnectionRefused(by: peer, &step)
        case .transferRequested(let target): startTransfer(to: target, &step)
        case .electionCooldown(let span):
            cooldownUntil = max(cooldownUntil, now + span)
            if now < cooldownUntil { abandonCampaign(&step) }
        case .willingness(let isWilling): setDrained(!isWilling, &step)
        case .firstRunVouched: takeVotingRights(&step)
        case .promisesForgotten:
            forgetPromises(&step)
            followRecord(&step)
        case .persisted(let change): notePersisted(change, &step)
        case .proposed(let command): propose([command], &step)
        case .proposedTogether(let commands): propose(commands, &step)
        case .snapshotTaken(let snapshot): takeSnapshot(snapshot, &step)
        }
        return finish(&step, since: before)
    }

    /// Ends a step, and asks to save what it has changed.
    mutating func finish(_ step: inout Step, since before: DurableState) -> Output {
        if durable != before || step.log != nil || step.snapshot != nil {
            step.output.durableChange = beginSaving(
                DurableChange(
                    state: durable == before ? nil : durable, snapshot: step.snapshot, log: step.log
                ))
        }
        return step.output
    }
}

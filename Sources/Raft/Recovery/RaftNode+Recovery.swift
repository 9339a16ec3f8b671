/// The questions of a peer that may not vote yet, and the replies so far.
struct Recovery: Hashable, Sendable {
    /// When to ask, beginning at the start of the peer.
    var requests: RequestSchedule

    var replies: [NodeID: Reply] = [:]

    /// The peers that asked since the last request, and were asked back.
    private var askedBack: Set<NodeID> = []

    /// The peers whose hosts refused a question.
    var refusing: Set<NodeID> = []

    /// The peers that the last log line reported as missing.
    var awaited: [NodeID] = []

    /// Why a peer does not vote although it remembers its promises; `nil` if it has forgotten them.
    let doubt: MembersDoubt?

    /// The part of a reply that matters.
    struct Reply: Hashable, Sendable {
        let term: Term
        let lastLog: LogPosition
        let isEmpty: Bool
    }

    init(at now: Instant, _ doubt: MembersDoubt? = nil) {
        requests = RequestSchedule(at: now)
        requests.pause = RequestSchedule.startPause
        self.doubt = doubt
    }

    func lacks(_ peer: NodeID) -> Bool { replies[peer] == nil }

    /// Whether to ask back at once, because the peer may have started after the last question; but
    /// only once: two distant peers must not do that forever.
    mutating func asksBack(_ peer: NodeID, at now: Instant) -> Bool {
        let mayBeLost =
            refusing.contains(peer) || now >= requests.started + RequestSchedule.firstPause
        return lacks(peer) && mayBeLost && askedBack.insert(peer).inserted
    }

    mutating func noteSent(at now: Instant) {
        askedBack = []
        requests.noteSent(at: now, longestPause: Timing.recoveryPause)
    }

    /// Whether this peer and all that have answered it are empty.
    func looksNew(to node: RaftNode) -> Bool {
        node.durable.isEmpty && replies.values.allSatisfy(\.isEmpty)
    }

    /// The voting rights that the replies allow a peer in this state; `nil` if there are too few.
    ///
    /// If a majority is empty, this peer included, it has never elected anybody. So the cluster is
    /// new, unless a reply says otherwise. In all other cases, *all* others must have answered. A
    /// candidate that this peer voted for is among them, and was in that term by then (see
    /// <doc:Safety>).
    func votingRights(of node: RaftNode) -> VotingRights? {
        let state = node.durable
        let log = node.log
        if looksNew(to: node), !node.mayBootstrap { return nil }
        if looksNew(to: node), node.membership.isQuorum(where: { $0 == node.id || !lacks($0) }) {
            return .unlimited
        }
        guard !node.others.contains(where: lacks) else { return nil }
        return VotingRights(
            floor: replies.values.map(\.term).reduce(state.term, max),
            log: replies.values.map(\.lastLog).reduce(log.last, max))
    }
}

extension RaftNode {
    /// Asks the peers that have not answered yet, if it is time to ask again.
    mutating func askForRecovery(_ step: inout Step) {
        guard let recovery, step.now >= recovery.requests.next else { return }
        reportAwaitedPeers(&step)
        self.recovery?.noteSent(at: step.now)
        // A peer that only joins has to learn when the others have founded a cluster.
        let asksAll = !mayBootstrap && recovery.looksNew(to: self)
        for peer in others where asksAll || recovery.lacks(peer) { probe(peer, &step) }
        settleRecovery(&step)
    }

    /// The peers whose replies this peer needs before it may vote; empty if it may vote.
    public var awaitedPeers: [NodeID] {
        mayVote ? [] : others.filter { recovery?.lacks($0) ?? false }
    }

    /// Whether it waits for the peer's reply to a probe, and repeats the probe by itself.
    package func isAsking(_ peer: NodeID) -> Bool { recovery?.lacks(peer) ?? false }

    /// Reports the missing peers after about a second, and again whenever they change.
    private mutating func reportAwaitedPeers(_ step: inout Step) {
        let awaited = awaitedPeers
        guard !awaited.isEmpty, let recovery, recovery.requests.pause >= Timing.recoveryPause,
            recovery.awaited != awaited
        else { return }
        self.recovery?.awaited = awaited
        step.observe(.votingRightsAwaited(awaited))
    }

    /// Takes the operator's word that this peer has forgotten no promise.
    ///
    /// As long as it is empty, it says so to the others, like a bootstrapping peer.
    mutating func takeVotingRights(_ step: inout Step) {
        guard recovery != nil else { return }
        recovery = nil
        isBootstrapping = durable.isEmpty
        if !isBootstrapping, durable.votingRights == nil { durable.grantVotingRights(.unlimited) }
        step.observe(.votingRightsVouched)
    }

    /// Allows or forbids a bootstrap; one that is under way ends if it is forbidden.
    mutating func allowBootstrap(_ isAllowed: Bool, _ step: inout Step) {
        mayBootstrap = isAllowed
        guard isBootstrapping, !isAllowed else { return }
        recovery = Recovery(at: step.now)
        isBootstrapping = false
        abandonCampaign(&step)
    }

    /// Counts a reply to a request that this peer sent since its start.
    mutating func handleRecoveryReply(_ reply: Probe.Reply, from peer: NodeID, _ step: inout Step) {
        guard let recovery, let asked = step.asked, asked >= recovery.requests.started
        else { return }
        self.recovery?.replies[peer] = Recovery.Reply(
            term: reply.term, lastLog: reply.lastLog, isEmpty: reply.isEmpty)
        settleRecovery(&step)
    }

    private mutating func settleRecovery(_ step: inout Step) {
        let votingRights = recovery?.votingRights(of: self)
        if let doubt = recovery?.doubt {
            if let votingRights, doubt == .settledByAll { narrowVotingRights(votingRights, &step) }
            return
        }
        let wasBootstrapping = isBootstrapping
        isBootstrapping = votingRights == .unlimited
        if wasBootstrapping, !isBootstrapping { abandonCampaign(&step) }
        if isBootstrapping {
            if !wasBootstrapping { step.observe(.bootstrapped) }
            // All peers are there, and there is no leader to wait for. A peer that is still missing
            // gets an election timeout to bootstrap, too. After the first election, it would need
            // the replies of *all* others.
            if !others.contains(where: isAsking) {
                recovery = nil
                let turn = turn(after: nil, &step)
                role.follower?.timer.turn = turn
            }
        } else if let votingRights {
            recovery = nil
            durable.grantVotingRights(votingRights)
            // This peer may have led until a moment ago, and sent heartbeats that it has forgotten.
            // The pause keeps it within the limit of ten a second.
            heartbeats.hold(until: step.now + timing.heartbeatPeriod)
            step.observe(.votingRightsRecovered(above: votingRights.floor))
        }
    }

    /// Whether this peer may vote at all, because it has voting rights.
    public var mayVote: Bool { votingRights != nil }

    /// The voting rights of this peer; `nil` while it does not know them or does not rely on them.
    ///
    /// A bootstrapping peer saves them only when it enters a term. Until then, it is empty and says
    /// so. Otherwise, the second peer to bootstrap would never find a majority of empty peers.
    var votingRights: VotingRights? {
        guard !isDoubtingMembers else { return nil }
        return durable.votingRights ?? (isBootstrapping ? .unlimited : nil)
    }

    /// Enters a later term, which ends a bootstrap and the transfer of a snapshot.
    mutating func advance(to term: Term) {
        if isBootstrapping {
            durable.grantVotingRights(.unlimited)
            recovery = nil
            isBootstrapping = false
            // A bootstrapping peer has not acknowledged any leader so far.
            lastAcknowledged = nil
        }
        incoming = nil
        durable.advance(to: term)
    }
}

/// Why the configured set of peers may be outdated.
///
/// It differs by more than one peer from the set in which this peer last led or followed. So a
/// majority of one set and a majority of the other may have no peer in common.
package enum MembersDoubt: Hashable, Sendable {
    /// The removed peers are no majority of the remembered set. If all configured peers agree, no
    /// other peer can lead.
    case settledByAll
    /// The removed peers are a majority of the remembered set, and may have a leader.
    case settledByLeader
}

extension RaftNode {
    /// Whether this peer does not vote because its set of peers may be outdated.
    package var isDoubtingMembers: Bool { abstains(because: .outdatedFile) }

    /// Stops voting until this peer hears a leader of this set, or until the operator vouches for
    /// the set.
    ///
    /// In some cases, it is enough that all others have answered (``MembersDoubt``).
    package mutating func doubtMembers(_ doubt: MembersDoubt, at now: Instant) {
        if recovery == nil { recovery = Recovery(at: now, doubt) }
    }

    /// Votes again after all others answered, but only above everything that they know: a majority
    /// of another set may have decided something without this peer.
    private mutating func narrowVotingRights(_ votingRights: VotingRights, _ step: inout Step) {
        recovery = nil
        let log = max(votingRights.log, durable.votingRights?.log ?? .zero)
        durable.narrowVotingRights(to: VotingRights(floor: votingRights.floor, log: log))
        step.observe(.votingRightsRecovered(above: votingRights.floor))
    }

    /// Continues as if the disk were empty, because it went back to an earlier state, since which
    /// this peer may have promised anything.
    mutating func forgetPromises(_ step: inout Step) {
        guard !isLeader, durable.votingRights != nil else { return }
        abandonCampaign(&step)
        durable.narrowVotingRights(to: nil)
        recovery = Recovery(at: step.now)
        askForRecovery(&step)
    }
}

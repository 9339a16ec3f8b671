/// The state of a peer that is probing the other peers in order to gain the right to vote.
///
/// A peer with an empty disk cannot know whether it is new or has lost its data, so it must not
/// vote until it has learned what it may have promised.
///
/// Suppose that in a cluster of three, peer 2 votes for peer 1 in term 5, and then loses its disk.
/// If it came back and voted for peer 3 in the same term, peers 1 and 3 would each have two votes,
/// and term 5 would have two leaders. Instead peer 2 probes both other peers. Peer 1 replies that
/// it is in term 5 and that its log ends with entry 40. From then on, peer 2 votes only in term 6
/// or later, and only for logs that are at least as up to date as that of peer 1.
///
/// A peer gains its voting rights in one of two ways:
///
/// - Enough peers for the ``BootstrapRule`` have empty disks, and so does every peer that has
///   replied. The cluster is new, so there are no promises to keep.
/// - All other peers have replied. The peer may then vote above the highest term in the replies.
///
/// The same probing is used after a disk was rolled back, and when the cluster file may be outdated
/// (see `MembershipMismatch`).
struct VotingRightsRecovery: Hashable, Sendable {
    /// The schedule for repeating the probes.
    var requests: RequestSchedule

    var replies: [NodeID: ProbeReplySummary] = [:]

    /// The peers that have been probed in response to their own probes.
    ///
    /// Each peer gets at most one such probe per round.
    private var probedInReturn: Set<NodeID> = []

    /// The peers whose machines have refused a probe, because no process was listening.
    var refusingPeers: Set<NodeID> = []

    /// The peers that were last reported in the log as not having replied.
    var reportedMissingPeers: [NodeID] = []

    /// How the configured members differ from the remembered ones, if that difference keeps this
    /// peer from voting.
    ///
    /// The value is `nil` if the peer does not vote because it may have forgotten its votes.
    let mismatch: MembershipMismatch?

    /// The parts of a probe reply that determine the voting rights.
    struct ProbeReplySummary: Hashable, Sendable {
        let term: Term
        let lastLog: LogPosition
        let isEmpty: Bool

        /// How many times the peer has been probed again since this reply.
        var age = 0
    }

    /// For how many rounds of probes a reply counts while the peer waits to bootstrap a cluster.
    ///
    /// That is about two seconds. Suppose that peer 1 starts without its volume, replies that it is
    /// empty, and is stopped to get the volume back. If peers 2 and 3 kept that reply until they
    /// were allowed to bootstrap, they would create a second cluster.
    private static let maximumReplyAge = 4

    init(at now: Instant, _ mismatch: MembershipMismatch? = nil) {
        requests = RequestSchedule(at: now)
        requests.backoff = RequestSchedule.startupBackoff
        self.mismatch = mismatch
    }

    func lacksReply(from peer: NodeID) -> Bool { replies[peer] == nil }

    /// Returns whether to probe `peer` immediately, because a probe from it has just arrived.
    ///
    /// `peer` may have started only recently and missed the last probe. This method returns true at
    /// most once per peer and round. Otherwise two distant peers could keep probing each other
    /// forever.
    mutating func shouldProbeInReturn(_ peer: NodeID, at now: Instant) -> Bool {
        let mayBeLost =
            refusingPeers.contains(peer)
            || now >= requests.firstSendTime + RequestSchedule.initialBackoff
        return lacksReply(from: peer) && mayBeLost && probedInReturn.insert(peer).inserted
    }

    mutating func scheduleNextProbeRound(at now: Instant) {
        probedInReturn = []
        requests.scheduleRetry(after: now, maxBackoff: Timing.maxRecoveryBackoff)
    }

    /// Drops the replies of the peers that have not replied again for several rounds.
    mutating func expireReplies() {
        replies = replies.compactMapValues { reply in
            var reply = reply
            reply.age += 1
            return reply.age > Self.maximumReplyAge ? nil : reply
        }
    }

    /// Returns whether the cluster appears to be new, because this peer and all peers that have
    /// replied have empty disks.
    func clusterAppearsNew(to node: RaftNode) -> Bool {
        node.durable.isEmpty && replies.values.allSatisfy(\.isEmpty)
    }

    /// Returns the voting rights that the replies so far justify, or `nil` if more replies are
    /// needed.
    ///
    /// While every reply shows an empty disk, the ``BootstrapRule`` says how many replies make the
    /// cluster new. In every other case, *all* other peers must have replied. Any candidate that
    /// this peer voted for is among them, and has already reached the term of that vote (see
    /// <doc:Safety>).
    ///
    /// Replies from a majority would not be enough. Suppose that there are five peers, and that
    /// peer 2 votes for peer 1 in term 5 while the other requests of peer 1 are delayed. Peer 2
    /// loses its disk, and hears from peers 3, 4 and 5, which are all still in term 4. If it
    /// settled for these replies, it could elect peer 3 in term 5 together with peer 4. Then peer 5
    /// receives the delayed request and votes for peer 1, which now has three votes in term 5 as
    /// well.
    func votingRights(of node: RaftNode) -> VotingRights? {
        let state = node.durable
        let log = node.log
        if clusterAppearsNew(to: node) {
            return satisfiesBootstrapRule(of: node) ? .unlimited : nil
        }
        guard !node.others.contains(where: lacksReply) else { return nil }
        return VotingRights(
            floor: replies.values.map(\.term).reduce(state.term, max),
            log: replies.values.map(\.lastLog).reduce(log.last, max))
    }

    private func satisfiesBootstrapRule(of node: RaftNode) -> Bool {
        switch node.bootstrapRule {
        case .never: false
        case .allPeers: !node.others.contains(where: lacksReply)
        case .majority: node.membership.isQuorum { $0 == node.id || !lacksReply(from: $0) }
        }
    }
}

/// Which peers must have empty disks before a peer creates a new cluster.
package enum BootstrapRule: Hashable, Sendable {
    /// The peer only joins a cluster that exists.
    case never
    /// Every peer, because a silent one may have the data of a cluster.
    case allPeers
    /// A majority of the peers, which cannot have elected a leader unless disks were lost.
    case majority
}

extension RaftNode {
    /// Probes the peers whose replies are still needed for the voting rights, if the next round is
    /// due.
    mutating func probeForVotingRights(_ step: inout Step) {
        guard let recovery, step.now >= recovery.requests.nextSendTime else { return }
        reportAwaitedPeers(&step)
        self.recovery?.scheduleNextProbeRound(at: step.now)
        // The others may create a cluster without this peer, whose rule is stricter than theirs or
        // whose probes are lost. So it keeps probing the peers that have replied too.
        let probesAll = bootstrapRule != .majority && clusterAppearsNew
        if probesAll { self.recovery?.expireReplies() }
        for peer in others where probesAll || recovery.lacksReply(from: peer) {
            sendProbe(peer, &step)
        }
        evaluateRecoveryReplies(&step)
    }

    /// The peers whose replies this peer needs before it may vote.
    ///
    /// The list is empty if this peer already has the right to vote.
    public var awaitedPeers: [NodeID] {
        mayVote ? [] : others.filter { recovery?.lacksReply(from: $0) ?? false }
    }

    /// Whether this peer is probing the others, and has seen only empty disks, including its own.
    package var clusterAppearsNew: Bool { recovery?.clusterAppearsNew(to: self) ?? false }

    /// Returns whether the node is waiting for `peer` to reply to a probe, which the node repeats
    /// on its own.
    package func awaitsProbeReply(from peer: NodeID) -> Bool {
        recovery?.lacksReply(from: peer) ?? false
    }

    /// Reports the peers that have not replied, first after about a second and then whenever the
    /// list changes.
    private mutating func reportAwaitedPeers(_ step: inout Step) {
        let awaited = awaitedPeers
        guard !awaited.isEmpty, let recovery,
            recovery.requests.backoff >= Timing.maxRecoveryBackoff,
            recovery.reportedMissingPeers != awaited
        else { return }
        self.recovery?.reportedMissingPeers = awaited
        step.observe(.votingRightsAwaited(awaited))
    }

    /// Grants voting rights because the operator has guaranteed that this peer has forgotten no
    /// vote or acknowledgement.
    ///
    /// If the disk is empty, the peer behaves as if it were bootstrapping a cluster. It keeps
    /// telling the other peers that its disk is empty.
    mutating func grantVotingRightsVouchedByOperator(_ step: inout Step) {
        guard recovery != nil else { return }
        recovery = nil
        isBootstrapping = durable.isEmpty
        if !isBootstrapping, durable.votingRights == nil { durable.grantVotingRights(.unlimited) }
        step.observe(.votingRightsVouched)
    }

    /// Sets when this peer may bootstrap a new cluster.
    ///
    /// A bootstrap in progress stops, and begins again if new replies satisfy the new rule.
    mutating func setBootstrapRule(_ rule: BootstrapRule, _ step: inout Step) {
        bootstrapRule = rule
        guard isBootstrapping, rule != .majority else { return }
        recovery = VotingRightsRecovery(at: step.now)
        isBootstrapping = false
        abandonCampaign(&step)
    }

    /// Counts a probe reply towards regaining this peer's voting rights.
    ///
    /// The reply is ignored if the probe was sent before the recovery of those rights began.
    mutating func handleRecoveryReply(_ reply: Probe.Reply, from peer: NodeID, _ step: inout Step) {
        guard let recovery, let sendTime = step.requestSendTime,
            sendTime >= recovery.requests.firstSendTime
        else { return }
        self.recovery?.replies[peer] = VotingRightsRecovery.ProbeReplySummary(
            term: reply.term, lastLog: reply.lastLog, isEmpty: reply.isEmpty)
        evaluateRecoveryReplies(&step)
    }

    /// Grants voting rights, or starts or stops bootstrapping, according to the replies so far.
    private mutating func evaluateRecoveryReplies(_ step: inout Step) {
        let votingRights = recovery?.votingRights(of: self)
        if let mismatch = recovery?.mismatch {
            if let votingRights, mismatch == .resolvedByAllReplies {
                resumeVoting(votingRights, &step)
            }
            return
        }
        let wasBootstrapping = isBootstrapping
        isBootstrapping = votingRights == .unlimited
        if wasBootstrapping, !isBootstrapping { abandonCampaign(&step) }
        if isBootstrapping {
            if !wasBootstrapping { step.observe(.bootstrapped) }
            // If all peers have replied, start an election soon, because there is no leader to wait
            // for. If a peer is missing, give it an election timeout to bootstrap as well. After
            // the first election, it would need replies from *all* other peers.
            if !others.contains(where: awaitsProbeReply) {
                recovery = nil
                skipTimeoutAfterStartIfAllowed(&step)
            }
        } else if let votingRights {
            recovery = nil
            durable.grantVotingRights(votingRights)
            // This peer may have been the leader until a moment ago, and may have sent heartbeats
            // that it has forgotten. The delay keeps it within the limit of ten heartbeats a
            // second.
            heartbeats.postpone(until: step.now + timing.heartbeatPeriod)
            step.observe(.votingRightsRecovered(above: votingRights.floor))
        }
    }

    /// Whether this peer has the right to vote, which a peer with an empty disk must first recover.
    public var mayVote: Bool { votingRights != nil }

    /// The voting rights that are in effect for this peer.
    ///
    /// The value is `nil` while the peer is recovering its rights, or while its list of members may
    /// be outdated.
    ///
    /// A peer that is bootstrapping a cluster has its rights only in memory, and saves them when it
    /// enters its first term. Until then it keeps reporting an empty disk. The other peers need
    /// that report, because each of them bootstraps only if it finds enough empty disks.
    var votingRights: VotingRights? {
        guard !mayHaveOutdatedMembers else { return nil }
        return durable.votingRights ?? (isBootstrapping ? .unlimited : nil)
    }

    /// Enters a later term.
    ///
    /// This also completes any bootstrap in progress, and discards any partly received snapshot.
    mutating func advance(to term: Term) {
        if isBootstrapping {
            durable.grantVotingRights(.unlimited)
            recovery = nil
            isBootstrapping = false
            leasePromise.forgetInNewCluster()
        }
        incomingSnapshot = nil
        durable.advance(to: term)
    }
}

/// A dangerous difference between the members in a peer's cluster file and the members that the
/// peer remembers.
///
/// If the two sets differ by more than one peer, a majority of one set does not necessarily overlap
/// a majority of the other. The peer then stops voting, because its cluster file may be outdated.
/// The cases say what allows it to vote again.
package enum MembershipMismatch: Hashable, Sendable {
    /// The peer may vote again once all peers in its cluster file have replied.
    ///
    /// The file omits at most half of the remembered members. The omitted members cannot elect a
    /// leader on their own.
    case resolvedByAllReplies
    /// The peer may vote again only after it hears from a leader, or after the operator vouches for
    /// the cluster file.
    ///
    /// The file omits a majority of the remembered members. The omitted members may have a leader
    /// of their own.
    case resolvedByLeader
}

extension RaftNode {
    /// Whether this peer has stopped voting because the members in its cluster file may be
    /// outdated.
    package var mayHaveOutdatedMembers: Bool { abstains(because: .outdatedClusterFile) }

    /// Stops voting because this peer's cluster file may be outdated.
    ///
    /// Voting resumes when this peer hears from a leader of the configured members, or when the
    /// operator vouches for the cluster file. For some kinds of ``MembershipMismatch``, it is also
    /// enough that all other peers reply.
    package mutating func suspendVoting(for mismatch: MembershipMismatch, at now: Instant) {
        if recovery == nil { recovery = VotingRightsRecovery(at: now, mismatch) }
    }

    /// Resumes voting after all other peers have replied.
    ///
    /// While its cluster file was in doubt, this peer may have missed elections and commits among a
    /// different set of members. So it votes only in terms above those in the replies, and only for
    /// logs that are at least as up to date as those in the replies.
    private mutating func resumeVoting(_ votingRights: VotingRights, _ step: inout Step) {
        recovery = nil
        let log = max(votingRights.log, durable.votingRights?.log ?? .zero)
        durable.narrowVotingRights(to: VotingRights(floor: votingRights.floor, log: log))
        step.observe(.votingRightsRecovered(above: votingRights.floor))
    }

    /// Gives up the voting rights and starts to recover them, because this peer's disk was rolled
    /// back.
    ///
    /// The peer may have promised anything since the restored copy was made, so it proceeds as if
    /// its disk were empty.
    mutating func resetVotingRightsAfterRollback(_ step: inout Step) {
        guard !isLeader, durable.votingRights != nil else { return }
        abandonCampaign(&step)
        // A flush that ends later would otherwise acknowledge the leader without voting rights.
        role.follower?.following?.deferredReply = nil
        durable.narrowVotingRights(to: nil)
        recovery = VotingRightsRecovery(at: step.now)
        probeForVotingRights(&step)
    }
}

package import Raft

/// Decides when a peer should change the members of its cluster, or recover from a lost majority.
///
/// The policy also keeps the peer from voting and leading while a second cluster may exist.
///
/// The work is divided between this policy and `RaftNode`. The policy decides what is desirable. It
/// compares the cluster file (`cluster.json`) with the agreed `MembershipRecord`, and with what the
/// other peers report. The node decides what is safe, so a bug in the policy cannot give a term two
/// leaders. However, bootstrapping and recovering both create a cluster with a new id. Only the
/// policy can prevent that while the old cluster is still alive.
///
/// What the policy does depends on the peer's ``PeerMembershipPhase``:
///
/// - The leader of a cluster without a record writes the first record, once it knows every disk.
/// - A leader whose members differ from its cluster file starts a joint consensus, and later
///   completes it.
/// - A peer without a leader checks whether a majority is lost and the cluster can be recovered.
/// - A peer that hears from a different cluster reports it, and may quarantine itself, which means
///   that it neither votes nor leads.
///
/// The policy performs no I/O. The server reports every datagram that it receives. After each batch
/// of inputs, and at the ``deadline``, the server does three things:
///
/// 1. It calls ``updateLeaderSearch(_:at:)``.
/// 2. It passes the result of ``reconfigurations(for:_:at:)`` to the node.
/// 3. It carries out what ``decideActions(_:_:using:)`` returns.
package struct MembersPolicy: Hashable, Sendable {
    package internal(set) var contacts: [NodeID: PeerContact] = [:]

    /// The known peers that have sent a membership record from a different cluster.
    var conflicts: [NodeID: ClusterConflict] = [:]

    /// The machines that use this cluster's name, but whose messages this peer does not accept.
    var foreignPeerTable = ForeignPeerTable<ForeignPeerState>()

    /// The state of this peer's search for a leader, or `nil` while it has a leader.
    var search: LeaderSearch?

    /// The reason why this leader cannot change the members yet, or `nil` if no change is blocked.
    var blockedChange: BlockedChange?

    /// Whether a leader that is leaving the cluster keeps running the service until a successor can
    /// take over.
    ///
    /// The value is `nil` until this peer has written a membership record as the leader.
    var keepsLeading: Bool?

    /// The time until which the sole member of a cluster waits after startup before it may lead.
    ///
    /// Its cluster file may list other peers, and they may have a newer membership record.
    let startupWaitEnd: Instant

    /// Whether this peer signs its datagrams.
    let hasKeys: Bool

    /// The id of the request that started the last recovery, so that a retransmitted request does
    /// not start another one.
    var recoveryRequest: UInt64?

    /// Whether this peer has already logged that `"bootstrap": false` or a missing key is making it
    /// wait.
    ///
    /// The flag is reset when the peer finds a leader or gets a new membership record.
    var hasReportedBootstrapWait = false

    /// The next time at which the policy has to run even without new input, or `nil` if there is
    /// none.
    package private(set) var deadline: Instant?

    /// How long a single observation of another cluster stays valid, which is long enough to cover
    /// many rounds of probes.
    package static let observationLifetime = Duration.seconds(3)

    /// The progress of a peer's search for a leader, while it neither leads nor hears from one.
    struct LeaderSearch: Hashable {
        let since: Instant

        /// The time since which the peer has been listening for other members without a break.
        ///
        /// It is reset after the process was suspended or the search was idle.
        var listeningSince: Instant

        /// When the event loop last ran.
        var lastIterationTime: Instant

        /// Whether the peer has stopped probing for a leader, because it is neither a member nor
        /// listed in its cluster file.
        var isIdle = false

        /// Whether the search has lasted long enough for several elections to have taken place.
        var isLong = false

        /// The longest interval between two iterations of the event loop during a search.
        ///
        /// If twice this interval passes, the process is assumed to have been suspended.
        static let maximumIterationInterval = Duration.milliseconds(250)
    }

    struct BlockedChange: Hashable {
        let reason: ChangeBlocker

        /// When to log the reason, or `nil` if it has already been logged.
        var reportAt: Instant?
    }

    /// Creates the policy for a node that has just started.
    ///
    /// `isFirstStart` says that the cluster is so new that no other peer can have a record of it.
    package init(for node: RaftNode, hasKeys: Bool, isFirstStart: Bool = false, at now: Instant) {
        self.hasKeys = hasKeys
        let isAlone = node.record?.ids == [node.id] && !node.learners.isEmpty
        startupWaitEnd = isAlone && !isFirstStart ? now + node.contactTimeout : .zero
    }

    /// The reason why this leader cannot change the members yet, or `nil` if no change is blocked.
    package var waitingFor: ChangeBlocker? { blockedChange?.reason }

    /// Returns whether a change of the members is in progress, or whether this peer is the leader
    /// and is waiting to start one.
    package func hasUnfinishedMembershipChange(_ node: RaftNode) -> Bool {
        blockedChange != nil || node.record?.isChanging == true
    }

    var isLeaderless: Bool { search != nil }

    /// Returns whether this peer has been left out of the cluster.
    ///
    /// The membership record must give this peer's disk no vote, and no leader may have contacted
    /// the peer for several election timeouts. The wait is needed because a newcomer has no vote at
    /// first either.
    package func isExcludedFromCluster(_ node: RaftNode) -> Bool {
        search?.isLong == true && node.record?.hasVoter(node.id, disk: node.disk) == false
    }

    /// Returns whether to back up the node's log before saving its new membership record.
    ///
    /// A backup is needed if the cluster recovered from a lost majority without this peer. This
    /// peer's log may then hold the last copy of a committed entry.
    package func needsLogBackup(_ node: RaftNode) -> Bool {
        node.awaitsRecordSave && node.record?.ancestors.isEmpty == false && node.log.last != .zero
    }

    // MARK: Inputs

    /// Records that an iteration of the event loop has started, in order to notice when the process
    /// was suspended.
    ///
    /// Call this before handling the iteration's inputs. A peer without a leader listens for other
    /// members for a while before it concludes that they are gone. A suspended process hears
    /// nothing, and its queued datagrams are stale. So after a long gap between two iterations, the
    /// listening period starts again.
    package mutating func beginEventLoopIteration(at now: Instant) {
        guard let last = search?.lastIterationTime else { return }
        if now > last + LeaderSearch.maximumIterationInterval * 2 { search?.listeningSince = now }
        search?.lastIterationTime = now
    }

    /// Starts, continues or ends the search for a leader, depending on whether the node has one.
    package mutating func updateLeaderSearch(_ node: RaftNode, at now: Instant) {
        if !node.hasOwnRecord { keepsLeading = nil }
        guard node.isLeaderless(at: now) else {
            search = nil
            hasReportedBootstrapWait = false
            return
        }
        var current =
            search ?? LeaderSearch(since: now, listeningSince: now, lastIterationTime: now)
        current.isLong = now >= current.since + node.contactTimeout * 3
        search = current
    }

    /// Updates the policy after the node has switched from the membership record `old` to a new
    /// one.
    package mutating func handleRecordChange(of node: RaftNode, after old: MembershipRecord?) {
        hasReportedBootstrapWait = false
        // After a real change, keep leading for now. A successor that has only just become a member
        // has not said yet whether it is willing to lead.
        keepsLeading = node.hasOwnRecord ? node.record?.version.number != old?.version.number : nil
        guard node.record?.clusterID != old?.clusterID else { return }
        foreignPeerTable = ForeignPeerTable()
        conflicts = [:]
        if old == nil { search = nil }
    }

    // MARK: Outputs

    /// Returns the requests that bring the node's settings in line with this policy.
    ///
    /// The result is nearly always empty.
    package func reconfigurations(for node: RaftNode, _ file: ClusterFile, at now: Instant)
        -> [Reconfiguration]
    {
        var requests: [Reconfiguration] = []
        let mustQuarantine = needsQuarantine(node, at: now)
        if mustQuarantine != node.isQuarantined { requests.append(.quarantined(mustQuarantine)) }
        let rule = mustQuarantine ? .never : bootstrapRule(for: file)
        if !file.mayBootstrap {
            // A peer for which the operator has vouched can be bootstrapping even without
            // permission.
            if node.bootstrapRule != rule || node.isBootstrapping {
                requests.append(.bootstrap(rule))
            }
        } else if node.bootstrapRule != rule, PeerMembershipPhase(of: node) == .empty {
            requests.append(.bootstrap(rule))
        }
        guard node.disk != nil else { return requests }
        // A leaving peer may become the leader if its cluster file lists it again, or if none of
        // the remaining peers gets elected.
        let leads = keepsLeading ?? (file.lists(node.id) || search?.isLong == true)
        if leads != node.leadsWhileLeaving { requests.append(.leadsWhileLeaving(leads)) }
        return requests
    }

    /// Returns whether ``decideActions(_:_:using:)`` can be skipped.
    ///
    /// That is the case if this peer follows a live leader, or if it is the leader and the members
    /// match its cluster file.
    package func hasNothingToDecide(
        _ node: RaftNode, _ file: ClusterFile, _ digest: ConfigurationDigest
    )
        -> Bool
    {
        guard search == nil, blockedChange == nil, deadline == nil, !node.isQuarantined else {
            return false
        }
        guard node.isLeader else { return true }
        return PeerMembershipPhase(of: node) == .member && membersMatchFile(node, file, digest)
    }

    /// Returns the actions that the server should take next, and updates ``deadline``.
    ///
    /// The generator is used to choose a new cluster id.
    package mutating func decideActions(
        _ node: RaftNode, _ context: PolicyContext,
        using generator: inout some RandomNumberGenerator
    ) -> [PolicyDecision] {
        defer { deadline = nextDeadline(of: node, context.file, at: context.now) }
        let leads = node.isLeader && node.storage == .writable
        if !leads { blockedChange = nil }
        updateLeaderSearchIdleFlag(of: node, context.file, at: context.now)
        switch PeerMembershipPhase(of: node) {
        case .empty where isWaitingForKey(node, context.file, at: context.now):
            return reportBootstrapWaitOnce(.awaitsKey)
        case .empty:
            let waits =
                !context.file.mayBootstrap && hasListenedLongEnoughForMembers(node, at: context.now)
            return waits ? reportBootstrapWaitOnce(.awaitsCluster) : []
        case .fixed:
            guard leads, knowsDiskOfEveryPeer(node, at: context.now) else { return [] }
            let planner = MembershipPlanner(self, node, context)
            return [.write(planner.makeFirstRecord(of: context.file.peers, using: &generator))]
        case .member where leads && membersMatchFile(node, context.file, context.digest):
            blockedChange = nil
            return []
        case .member where leads:
            return apply(MembershipPlanner(self, node, context).planNextChange())
        case .changing where leads, .recovering where leads:
            return apply(MembershipPlanner(self, node, context).planEndOfChange())
        case .joining, .member, .changing, .recovering, .removed:
            return recoverUnattended(node, context, using: &generator)
        }
    }

    /// Records whether this peer is currently probing for a leader.
    ///
    /// A peer listens for other members for a while before it concludes that they are gone. That
    /// period starts again when the probing begins. The members send nothing to a removed peer
    /// unless it probes them, so their earlier silence proves nothing.
    mutating func updateLeaderSearchIdleFlag(
        of node: RaftNode, _ file: ClusterFile, at now: Instant
    ) {
        guard let wasIdle = search?.isIdle else { return }
        let isIdle = node.hasRecord && !isSearchingForLeader(node, file)
        if wasIdle, !isIdle { search?.listeningSince = now }
        search?.isIdle = isIdle
    }

    /// Returns an action that logs, only once, why this peer may not create or recover a cluster.
    mutating func reportBootstrapWaitOnce(_ event: MembershipEvent) -> [PolicyDecision] {
        defer { hasReportedBootstrapWait = true }
        return hasReportedBootstrapWait ? [] : [.report(event)]
    }

    /// Returns whether this leaderless peer has listened long enough to have heard from every live
    /// member.
    package func hasListenedLongEnoughForMembers(_ node: RaftNode, at now: Instant) -> Bool {
        search.map { now >= $0.listeningSince + node.contactTimeout } ?? false
    }

    /// Returns whether this peer is probing for a leader.
    ///
    /// It does so if it has a membership record but no leader, and is either a member or listed in
    /// its cluster file.
    func isSearchingForLeader(_ node: RaftNode, _ file: ClusterFile) -> Bool {
        guard search != nil, node.hasRecord else { return false }
        return node.isMember || file.lists(node.id)
    }

    /// Returns the next time at which the policy has to run, or `nil` if it only needs to react to
    /// inputs.
    ///
    /// A leader that is waiting for its followers needs no deadline, because its heartbeats wake it
    /// regularly.
    private func nextDeadline(of node: RaftNode, _ file: ClusterFile, at now: Instant) -> Instant? {
        var deadline = blockedChange?.reportAt
        func keepDeadlineIfEarlier(_ instant: Instant?) {
            if let instant, instant > now { deadline = instant.orEarlier(deadline) }
        }
        if node.isQuarantined { keepDeadlineIfEarlier(nextQuarantineExpiry(at: now)) }
        guard let search else { return deadline }
        keepDeadlineIfEarlier(search.since + node.contactTimeout * 3)
        let isListening =
            isSearchingForLeader(node, file) || !hasListenedLongEnoughForMembers(node, at: now)
        if isListening {
            keepDeadlineIfEarlier(search.lastIterationTime + LeaderSearch.maximumIterationInterval)
        }
        keepDeadlineIfEarlier(search.listeningSince + node.contactTimeout)
        return deadline
    }
}

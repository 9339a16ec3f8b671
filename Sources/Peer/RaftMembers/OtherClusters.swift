package import Raft
package import RaftAddress

// A foreign peer can delay a bootstrap or a recovery, but nothing else. In particular it never
// stops a member. Otherwise a rescued copy of a data directory could depose the leader of the real
// cluster.
extension MembersPolicy {
    /// What the policy knows about one foreign peer.
    struct ForeignPeerState: Hashable, Sendable {
        /// The disk id and cluster id that the foreign peer reported, or `nil` if it sent none.
        var membershipHeader: MembershipHeader?

        /// The time until which the foreign peer is assumed to run at an address from the cluster
        /// file.
        ///
        /// It is set when the foreign peer answers a query that was sent to such an address.
        var confirmedUntil = Instant.zero

        /// How the foreign peer was classified when it was last logged, or `nil` if it has not been
        /// logged.
        var reportedKind: ForeignPeer.Kind?
    }

    /// How long a foreign peer must have been heard before it is logged.
    ///
    /// An ordinary newcomer joins the cluster in less time, so it causes no warning.
    private static let foreignPeerReportDelay = Duration.milliseconds(300)

    /// Records a datagram from a foreign peer, and returns an event if it should be logged.
    ///
    /// A foreign peer is a machine that uses this cluster's name but is not accepted as a peer.
    /// `isAnswer` says whether the datagram replies to a query that was sent to an address in the
    /// cluster file.
    package mutating func observeForeignPeer(
        _ id: NodeID, at source: SocketAddress, _ header: MembershipHeader?, isAnswer: Bool = false,
        _ node: RaftNode, _ now: Instant
    ) -> MembershipEvent? {
        let known = foreignPeerTable.entry(for: id, at: source, now)
        var state = known?.value ?? ForeignPeerState()
        state.membershipHeader = header
        if isAnswer { state.confirmedUntil = now + Self.observationLifetime }
        defer { foreignPeerTable.storeValue(state, for: id, at: source, now) }
        guard let kind = foreignPeerKind(of: id, state, node, at: now), kind != state.reportedKind
        else {
            return nil
        }
        let firstHeard = known?.since ?? now
        guard now < state.confirmedUntil || now >= firstHeard + Self.foreignPeerReportDelay else {
            return nil
        }
        state.reportedKind = kind
        return kind == .elder && node.hasEntries
            ? .otherCluster(id, yields: true)
            : .foreignPeerHeard(ForeignPeer(kind, id: id, at: "\(source)"))
    }

    /// Forgets all foreign peers, because their datagrams were authenticated with keys that have
    /// since been replaced.
    package mutating func forgetForeignPeers() { foreignPeerTable = ForeignPeerTable() }

    /// Classifies a machine that uses this cluster's name but is not accepted as a peer.
    ///
    /// The result is `nil` if the machine has no effect on this node.
    private func foreignPeerKind(
        of id: NodeID, _ state: ForeignPeerState, _ node: RaftNode, at now: Instant
    )
        -> ForeignPeer.Kind?
    {
        guard let record = node.record else {
            return node.durable.isEmpty || now < state.confirmedUntil ? .elder : nil
        }
        if node.isLeaderless(at: now), record.hasVoter(id, disk: state.membershipHeader?.disk),
            !isResponsiveVoter(id, to: node, at: now)
        {
            return .member
        }
        guard let clusterID = state.membershipHeader?.clusterID else { return nil }
        let isOwnCluster = clusterID == record.clusterID || record.ancestors.contains(clusterID)
        return isOwnCluster ? nil : .foreign
    }

    /// Returns the foreign peers that affect this node, in the order in which they were first
    /// heard.
    ///
    /// A foreign peer is a machine that uses this cluster's name but is not accepted as a peer.
    package func foreignPeers(_ node: RaftNode, at now: Instant) -> [ForeignPeer] {
        foreignPeerTable.activeEntries(at: now).compactMap { entry in
            foreignPeerKind(of: entry.id, entry.value, node, at: now).map {
                ForeignPeer($0, id: entry.id, at: "\(entry.source)")
            }
        }
    }

    /// Returns the foreign peers whose presence shows that a cluster with this name already exists.
    ///
    /// While there are any, this peer must not bootstrap a cluster, vote or lead. The result is
    /// always empty once this peer has a membership record.
    private func peersOfExistingCluster(_ node: RaftNode, at now: Instant) -> [NodeID] {
        node.hasRecord ? [] : foreignPeers(node, at: now).map(\.id)
    }

    /// Returns a supposedly missing member that has been heard at an unknown address, or `nil` if
    /// there is none.
    ///
    /// The member is recognized by its disk id.
    func memberAtUnknownAddress(_ node: RaftNode, at now: Instant) -> ForeignPeer? {
        foreignPeers(node, at: now).first { $0.kind == .member }
    }

    /// Returns whether the sender of `header` is unaware of an important change to this cluster.
    ///
    /// Either the cluster has recovered from a lost majority, or it has removed the sender.
    package static func hasMissedRecoveryOrRemoval(
        _ id: NodeID, _ header: MembershipHeader, by node: RaftNode
    )
        -> Bool
    {
        guard let record = node.record, let clusterID = header.clusterID else { return false }
        guard clusterID == record.clusterID else { return record.ancestors.contains(clusterID) }
        let isOutdated = header.version.map { $0 < record.version } ?? true
        return !record.hasVoter(id, disk: header.disk) && isOutdated
    }
}

// Unlike a foreign peer, a peer from the cluster file or the membership record can stop this peer
// if it belongs to a different cluster.
extension MembersPolicy {
    /// A conflict with a known peer that has sent a membership record from a different cluster.
    struct ClusterConflict: Hashable, Sendable {
        /// The time at which the conflict expires unless the peer shows its record again.
        let until: Instant

        /// Whether this peer must stop voting and leading in favour of the other cluster.
        let mustYield: Bool
    }

    /// Records that `peer` belongs to a different cluster, and returns an event to log if the
    /// conflict is new.
    ///
    /// This method also decides whether this peer must *yield*, which means that it stops voting
    /// and leading. A peer without a membership record always yields. A peer with a record yields
    /// only if the other cluster claims it, which requires all of the following:
    ///
    /// - `peer` is a leader.
    /// - `peer` is not listed in this peer's record.
    /// - `theirs` lists this peer as a voter, at the same address as this peer's record does.
    ///
    /// Suppose that peer 1 forms a cluster on its own, and the operator adds peers 2 and 3. They
    /// start with empty disks, cannot reach peer 1, and bootstrap a second cluster because they are
    /// a majority of their cluster file. Later they receive the record of peer 1. If their logs are
    /// still empty, they simply adopt it. But if they have committed entries, joining would
    /// overwrite those entries, and carrying on would run the service twice. So they keep their
    /// data and yield until the operator has chosen a cluster. Peer 1 keeps running.
    package mutating func recordClusterConflict(
        _ theirs: MembershipRecord, of peer: NodeID, _ node: RaftNode, _ now: Instant
    ) -> MembershipEvent? {
        // A cluster that counts this peer as a voter takes priority over a cluster that this peer
        // bootstrapped separately.
        let mustYield =
            node.record.map { own in
                guard let listed = theirs[node.id], listed.isVoting else { return false }
                let leadsUntil = contacts[peer]?.leadsUntil ?? .zero
                return listed.address == own[node.id]?.address && now < leadsUntil
                    && own[peer] == nil
            } ?? true
        defer {
            conflicts[peer] = ClusterConflict(
                until: now + Self.observationLifetime, mustYield: mustYield)
        }
        return hasConflict(with: peer, at: now) ? nil : .otherCluster(peer, yields: mustYield)
    }

    /// Returns whether `peer` has recently shown a membership record from a different cluster.
    package func hasConflict(with peer: NodeID, at now: Instant) -> Bool {
        guard let conflict = conflicts[peer] else { return false }
        return now < conflict.until
    }

    /// Returns the peers that belong to a different cluster.
    ///
    /// If there are any, an operator has to choose which cluster to keep.
    package func peersOfOtherClusters(_ node: RaftNode, at now: Instant) -> [NodeID] {
        Set(
            conflictingPeers(at: now)
                + (node.hasEntries ? peersOfExistingCluster(node, at: now) : [])
        ).sorted()
    }

    func conflictingPeers(at now: Instant) -> [NodeID] {
        conflicts.isEmpty ? [] : conflicts.filter { now < $0.value.until }.keys.sorted()
    }

    /// Returns whether the node must neither vote nor lead, because its cluster may not be the only
    /// one.
    func needsQuarantine(_ node: RaftNode, at now: Instant) -> Bool {
        !peersOfExistingCluster(node, at: now).isEmpty
            || singleMemberRecordMayBeOutdated(node, at: now)
            || conflicts.values.contains { $0.mustYield && now < $0.until }
    }

    /// Returns the next time at which one of the reasons for a quarantine expires, or `nil` if none
    /// is pending.
    func nextQuarantineExpiry(at now: Instant) -> Instant? {
        let ends = foreignPeerTable.activeEntries(at: now).flatMap {
            [$0.until, $0.value.confirmedUntil]
        }
        return (ends + conflicts.values.map(\.until) + [startupWaitEnd]).filter { $0 > now }.min()
    }

    /// Returns whether this peer may be wrong in believing that it is the cluster's only member.
    ///
    /// Suppose that a data directory is restored from the time when the cluster had one member. The
    /// peer would become the leader immediately, and undo the other peers' changes. So just after
    /// startup, it waits to learn whether the other peers in its cluster file have a newer
    /// membership record.
    package func singleMemberRecordMayBeOutdated(_ node: RaftNode, at now: Instant) -> Bool {
        guard now < startupWaitEnd, let record = node.record, record.ids == [node.id],
            record.phase == .settled
        else { return false }
        return node.learners.contains { peer in
            guard let header = contacts[peer]?.membershipHeader else { return true }
            let mayBeNewer = header.version.map { $0 > record.version } ?? true
            return header.clusterID == record.clusterID && mayBeNewer
        }
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

// A peer probes other machines to discover membership records and disks that it does not know yet.
extension RaftServer {
    /// A peer id and its socket address from the cluster file.
    typealias PeerEndpoint = (id: NodeID, endpoint: SocketAddress)

    /// Whether this peer can skip all queries about membership in this step.
    ///
    /// That is the case if no machine has to be asked for its membership record, and none has to be
    /// told that this cluster exists.
    ///
    /// The value is nearly always true. Checking it first avoids building the lists of machines in
    /// every step.
    var knowsEveryMachine: Bool {
        guard case .none = reloadState.peersOfRefusedFile, case .none = reloadState.awaitingProbes
        else {
            return false
        }
        return membersPolicy.hasNoPeersToProbe(node) && peers.movingPeers.isEmpty
            && peers.peersWithUnconfirmedAddress.isEmpty
    }

    /// Returns the interval between two rounds of `queryMembershipRecords(_:)`, or `nil` if there
    /// is no machine to query.
    func membershipQueryInterval(at now: Instant) -> Duration? {
        guard node.disk != nil else { return nil }
        if !peersToProbeForMembership(at: now).isEmpty || !peers.movingPeers.isEmpty
            || !unheardPeers.isEmpty
        {
            return .milliseconds(node.durable.isEmpty ? 100 : 250)
        }
        return lostPeers.isEmpty && endpointsToQuery(at: now).isEmpty ? nil : .seconds(1)
    }

    /// Probes or queries every machine that may have a newer membership record or a different disk.
    mutating func queryMembershipRecords(_ step: inout ServerStep) {
        let movingPeers = peers.movingPeers
        for peer in Set(peersToProbeForMembership(at: step.now) + lostPeers).subtracting(
            movingPeers
        )
        .sorted() {
            sendProbe(to: peer, &step)
        }
        for peer in movingPeers {
            for endpoint in peers.reachableEndpoints(of: peer) {
                sendProbe(to: peer, at: endpoint, &step)
            }
        }
        queryClusterIDs(at: endpointsToQuery(at: step.now), &step)
    }

    private func peersToProbeForMembership(at now: Instant) -> [NodeID] {
        membersPolicy.peersToProbe(node, settings.file, at: now) + membersWithUnconfirmedAddress
            + (reloadState.awaitingProbes?.displaced ?? [])
    }

    private var lostPeers: [NodeID] { membersPolicy.lostPeers(node) + node.vacancies }

    /// The members whose host names now resolve to a new address, at which they have not answered
    /// yet.
    private var membersWithUnconfirmedAddress: [NodeID] {
        peers.peersWithUnconfirmedAddress.filter { node.isMember && node.others.contains($0) }
    }

    /// The peers that this peer has never heard from.
    ///
    /// The list is empty once this peer has a membership record.
    private var unheardPeers: [NodeID] {
        guard !node.hasRecord else { return [] }
        return node.others.filter { peer in
            peers.lastContact(of: peer) == nil && memoryTracker.memory.latestTerm(of: peer) == nil
        }
    }

    /// Returns the addresses of the machines that should be asked which cluster they belong to.
    ///
    /// A new peer asks in order to find an existing cluster. A member asks in order to detect a
    /// second cluster. A removed peer asks in order to find its former cluster.
    private func endpointsToQuery(at now: Instant) -> [PeerEndpoint] {
        guard node.hasRecord else { return peers.peerEndpoints(of: unheardPeers) }
        guard node.isLeader else {
            let omitted = membersPolicy.unlistedMembersToQuery(node, settings.file, at: now)
            return peers.peerEndpoints(of: membersWithUnconfirmedAddress + omitted)
        }
        let silent = node.learners.filter { !membersPolicy.wasHeardRecently($0, by: node, at: now) }
        return peers.peerEndpoints(of: silent + peers.movingPeers + membersWithUnconfirmedAddress)
            + endpointsOfRefusedFile
    }

    private var endpointsOfRefusedFile: [PeerEndpoint] {
        reloadState.peersOfRefusedFile.map { $0.peerEndpoints(of: $0.ids) } ?? []
    }
}

// A member announces its cluster to the new machines in its cluster file, so that they do not
// bootstrap a second cluster.
extension RaftServer {
    /// Returns how often to tell new machines that this cluster exists, so that they do not
    /// bootstrap a second one.
    ///
    /// The result is `nil` if there is no such machine.
    ///
    /// New machines normally wait for an election timeout before they bootstrap, because they
    /// cannot reach one of their peers. But if every machine in their cluster file is new, they
    /// elect a leader at once. The interval is shorter in that case.
    func announcementInterval(at now: Instant) -> Duration? {
        guard node.hasRecord, node.isMember,
            !announcementTargets(at: now).isEmpty
                || !membersPolicy.newcomersThatMayBootstrap(node, settings.file).isEmpty
        else { return nil }
        return .milliseconds(now < reloadState.fastProbingEnd ? 20 : 100)
    }

    mutating func announceClusterToNewMachines(_ step: inout ServerStep) {
        for peer in membersPolicy.newcomersThatMayBootstrap(node, settings.file) {
            sendProbe(to: peer, &step)
        }
        for target in announcementTargets(at: step.now) { announceCluster(target, &step) }
    }

    private func announcementTargets(at now: Instant) -> [PeerEndpoint] {
        endpointsOfRefusedFile
            + (now < reloadState.fastProbingEnd ? peers.peerEndpoints(of: peers.movingPeers) : [])
    }

    /// Sends a probe to a new machine, to show it that this cluster exists.
    ///
    /// Another machine may be using the same peer id. The probe is therefore signed in a separate
    /// session, not in the regular session for that id.
    private mutating func announceCluster(_ target: PeerEndpoint, _ step: inout ServerStep) {
        guard let bytes = encodeProbe(to: target.id, at: step.now) else { return }
        var session = authentication.authenticator?.makeSession(
            withForeignPeer: target.id.number, using: &step.secrets)
        enqueueImmediateDatagram(
            session?.sign(bytes, at: step.now - .zero) ?? bytes, to: target.endpoint, &step)
    }

    /// Returns an unsigned probe for a peer.
    mutating func encodeProbe(to peer: NodeID, at now: Instant) -> [UInt8]? {
        let probe = Datagram.peer(
            from: node.id, to: peer, sequence: node.sequenceNumber(at: now),
            fillInNonRaftFields(.probe(Probe(term: node.durable.term)), to: peer, at: now),
            configuration: advertisedConfiguration)
        return try? codec.encode(probe, maximumBytes: maximumMessageBytes)
    }
}

extension PeerDirectory {
    /// Returns a reachable address for each of the given peers, leaving out the peers that have
    /// none.
    func peerEndpoints(of ids: [NodeID]) -> [(id: NodeID, endpoint: SocketAddress)] {
        ids.compactMap { id in reachableEndpoints(of: id).first.map { (id, $0) } }
    }
}

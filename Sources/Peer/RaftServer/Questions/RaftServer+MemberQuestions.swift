internal import RaftAuthentication
internal import Raft
internal import RaftWire

// A peer probes other machines to discover membership records and disks that it does not know yet.
extension RaftServer {
    /// A socket address, together with the id of the peer that the cluster file lists at that
    /// address.
    typealias Place = (id: NodeID, endpoint: SocketAddress)

    /// Whether this peer has no reason to contact any machine outside the Raft algorithm, either to
    /// ask for its membership record or to announce this cluster to it.
    ///
    /// This is nearly always true. Checking it first saves each step from building the lists of
    /// machines to contact.
    var knowsEveryMachine: Bool {
        guard case .none = reloads.unwanted, case .none = reloads.held else { return false }
        return members.hasNoPeersToProbe(node) && peers.moving.isEmpty && peers.renamed.isEmpty
    }

    /// Returns the interval between two rounds of `queryRecords(_:)`, or `nil` if there is no
    /// machine to query.
    func recordQueryInterval(at now: Instant) -> Duration? {
        guard node.disk != nil else { return nil }
        if !soughtPeers(at: now).isEmpty || !peers.moving.isEmpty || !unheardPeers.isEmpty {
            return .milliseconds(node.durable.isEmpty ? 100 : 250)
        }
        return lostPeers.isEmpty && unknownPlaces(at: now).isEmpty ? nil : .seconds(1)
    }

    /// Probes or queries every machine that may have a newer membership record or a different disk.
    mutating func queryRecords(_ turn: inout ServerStep) {
        let moving = peers.moving
        for peer in Set(soughtPeers(at: turn.now) + lostPeers).subtracting(moving).sorted() {
            probe(peer, &turn)
        }
        for peer in moving {
            for endpoint in peers.everyEndpoint(of: peer) { probe(peer, at: endpoint, &turn) }
        }
        queryClusterIDs(at: unknownPlaces(at: turn.now), &turn)
    }

    private func soughtPeers(at now: Instant) -> [NodeID] {
        members.peersToProbe(node, settings.file, at: now) + renamedMembers
            + (reloads.held?.displaced ?? [])
    }

    private var lostPeers: [NodeID] { members.lostPeers(node) + node.vacancies }

    /// The members whose host names now resolve to a new address, at which they have not answered
    /// yet.
    private var renamedMembers: [NodeID] {
        peers.renamed.filter { node.isMember && node.others.contains($0) }
    }

    /// The peers that have never answered this peer, in a cluster that has no membership record
    /// yet.
    private var unheardPeers: [NodeID] {
        guard !node.hasRecord else { return [] }
        return node.others.filter { peer in
            peers.lastContact(of: peer) == nil && memory.memory.latestTerm(of: peer) == nil
        }
    }

    /// Returns the addresses at which an unknown cluster may be running.
    ///
    /// A new peer may find an existing cluster there, a member may find a second cluster, and a
    /// removed peer may find the cluster that it belonged to.
    private func unknownPlaces(at now: Instant) -> [Place] {
        guard node.hasRecord else { return peers.places(of: unheardPeers) }
        guard node.isLeader else {
            let omitted = members.omittedMembersToQuery(node, settings.file, at: now)
            return peers.places(of: renamedMembers + omitted)
        }
        let silent = node.learners.filter { !members.wasHeardRecently($0, by: node, at: now) }
        return peers.places(of: silent + peers.moving + renamedMembers) + unwantedPlaces
    }

    private var unwantedPlaces: [Place] { reloads.unwanted.map { $0.places(of: $0.ids) } ?? [] }
}

// A member announces its cluster to the new machines in its cluster file, so that they do not
// bootstrap a second cluster.
extension RaftServer {
    /// Returns the interval at which to announce this cluster to new machines, or `nil` if no
    /// machine could bootstrap a second cluster.
    ///
    /// New machines that cannot reach one of their peers wait for an election timeout before they
    /// bootstrap. If every machine in a cluster file is new, however, they elect a leader at once,
    /// so the interval is shorter in that case.
    func announcementInterval(at now: Instant) -> Duration? {
        guard node.hasRecord, node.isMember,
            !placesToGreet(at: now).isEmpty
                || !members.newcomersThatMayBootstrap(node, settings.file).isEmpty
        else { return nil }
        return .milliseconds(now < reloads.hurriesUntil ? 20 : 100)
    }

    mutating func announceClusterToNewMachines(_ turn: inout ServerStep) {
        for peer in members.newcomersThatMayBootstrap(node, settings.file) { probe(peer, &turn) }
        for target in placesToGreet(at: turn.now) { greet(target, &turn) }
    }

    private func placesToGreet(at now: Instant) -> [Place] {
        unwantedPlaces + (now < reloads.hurriesUntil ? peers.places(of: peers.moving) : [])
    }

    /// Sends a probe to a new machine, which shows it that this cluster exists.
    ///
    /// The probe is signed outside the regular session for that id, because another machine may be
    /// using the same id.
    private mutating func greet(_ target: Place, _ turn: inout ServerStep) {
        let probe = Datagram.peer(
            from: node.id, to: target.id, sequence: node.sequence(at: turn.now),
            complete(.probe(Probe(term: node.durable.term)), to: target.id, at: turn.now),
            configuration: introduction)
        guard let bytes = try? codec.encode(probe, maximumBytes: messageBytes) else { return }
        var session = trust.authenticator?.makeSession(
            withForeignPeer: target.id.number, using: &turn.secrets)
        postAtOnce(session?.sign(bytes, at: turn.now - .zero) ?? bytes, to: target.endpoint, &turn)
    }
}

extension PeerDirectory {
    /// Returns a reachable address for each of the given peers, leaving out the peers that have
    /// none.
    func places(of ids: [NodeID]) -> [(id: NodeID, endpoint: SocketAddress)] {
        ids.compactMap { id in everyEndpoint(of: id).first.map { (id, $0) } }
    }
}

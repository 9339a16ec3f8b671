internal import RaftAuthentication
internal import Raft
internal import RaftWire

// A peer looks for the records and the disks that may be news.
extension RaftServer {
    /// An address, and the id that a file has there.
    typealias Place = (id: NodeID, endpoint: SocketAddress)

    /// Whether no machine is to be asked for its record, or greeted.
    ///
    /// This is nearly always so, and spares each turn the lists below.
    var knowsEveryMachine: Bool {
        guard case .none = reloads.unwanted, case .none = reloads.held else { return false }
        return members.seeksNobody(node) && peers.moving.isEmpty && peers.renamed.isEmpty
    }

    /// The pause between two rounds of ``askForRecords(_:)``; `nil` if there is nothing to ask.
    func recordsPause(at now: Instant) -> Duration? {
        guard node.disk != nil else { return nil }
        if !soughtPeers(at: now).isEmpty || !peers.moving.isEmpty || !unheardPeers.isEmpty {
            return .milliseconds(node.durable.isEmpty ? 100 : 250)
        }
        return lostPeers.isEmpty && unknownPlaces(at: now).isEmpty ? nil : .seconds(1)
    }

    mutating func askForRecords(_ turn: inout Turn) {
        let moving = peers.moving
        for peer in Set(soughtPeers(at: turn.now) + lostPeers).subtracting(moving).sorted() {
            probe(peer, &turn)
        }
        for peer in moving {
            for endpoint in peers.everyEndpoint(of: peer) { probe(peer, at: endpoint, &turn) }
        }
        askForHistories(at: unknownPlaces(at: turn.now), &turn)
    }

    private func soughtPeers(at now: Instant) -> [NodeID] {
        members.soughtPeers(node, settings.file, at: now) + renamedMembers
            + (reloads.held?.displaced ?? [])
    }

    private var lostPeers: [NodeID] { members.lostPeers(node) + node.vacancies }

    /// The members whose names lead to a new address, at which they have not answered yet.
    private var renamedMembers: [NodeID] {
        peers.renamed.filter { node.isMember && node.others.contains($0) }
    }

    /// The peers of a fixed cluster that have never answered this one.
    private var unheardPeers: [NodeID] {
        guard !node.hasRecord else { return [] }
        return node.others.filter { peer in
            peers.lastContact(of: peer) == nil && memory.memory.latestTerm(of: peer) == nil
        }
    }

    /// Where a founder may find a cluster, a member a second one, or a removed peer its own.
    private func unknownPlaces(at now: Instant) -> [Place] {
        guard node.hasRecord else { return peers.places(of: unheardPeers) }
        guard node.isLeader else {
            let omitted = members.omittedMembers(node, settings.file, at: now)
            return peers.places(of: renamedMembers + omitted)
        }
        let silent = node.learners.filter { !members.wasHeard($0, by: node, at: now) }
        return peers.places(of: silent + peers.moving + renamedMembers) + unwantedPlaces
    }

    private var unwantedPlaces: [Place] { reloads.unwanted.map { $0.places(of: $0.ids) } ?? [] }
}

// A member shows its history to the new machines of its file, before they found a cluster.
extension RaftServer {
    /// The pause between two greetings; `nil` if no machine may found a second cluster.
    ///
    /// Founders that miss a peer wait for an election timeout. But if all machines of a file are new,
    /// they elect a leader at once.
    func greetingPause(at now: Instant) -> Duration? {
        guard node.hasRecord, node.isMember,
            !placesToGreet(at: now).isEmpty
                || !members.possibleFounders(node, settings.file).isEmpty
        else { return nil }
        return .milliseconds(now < reloads.hurriesUntil ? 20 : 100)
    }

    mutating func greetFounders(_ turn: inout Turn) {
        for peer in members.possibleFounders(node, settings.file) { probe(peer, &turn) }
        for place in placesToGreet(at: turn.now) { greet(place, &turn) }
    }

    private func placesToGreet(at now: Instant) -> [Place] {
        unwantedPlaces + (now < reloads.hurriesUntil ? peers.places(of: peers.moving) : [])
    }

    /// Probes a machine outside any session, because another machine may have its id.
    private mutating func greet(_ place: Place, _ turn: inout Turn) {
        let probe = Datagram.peer(
            from: node.id, to: place.id, sequence: node.sequence(at: turn.now),
            complete(.probe(Probe(term: node.durable.term)), to: place.id, at: turn.now),
            configuration: introduction)
        guard let bytes = try? codec.encode(probe, maximumBytes: messageBytes) else { return }
        var session = trust.authenticator?.session(
            withStranger: place.id.number, using: &turn.secrets)
        postAtOnce(session?.sign(bytes, at: turn.now - .zero) ?? bytes, to: place.endpoint, &turn)
    }
}

extension PeerDirectory {
    /// The configured addresses of these peers, as far as they are known.
    func places(of ids: [NodeID]) -> [(id: NodeID, endpoint: SocketAddress)] {
        ids.compactMap { id in everyEndpoint(of: id).first.map { (id, $0) } }
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The records that are on their way between this peer and other machines.
struct RecordExchange: Hashable, Sendable {
    /// A peer of the file or of the record, since its disk last changed.
    struct Partner: Hashable {
        /// When it may be sent this peer's record, or asked for its own, again.
        var nextOffer = Instant.zero
        var incoming: Incoming?
    }

    /// A record that arrives piece by piece.
    struct Incoming: Hashable {
        let history: UInt64?
        let version: MembershipRecord.Version?
        var pieces: JoinedPieces
    }

    /// The way to a stranger.
    struct Link: Hashable, Sendable {
        /// How many more bytes have come from its address than were sent there.
        var credit = 0

        /// When it may be sent the record again.
        var nextOffer = Instant.zero

        /// `nil` without keys.
        var session: StrangerSession?
    }

    var partners: [NodeID: Partner] = [:]
    var strangers = Sightings<Link>()

    /// Limits how many dropped datagrams are examined.
    var budget: StrangerBudget

    init(at now: Instant) { budget = StrangerBudget(at: now) }
}

// Tells the node and the policy who speaks, and passes the newest record on.
extension RaftServer {
    /// Notes what a peer says about itself.
    ///
    /// - Throws: if it is a twin: another disk under the id of a member that answers elsewhere.
    mutating func meet(
        _ peer: NodeID, with file: ConfigurationDigest?, at source: SocketAddress,
        _ turn: inout Turn
    ) throws(DropReason) {
        guard node.disk != nil else { return }
        switch members.meet(peer, with: file, at: source, node, turn.now) {
        case .sameDisk: break
        case .otherDisk:
            exchange.partners[peer] = .init()
            step(.met(peer, disk: file?.standing?.disk), &turn)
        case .twin:
            if file?.standing != nil { offerRecord(to: peer, at: source, &turn) }
            throw .stranger
        }
        if file?.standing != nil { recordSoleMembership(&turn) }
    }

    /// Gives a history to a directory of an earlier version whose peer was alone.
    mutating func recordSoleMembership(_ turn: inout Turn) {
        guard members.needsSoleRecord(node, remembered: memory.memory.members) else { return }
        let record = members.soleRecord(
            of: node, circumstances(at: turn.now), using: &turn.generator)
        use(node.isLeader ? .write(record) : .take(record), &turn)
    }

    /// Whether the node admits a message; if either peer lacks the other's record, it gets it.
    mutating func admits(
        _ message: Message, from peer: NodeID, _ standing: Standing?, _ turn: inout Turn
    ) throws(DropReason) -> Bool {
        guard node.disk != nil else { return true }
        members.note(message, from: peer, standing, node, turn.now)
        let isAdmitted = node.admits(message, from: peer, standing)
        guard let version = node.record?.version else {
            guard standing?.history != nil else { return isAdmitted }
            if node.isEmpty, let source = members.contacts[peer]?.source {
                sight(peer, at: source, standing, &turn)
            }
            askForRecord(of: peer, &turn)
            return isAdmitted && !members.isForeign(peer, at: turn.now)
        }
        guard !node.awaitsRecordSave else { return isAdmitted }
        guard let standing else {
            if mismatches.versions.insert(peer).inserted { turn.note(.earlierVersion(peer)) }
            guard isAdmitted else { throw .otherConfiguration }
            return true
        }
        if standing.history != node.record?.history || standing.version ?? version < version {
            offerRecord(to: peer, &turn)
        } else if standing.version ?? version > version {
            askForRecord(of: peer, &turn)
        }
        return isAdmitted
    }

    /// Sends a peer this one's record, but not for each of its datagrams.
    private mutating func offerRecord(
        to peer: NodeID, at endpoint: SocketAddress? = nil, _ turn: inout Turn
    ) {
        if mayOffer(to: peer, at: turn.now) { sendRecord(to: peer, at: endpoint, &turn) }
    }

    /// Sends a probe, which makes a peer with a newer record send that.
    private mutating func askForRecord(of peer: NodeID, _ turn: inout Turn) {
        if mayOffer(to: peer, at: turn.now) { probe(peer, &turn) }
    }

    private mutating func mayOffer(to peer: NodeID, at now: Instant) -> Bool {
        guard let next = exchange.partners[peer]?.nextOffer, now >= next else { return false }
        exchange.partners[peer]?.nextOffer = now + .milliseconds(20)
        return true
    }

    mutating func sendRecord(to peer: NodeID, at endpoint: SocketAddress? = nil, _ turn: inout Turn)
    {
        guard let endpoint = endpoint ?? peers.endpoint(of: peer, at: turn.now) else { return }
        for plain in recordDatagrams(to: peer) {
            postAtOnce(trust.sign(plain, to: peer, at: turn.now), to: endpoint, &turn)
        }
    }

    /// The pieces of this peer's record, without signatures.
    mutating func recordDatagrams(to peer: NodeID) -> [[UInt8]] {
        guard let bytes = node.record?.bytes else { return [] }
        return Piece.offsets(of: bytes.count, in: MembershipRecord.pieceBytes).compactMap {
            offset in
            let piece = Piece(of: bytes, at: offset, in: MembershipRecord.pieceBytes)
            let datagram = Datagram.record(
                piece, from: node.id, to: peer, configuration: introduction)
            let plain = try? codec.encode(datagram, maximumBytes: messageBytes)
            if plain == nil { counters.unsent[.unencodable, default: 0] += 1 }
            return plain
        }
    }

    /// Takes a piece of a peer's record, and the record when it is whole.
    mutating func take(_ piece: Piece, from peer: NodeID, _ standing: Standing?, _ turn: inout Turn)
    {
        guard let standing, exchange.partners[peer] != nil else { return }
        var incoming = exchange.partners[peer]?.incoming.take()
        if incoming?.history != standing.history || incoming?.version != standing.version
            || incoming?.pieces.wholeBytes != piece.wholeBytes
        {
            incoming = RecordExchange.Incoming(
                history: standing.history, version: standing.version,
                pieces: JoinedPieces(wholeBytes: piece.wholeBytes, in: MembershipRecord.pieceBytes))
        }
        incoming?.pieces.add(piece)
        guard let bytes = incoming?.pieces.whole else {
            exchange.partners[peer]?.incoming = incoming
            return
        }
        if let record = MembershipRecord(bytes: bytes) { consider(record, of: peer, &turn) }
    }

    private mutating func consider(_ theirs: MembershipRecord, of peer: NodeID, _ turn: inout Turn)
    {
        switch node.precedence(of: theirs, at: peer) {
        case .theirs: use(.take(theirs), &turn)
        case .own: offerRecord(to: peer, &turn)
        case .ownAgain: if let own = node.record { carryOut(.write(own), &turn) }
        case .neither: break
        case .apart:
            turn.note(members.noteForeign(theirs, of: peer, node, turn.now).map(LogLine.init))
        }
    }
}

internal import Raft
internal import RaftWire

// Decides whose messages reach the algorithm, and passes the newest record on.
extension RaftServer {
    /// Notes what a peer says about itself.
    ///
    /// - Throws: if it is a twin: another disk under the id of a member that answers elsewhere.
    mutating func meet(
        _ peer: NodeID, with file: ConfigurationDigest?, at source: SocketAddress,
        _ turn: inout Turn
    ) throws(DropReason) {
        guard members.disk != nil else { return }
        let patience = patience
        if members.record != nil,
            members.contacts[peer]?.hearsAgain(file, at: source, turn.now, patience) == true
        {
            return
        }
        let (known, now) = (members.contacts[peer], turn.now)
        let isOtherDisk = known == nil || known?.standing?.disk != file?.standing?.disk
        if isOtherDisk, let known, known.source != source, now < known.heard + patience,
            members.record?.counts(peer, disk: known.standing?.disk) == true
        {
            if file?.standing != nil { offerRecord(to: peer, at: source, &turn) }
            throw .stranger
        }
        var contact = (isOtherDisk ? nil : known) ?? Contact(at: source, now)
        var file = file
        if let standing = file?.standing, standing.version == nil,
            standing.history == contact.standing?.history
        {
            file?.standing = contact.standing ?? standing
        }
        if now >= contact.heard + patience { contact.since = now }
        if contact.since == now || contact.file != file { members.stir(at: now) }
        (contact.file, contact.source, contact.heard) = (file, source, now)
        members.contacts[peer] = contact
        guard members.record != nil else {
            if file?.standing != nil { recordSoleMembership(&turn) }
            return
        }
        guard isOtherDisk else { return }
        if known != nil { step(.diskReplaced(of: peer), &turn) }
        updateNode(&turn)
    }

    /// Whether a message comes from this peer's history, and may reach the algorithm.
    ///
    /// If one of the two peers lacks the other's record, this makes sure that it gets it.
    mutating func admits(
        _ message: Message, from peer: NodeID, _ standing: Standing?, _ turn: inout Turn
    ) throws(DropReason) -> Bool {
        guard members.disk != nil else { return true }
        if message.isFromLeader {
            members.contacts[peer]?.leadsUntil = turn.now + Contact.foreignSpan
        }
        guard let record = members.record else {
            guard standing?.history != nil else { return true }
            offerRecord(to: peer, &turn)
            // This peer's own leader has just written the first record.
            return node.leader == peer && message.term == node.durable.term
                && members.contacts[peer]?.isForeign(at: turn.now) == false
        }
        guard !members.isJoining else { return false }
        guard let standing else { return try admitsEarlierVersion(message, from: peer, &turn) }
        let lacksFirstRecord =
            standing.history == nil && record.ancestors.isEmpty
            && record.counts(peer, disk: standing.disk)
        guard standing.history == record.history || lacksFirstRecord else {
            offerRecord(to: peer, &turn)
            return false
        }
        if lacksFirstRecord || standing.version.map({ $0 < record.version }) == true {
            offerRecord(to: peer, &turn)
        }
        members.contacts[peer]?.note(message, standing, at: turn.now)
        if standing.version.map({ $0 > record.version }) == true { askForRecord(of: peer, &turn) }
        // A vote counts only between equal records. The candidate repeats its request in a moment.
        if case .requestVote = message { return standing.version == record.version }
        return true
    }

    /// Answers only the probes of an earlier version, so that it does not found a second cluster.
    private mutating func admitsEarlierVersion(
        _ message: Message, from peer: NodeID, _ turn: inout Turn
    ) throws(DropReason) -> Bool {
        if mismatches.versions.insert(peer).inserted { turn.note(.earlierVersion(peer)) }
        guard case .probe = message, message.term <= node.durable.term else {
            throw .otherConfiguration
        }
        return true
    }

    /// Sends a peer this one's record, or without one a probe that makes the peer send its own.
    private mutating func offerRecord(
        to peer: NodeID, at endpoint: SocketAddress? = nil, _ turn: inout Turn
    ) {
        guard members.record != nil else { return askForRecord(of: peer, &turn) }
        if mayOffer(to: peer, at: turn.now) { sendRecord(to: peer, at: endpoint, &turn) }
    }

    private mutating func askForRecord(of peer: NodeID, _ turn: inout Turn) {
        if mayOffer(to: peer, at: turn.now) { probe(peer, &turn) }
    }

    private mutating func mayOffer(to peer: NodeID, at now: Instant) -> Bool {
        guard let next = members.contacts[peer]?.nextOffer, now >= next else { return false }
        members.contacts[peer]?.nextOffer = now + .milliseconds(20)
        return true
    }

    mutating func sendRecord(to peer: NodeID, at endpoint: SocketAddress? = nil, _ turn: inout Turn)
    {
        guard let bytes = members.record?.bytes,
            let endpoint = endpoint ?? peers.endpoint(of: peer, at: turn.now)
        else { return }
        for offset in Piece.offsets(of: bytes.count, in: MembershipRecord.pieceBytes) {
            let piece = Piece(of: bytes, at: offset, in: MembershipRecord.pieceBytes)
            let datagram = Datagram.record(
                piece, from: node.id, to: peer, configuration: introduction)
            guard let plain = try? codec.encode(datagram, maximumBytes: messageBytes) else {
                return counters.unsent[.unencodable, default: 0] += 1
            }
            postAtOnce(trust.sign(plain, to: peer, at: turn.now), to: endpoint, &turn)
        }
    }

    /// Takes a piece of a peer's record, and the record when it is whole.
    mutating func take(_ piece: Piece, from peer: NodeID, _ standing: Standing?, _ turn: inout Turn)
    {
        guard let standing, members.contacts[peer] != nil else { return }
        var incoming = members.contacts[peer]?.incoming.take()
        if incoming?.history != standing.history || incoming?.version != standing.version
            || incoming?.pieces.wholeBytes != piece.wholeBytes
        {
            incoming = Contact.Incoming(
                history: standing.history, version: standing.version,
                pieces: JoinedPieces(wholeBytes: piece.wholeBytes, in: MembershipRecord.pieceBytes))
        }
        incoming?.pieces.add(piece)
        guard let bytes = incoming?.pieces.whole else {
            members.contacts[peer]?.incoming = incoming
            return
        }
        if let record = MembershipRecord(bytes: bytes) { consider(record, of: peer, &turn) }
    }

    private mutating func consider(_ theirs: MembershipRecord, of peer: NodeID, _ turn: inout Turn)
    {
        deliverJoinedRequests(&turn)
        guard let own = members.record else {
            // A peer with entries never joins a history in which it had no part.
            guard theirs[node.id]?.disk == members.disk || !hasEntries else {
                return noteForeign(peer, isRival: true, &turn)
            }
            return adopt(theirs, &turn)
        }
        if own.history == theirs.history, theirs.version.number > own.version.number + 1,
            theirs.version > own.version
        {
            // A peer that has missed a committed record leads only if its disk went back.
            if node.isLeader { step(.barred(true), &turn) }
            adopt(theirs, &turn)
        } else if own.history == theirs.history, node.isLeader,
            theirs.version.term < node.durable.term
        {
            // A leader's own record wins, as its own log does.
            if theirs.version > own.version { write(own, &turn) }
        } else if theirs.supersedes(own, at: node.id, disk: members.disk) {
            adopt(theirs, &turn)
        } else if own.supersedes(theirs, at: peer, disk: members.contacts[peer]?.standing?.disk) {
            offerRecord(to: peer, &turn)
        } else if own.history != theirs.history {
            // A cluster that counts on this very peer goes before one that the peer has founded apart.
            let isCountedOn = theirs[node.id].map {
                $0.votes && $0.address == own[node.id]?.address
            }
            let isLed = turn.now < members.contacts[peer]?.leadsUntil ?? .zero
            noteForeign(peer, isRival: isCountedOn == true && isLed && own[peer] == nil, &turn)
        }
    }

    /// Whether this peer's log has entries, or had them before it was damaged.
    var hasEntries: Bool { node.log.last != .zero || repair != nil }

    mutating func noteForeign(_ peer: NodeID, isRival: Bool, _ turn: inout Turn) {
        guard let contact = members.contacts[peer] else { return }
        if !contact.isForeign(at: turn.now) { turn.note(.otherHistory(peer, yields: isRival)) }
        members.contacts[peer]?.foreignUntil = turn.now + Contact.foreignSpan
        members.contacts[peer]?.isRival = isRival
        members.stir(at: turn.now)
    }
}

extension Message {
    fileprivate var isFromLeader: Bool {
        switch self {
        case .appendEntries: true
        case .probeReply(let reply): reply.isLeader
        default: false
        }
    }
}

extension MembershipRecord {
    /// Whether the peer with this id and disk should replace its `other` record by this one.
    fileprivate func supersedes(_ other: MembershipRecord, at id: NodeID, disk: UInt64?) -> Bool {
        if history == other.history { return version > other.version }
        if ancestors.contains(other.history) { return true }
        guard ancestors == other.ancestors, counts(id, disk: disk) else { return false }
        // Two leaders of one fixed cluster have each written a first record.
        if ancestors.isEmpty { return other.version.number == 1 && version > other.version }
        // Two peers have begun the same recovery, and neither could win without the other.
        return isUnanimous && other.isUnanimous && history > other.history
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

extension RaftServer {
    /// Handles a peer's message or a client's query, or counts a dropped datagram.
    ///
    /// - Returns: The query, if the owner has to answer it.
    mutating func receive(_ datagram: ArrivedDatagram, _ turn: inout Turn) -> ClientQuery? {
        counters.datagramsReceived += 1
        do throws(DropReason) {
            return try take(datagram, &turn)
        } catch {
            suspectOtherCluster(datagram, &turn)
            overhear(datagram, error, &turn)
            noteDrop(error, from: datagram.source, at: turn.now)
            return nil
        }
    }

    mutating func noteDrop(_ reason: DropReason, from source: SocketAddress, at now: Instant) {
        counters.dropped[reason, default: 0] += 1
        // A challenge is normal after a peer has started, and no news for an operator.
        if reason != .challenged { drops.note(reason, from: source, at: now) }
    }

    /// Counts a replay in the metric, but not in the log, because healthy clusters cause it too.
    mutating func countExpectedReplay() { counters.dropped[.replayed, default: 0] += 1 }

    /// The cheap checks come first, and a signature is verified before anything is decoded.
    private mutating func take(
        _ datagram: ArrivedDatagram, _ turn: inout Turn
    ) throws(DropReason) -> ClientQuery? {
        guard !datagram.isTruncated else { throw .tooLong }
        // A peer that asks about a history does that as a client, from its own address.
        var speaker = codec.isQuery(datagram.bytes) ? nil : peers.peer(at: datagram.source)
        guard speaker != nil || strangerBudget.spend(at: turn.now) else { throw .tooMany }
        if receiveLeaderService(datagram) || takeAnswer(datagram, &turn) { return nil }
        speaker = speaker ?? speakerBehindRouter(datagram, &turn)
        guard let proof = try prove(datagram, from: speaker, &turn) else { return nil }
        let input = turn.input
        if let speaker, datagram.bytes.count <= settings.datagramBytes,
            turn.joined?.add(datagram, proof, input: input) == true
        {
            trust.note(proof, of: speaker)
            return nil
        }
        switch try decode(datagram.bytes) {
        case .peer(let from, let to, let sequence, let message, let configuration):
            try verify(from, to: to, in: datagram, of: speaker, proof)
            try compare(configuration, of: from, &turn)
            try hear(from, with: configuration, at: datagram.source, &turn)
            noteCommand(of: from, in: message)
            guard try admits(message, from: from, configuration?.standing, &turn) else {
                return nil
            }
            if case .probeReply(let reply) = message {
                repair?.note(reply, from: from, configuration?.standing, sequence)
            }
            guard node.canAnswer(message) else { return nil }
            let rollback = memory.note(
                message, from: from, disk: configuration?.standing?.disk, sequence, to: node,
                at: turn.now)
            turn.note(rollback.map(LogLine.init))
            guard !forgetPromises(&turn) else { return nil }
            // A follower that could not save its own vote does not offer to take over.
            if case .appendEntries = message, disk.isHung || !disk.isWritable {
                step(.electionCooldown(for: node.timing.heartbeatInterval), &turn)
            }
            deliver(
                message, from: from, configuration?.standing, sequence: sequence, in: datagram,
                proof, &turn)
            noteCatchUp(after: message)
            return nil
        case .record(let piece, let from, let to, let configuration):
            // A copy of a data directory, at another port, must not depose the real cluster.
            guard peers.isConfigured(datagram.source) || peers.peer(at: datagram.source) == from
            else { throw .stranger }
            try verify(from, to: to, in: datagram, of: speaker, proof)
            // A machine that was left behind must learn that, even if the timing has changed since.
            if !node.hasRecord { try compare(configuration, of: from, &turn) }
            try hear(from, with: configuration, at: datagram.source, &turn)
            take(piece, from: from, configuration.standing, &turn)
            return nil
        case .query(.store(let inquiry), let sequence):
            return try admit(inquiry, sequence, in: datagram, proof, &turn)
        case .query(let query, let sequence):
            // A client at a peer's address has not been charged for this datagram yet.
            let look = speaker == nil ? 0 : 1
            let page = query.asksForPage ? StrangerBudget.page : 0
            guard strangerBudget.spend(look + page, at: turn.now) else { throw .tooMany }
            guard let client = try admit(query, sequence, in: datagram, proof, &turn) else {
                return nil
            }
            // Without keys, that includes every user of this machine: a datagram names no user.
            let isAllowed = proof.freshClient != nil || datagram.isLocal
            return answer(query, of: client, isAllowed: isAllowed, &turn)
        case .reply: throw .unasked
        }
    }

    /// Checks that a datagram is for this peer, and comes from the peer that it names.
    private mutating func verify(
        _ from: NodeID, to: NodeID, in datagram: ArrivedDatagram, of speaker: NodeID?,
        _ proof: Proof
    ) throws(DropReason) {
        guard to == node.id else { throw .misaddressed }
        guard speaker == from, proof == .signed || peers.isConfigured(datagram.source) else {
            throw .stranger
        }
        trust.note(proof, of: from)
        guard proof.isPeers else { throw .unauthenticated }
    }

    /// Notes that a peer answers.
    private mutating func hear(
        _ peer: NodeID, with file: ConfigurationDigest?, at source: SocketAddress,
        _ turn: inout Turn
    ) throws(DropReason) {
        try meet(peer, with: file, at: source, &turn)
        let isMember = node.record?.counts(peer, disk: file?.standing?.disk) ?? true
        peers.hear(peer, with: file?.standing?.disk, from: source, isMember: isMember, at: turn.now)
        paths.hear(peer)
        if !mismatches.isEmpty { mismatches.clusters.remove(peer) }
    }

    /// The silent peer that sends from another port of its host, if its signature can prove that.
    ///
    /// In that case, a router has changed the port. It still leads the peer's own port to a
    /// container that was replaced, because the heartbeats keep that mapping alive. Without keys,
    /// any process on that host could claim the same, so it is only logged.
    private mutating func speakerBehindRouter(
        _ datagram: ArrivedDatagram, _ turn: inout Turn
    ) -> NodeID? {
        let silent = peers.silentPeers(onHostOf: datagram.source, at: turn.now)
        guard !silent.isEmpty,
            case .peer(let from, let to, _, _, _)? = try? codec.decode(datagram.bytes),
            to == node.id, silent.contains(from)
        else { return nil }
        if peers.isWarningDue(of: from, at: turn.now) {
            turn.note(.portChanged(of: from, settings, to: datagram.source, trust.hasKeys))
        }
        return trust.hasKeys ? from : nil
    }

    private func decode(_ bytes: [UInt8]) throws(DropReason) -> Datagram {
        do throws(WireError) {
            return try codec.decode(bytes)
        } catch {
            throw DropReason(error)
        }
    }

    /// Rejects a peer with another timing, and in a fixed cluster one with another majority.
    ///
    /// A peer of an earlier version does not tell its configuration.
    private mutating func compare(
        _ other: ConfigurationDigest?, of peer: NodeID, _ turn: inout Turn
    ) throws(DropReason) {
        guard let other, !other.isSameFile(as: digest) || !mismatches.isEmpty else { return }
        if let difference = digest.difference(of: other) {
            let hasSameTiming = digest.hasSameTiming(as: other)
            if hasSameTiming, other.standing != nil { recordSoleMembership(&turn) }
            guard hasSameTiming, node.admitsOtherIDs(from: other.standing) else {
                if mismatches.configurations.insert(peer).inserted {
                    turn.note(.otherConfiguration(peer, difference))
                }
                throw .otherConfiguration
            }
        }
        if mismatches.configurations.remove(peer) != nil { turn.note(.sameConfiguration(peer)) }
        if other.layout == digest.layout {
            mismatches.layouts.remove(peer)
        } else if mismatches.layouts.insert(peer).inserted {
            turn.note(.otherLayout(peer))
        }
    }

    /// Logs once that a peer is not heard because its cluster, and so its signature, has another
    /// name.
    private mutating func suspectOtherCluster(_ datagram: ArrivedDatagram, _ turn: inout Turn) {
        guard let peer = peers.peer(at: datagram.source), !mismatches.clusters.contains(peer),
            let name = codec.otherCluster(claimedBy: datagram.bytes)
        else { return }
        mismatches.clusters.insert(peer)
        // Anybody can write such a datagram, so no other name gets into the log.
        let isSameWord = name.lowercased() == settings.cluster.lowercased()
        turn.note(.otherCluster(peer, isSameWord ? name : nil, than: settings.cluster))
    }

    /// Notes that a host refused a datagram: a hint about the peer with this exact address.
    mutating func noteRefusal(by endpoint: SocketAddress, _ turn: inout Turn) {
        counters.unsent[.refused, default: 0] += 1
        guard let peer = peers.peer(at: endpoint) else { return }
        // A peer that moves may answer at its other address.
        guard !peers.moving.contains(peer) || peers.endpoint(of: peer, at: turn.now) == endpoint
        else { return }
        peers.noteRefusal(by: peer, at: turn.now)
        step(.connectionRefused(by: peer), &turn)
    }
}

/// The peers that were last heard with other settings; each mismatch is logged once.
struct Mismatches: Hashable, Sendable {
    /// Their majority is another one, so they are ignored.
    var configurations: Set<NodeID> = []
    var layouts: Set<NodeID> = []
    var clusters: Set<NodeID> = []
    var versions: Set<NodeID> = []

    var isEmpty: Bool { configurations.isEmpty && layouts.isEmpty && clusters.isEmpty }
}

/// Limits how many datagrams from strangers are examined, so that heartbeats do not have to wait.
///
/// It allows a burst, and then a fixed rate.
struct StrangerBudget: Hashable, Sendable {
    private var left = StrangerBudget.burst
    private var refilled: Instant

    /// The size of the burst.
    static let burst = 256

    /// The cost of a page of the leader changes or of the metrics, on top of that of the query.
    static let page = 3

    /// The time until one more datagram is allowed: 2,000 a second.
    static let interval = Duration.microseconds(500)

    init(at now: Instant) { refilled = now }

    /// Spends the cost of one datagram, or more; false if too little is left.
    mutating func spend(_ cost: Int = 1, at now: Instant) -> Bool {
        let earned = (now - refilled).microseconds / Self.interval.microseconds
        if earned > 0 {
            left = Int(min(Int64(Self.burst), Int64(left) + earned))
            refilled = refilled + Self.interval * Int(clamping: earned)
        }
        guard left >= cost else { return false }
        left -= cost
        return true
    }

    /// Returns the cost of a datagram, because its sender is not a stranger.
    mutating func giveBack() { left = min(Self.burst, left + 1) }
}

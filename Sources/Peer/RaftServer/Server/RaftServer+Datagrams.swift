internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A datagram that has passed the checks of its size, its rate and its signature.
struct AdmittedDatagram {
    let incoming: IncomingDatagram
    /// The peer at the datagram's source, or `nil` if it comes from a client or a stranger.
    let peer: NodeID?
    let proof: SenderProof
}

extension RaftServer {
    /// Handles an incoming datagram, which holds a peer's message or a client's query.
    ///
    /// A datagram that fails a check is dropped and counted.
    ///
    /// - Returns: The client's query, if the caller has to answer it.
    mutating func receive(_ datagram: IncomingDatagram, _ step: inout ServerStep) -> ClientQuery? {
        counters.datagramsReceived += 1
        guard !datagram.isTruncated, datagram.bytes.count <= settings.datagramBytes else {
            countDrop(.tooLong, from: datagram.source, at: step.now)
            return nil
        }
        guard let datagram = joinIfPiece(datagram, &step) else { return nil }
        do throws(DropReason) {
            return try processDatagram(datagram, &step)
        } catch {
            checkForClusterNameMismatch(datagram, &step)
            checkForForeignPeer(datagram, error, &step)
            if [.unauthenticated, .stranger].contains(error), isFromUnresolvedPeer(datagram, &step)
            {
                counters.dropped[.stranger, default: 0] += 1
            } else {
                countDrop(error, from: datagram.source, at: step.now)
            }
            return nil
        }
    }

    /// Returns the request that a piece completes, or `nil` if pieces are missing.
    ///
    /// Any other datagram is returned as it is. Only the leader's pieces are kept.
    private mutating func joinIfPiece(_ datagram: IncomingDatagram, _ step: inout ServerStep)
        -> IncomingDatagram?
    {
        guard let piece = codec.piece(in: datagram.bytes) else { return datagram }
        guard let leader = node.leader, peers.peer(at: datagram.source) == leader else {
            // Pieces still arrive after a restart or an election, so they are not logged.
            counters.dropped[.unasked, default: 0] += 1
            return nil
        }
        guard let request = pieceJoiner.add(piece) else {
            step.isInputRoutine = true
            return nil
        }
        var joined = datagram
        joined.bytes = request
        return joined
    }

    /// Returns whether a datagram comes from a peer whose host name has not given an address yet.
    ///
    /// Suppose that db3 starts with an empty disk, and that a heartbeat of db1 arrives before the
    /// lookup of db1 has ended. db3 has to drop the heartbeat, but nobody has done anything wrong.
    /// With keys, the signature must show that it is no forgery.
    private func isFromUnresolvedPeer(_ datagram: IncomingDatagram, _ step: inout ServerStep)
        -> Bool
    {
        guard peers.hasPeerWithoutAddress, peers.peer(at: datagram.source) == nil,
            let (from, to) = (try? codec.decode(datagram.bytes))?.route, to == node.id,
            peers[from]?.endpoints.isEmpty == true
        else { return false }
        guard let authenticator = authentication.authenticator else { return true }
        return authenticator.makeSession(withForeignPeer: from.number, using: &step.secrets)
            .hasValidSignature(datagram.bytes)
    }

    mutating func countDrop(_ reason: DropReason, from source: SocketAddress, at now: Instant) {
        counters.dropped[reason, default: 0] += 1
        // Challenges are normal after a peer has started, so they are not worth logging.
        if reason != .challenged { dropSummary.countDrop(reason, from: source, at: now) }
    }

    /// Counts a harmless replay in the metrics without logging it.
    ///
    /// Such replays also occur in a healthy cluster.
    mutating func countExpectedReplay() { counters.dropped[.replayed, default: 0] += 1 }

    /// Takes a datagram from its bytes to its receiver, or throws the reason for dropping it.
    private mutating func processDatagram(
        _ incoming: IncomingDatagram, _ step: inout ServerStep
    ) throws(DropReason) -> ClientQuery? {
        guard let datagram = try admitDatagram(incoming, &step) else { return nil }
        let (contents, update) = try decode(incoming.bytes)
        switch contents {
        case .peer(let from, let to, let sequence, let message, let configuration):
            try verifySender(from, to: to, in: datagram)
            let received = PeerMessage(
                message: message, sender: from, sequence: sequence, configuration: configuration,
                datagram: datagram)
            try processPeerMessage(received, update, &step)
            return nil
        case .record(let piece, let from, let to, let configuration):
            try admitRecordPiece(from: from, to: to, configuration, in: datagram, &step)
            receiveRecordPiece(piece, from: from, configuration.membershipHeader, &step)
            return nil
        case .query(.store(let request), let sequence):
            return try admitStoreRequest(request, sequence, in: incoming, datagram.proof, &step)
        case .query(let query, let sequence):
            return try receiveQuery(query, sequence, in: datagram, &step)
        case .reply: throw .unasked
        }
    }

    /// Checks the rate and the signature of a datagram, with the cheap checks first.
    ///
    /// Returns `nil` if nothing is left to do, as for a reply to a query of this peer.
    ///
    /// The signature is normally verified before the message is decoded. `identifyPeerBehindNAT`
    /// decodes first, to learn whose signature to check.
    private mutating func admitDatagram(_ datagram: IncomingDatagram, _ step: inout ServerStep)
        throws(DropReason) -> AdmittedDatagram?
    {
        // A query counts as a client's even if it comes from a peer's address, because peers ask
        // for each other's cluster id as clients.
        let knownPeer = codec.isQuery(datagram.bytes) ? nil : peers.peer(at: datagram.source)
        guard knownPeer != nil || unknownSenderLimiter.spendTokens(at: step.now) else {
            throw .tooMany
        }
        if receiveServiceStateReply(datagram) || receiveClusterIDReply(datagram, &step) {
            return nil
        }
        if recentStateQueries.isAnswered(by: datagram, codec, at: step.now) {
            // Late replies also occur in a healthy cluster, so they are counted but not logged.
            counters.dropped[.unasked, default: 0] += 1
            return nil
        }
        let peer = knownPeer ?? identifyPeerBehindNAT(datagram, &step)
        guard let proof = try authenticateDatagram(datagram, from: peer, &step) else { return nil }
        return AdmittedDatagram(incoming: datagram, peer: peer, proof: proof)
    }

    private mutating func receiveQuery(
        _ query: Query, _ sequence: UInt64, in datagram: AdmittedDatagram, _ step: inout ServerStep
    ) throws(DropReason) -> ClientQuery? {
        // A query from a peer's address has not been charged to the rate limiter yet.
        let baseCost = datagram.peer == nil ? 0 : 1
        let pageCost = query.asksForPage ? DatagramRateLimiter.pageCost : 0
        guard unknownSenderLimiter.spendTokens(baseCost + pageCost, at: step.now) else {
            throw .tooMany
        }
        guard
            let client = try admitQuery(
                query, sequence, in: datagram.incoming, datagram.proof, &step)
        else { return nil }
        // Without keys, this allows every user of this machine, because a datagram does not
        // identify a user.
        let isAllowed = datagram.proof.freshClient != nil || datagram.incoming.isLocal
        return answerQuery(query, of: client, isAllowed: isAllowed, &step)
    }

    /// Identifies a peer whose source port a NAT router has changed, so that its signature can be
    /// checked.
    ///
    /// This happens when a peer's container is replaced. Heartbeats keep the router's mapping for
    /// the old container alive. The configured port is therefore still taken, and the new container
    /// gets a different one.
    ///
    /// The datagram must name a silent peer as its sender, and must come from that peer's host.
    /// Otherwise, the result is `nil`.
    ///
    /// Without keys, any process on that host could claim to be the peer. In that case, the changed
    /// port is only logged, and the result is `nil` too.
    private mutating func identifyPeerBehindNAT(
        _ datagram: IncomingDatagram, _ step: inout ServerStep
    ) -> NodeID? {
        let silent = peers.silentPeers(onHostOf: datagram.source, at: step.now)
        guard !silent.isEmpty,
            case .peer(let from, let to, _, _, _)? = try? codec.decode(datagram.bytes),
            to == node.id, silent.contains(from)
        else { return nil }
        if peers.shouldWarnAboutPort(of: from, at: step.now) {
            step.log(.portChanged(of: from, settings, to: datagram.source, authentication.hasKeys))
        }
        return authentication.hasKeys ? from : nil
    }

    private func decode(_ bytes: [UInt8]) throws(DropReason) -> (Datagram, AvailabilityUpdate?) {
        do throws(WireError) {
            return try codec.decodeWithUpdate(bytes)
        } catch {
            throw DropReason(error)
        }
    }

    /// Logs, once for each peer, that a dropped datagram carries a different cluster name.
    ///
    /// The name is part of the signature, so such a peer fails authentication too.
    private mutating func checkForClusterNameMismatch(
        _ datagram: IncomingDatagram, _ step: inout ServerStep
    ) {
        guard let peer = peers.peer(at: datagram.source), !mismatches.clusters.contains(peer),
            let name = codec.otherCluster(claimedBy: datagram.bytes)
        else { return }
        mismatches.clusters.insert(peer)
        // Anybody can forge such a datagram, so the name is logged only if it differs from this
        // cluster's name just in letter case.
        let differsOnlyInCase = name.lowercased() == settings.cluster.lowercased()
        step.log(.clusterNameMismatch(peer, differsOnlyInCase ? name : nil, than: settings.cluster))
    }

    /// Handles an ICMP error saying that no process is listening at `endpoint`.
    ///
    /// If a peer has exactly this address, the Raft node takes the error as a hint that the peer
    /// has died.
    mutating func handleConnectionRefused(by endpoint: SocketAddress, _ step: inout ServerStep) {
        counters.unsent[.refused, default: 0] += 1
        guard let peer = peers.peer(at: endpoint),
            peers.isRefusalConclusive(from: endpoint, of: peer, at: step.now)
        else { return }
        peers.recordConnectionRefused(by: peer, at: step.now)
        stepNode(.connectionRefused(by: peer), &step)
    }
}

/// A token bucket that limits how many datagrams from unknown senders are examined, so that a flood
/// cannot delay heartbeats.
///
/// It allows an initial burst, and then a fixed rate.
struct DatagramRateLimiter: Hashable, Sendable {
    private var tokens = DatagramRateLimiter.burst
    private var lastRefillTime: Instant

    /// The maximum number of tokens, which is how many datagrams a burst may have.
    static let burst = 256

    /// The extra tokens charged for a query for one page of the leader history or of the metrics.
    static let pageCost = 3

    /// The time it takes to earn one token, which allows 2,000 datagrams per second.
    static let interval = Duration.microseconds(500)

    init(at now: Instant) { lastRefillTime = now }

    /// Spends `cost` tokens, and returns `false` without spending any if too few are left.
    ///
    /// One datagram costs one token.
    mutating func spendTokens(_ cost: Int = 1, at now: Instant) -> Bool {
        let earned = (now - lastRefillTime).microseconds / Self.interval.microseconds
        if earned > 0 {
            tokens = Int(min(Int64(Self.burst), Int64(tokens) + earned))
            lastRefillTime = lastRefillTime + Self.interval * Int(clamping: earned)
        }
        guard tokens >= cost else { return false }
        tokens -= cost
        return true
    }

    /// Refunds the token for a datagram whose sender turned out to be trusted.
    mutating func refundToken() { tokens = min(Self.burst, tokens + 1) }
}

extension Datagram {
    /// The sender and the receiver, or `nil` if the datagram is not between two peers.
    fileprivate var route: (from: NodeID, to: NodeID)? {
        switch self {
        case .peer(let from, let to, _, _, _), .record(_, let from, let to, _): (from, to)
        case .query, .reply: nil
        }
    }
}

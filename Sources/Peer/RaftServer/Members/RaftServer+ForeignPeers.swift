internal import RaftAuthentication
internal import Raft
internal import RaftWire

// Handles datagrams from foreign peers: machines that use this cluster's name, but that this peer
// does not work with.
extension RaftServer {
    /// Checks whether a dropped datagram comes from a foreign peer.
    ///
    /// A foreign peer uses this cluster's name, but its Raft messages are not accepted here.
    ///
    /// If the sender has a cluster id, it already belongs to a cluster. Bootstrapping or recovering
    /// here would then create a second one, so the sender is reported to the membership policy.
    /// Senders without a cluster id are ignored.
    ///
    /// The sender may have missed a recovery or its own removal. In that case, it is sent the
    /// current membership record.
    ///
    /// If this peer's disk is empty, the datagram needs no signature. If this peer is a member and
    /// has keys, the signature must be valid.
    mutating func checkForForeignPeer(
        _ datagram: IncomingDatagram, _ reason: DropReason, _ step: inout ServerStep
    ) {
        let hasPassedSession = [.stranger, .otherConfiguration].contains(reason)
        let isWrongPeerOrKey = [.misaddressed, .unauthenticated].contains(reason)
        let isReplayWorthInspecting = node.isEmpty && [.challenged, .replayed].contains(reason)
        let mayRevealForeignPeer = hasPassedSession || isWrongPeerOrKey || isReplayWorthInspecting
        guard mayRevealForeignPeer, node.disk != nil, node.isEmpty || node.hasRecord,
            recordExchange.rateLimiter.spendTokens(at: step.now),
            let (from, to, header) = (try? codec.decode(datagram.bytes))?.memberOrigin
        else { return }
        guard !node.isEmpty else {
            return observeForeignPeer(from, at: datagram.source, header, &step)
        }
        guard to == node.id else { return }
        var link =
            recordExchange.foreignPeers.value(for: from, at: datagram.source, step.now) ?? .init()
        let isAtOwnAddress = peers.peer(at: datagram.source) == from
        var isFresh = true
        if isAtOwnAddress {
            guard hasPassedSession || !authentication.hasKeys else { return }
        } else if let authenticator = authentication.authenticator,
            !authentication.acceptsUnsigned || UnverifiedSignature(endOf: datagram.bytes) != nil
        {
            let session =
                link.session
                ?? authenticator.makeSession(withForeignPeer: from.number, using: &step.secrets)
            guard session.hasValidSignature(datagram.bytes) else { return }
            link.session = session
            isFresh = false
        }
        if MembersPolicy.hasMissedRecoveryOrRemoval(from, header, by: node) {
            link.credit = min(link.credit + datagram.bytes.count, 1 << 20)
            if isFresh || verifyDatagramIsFresh(datagram, over: &link, &step) {
                offerMembershipRecord(to: from, at: datagram.source, over: &link, &step)
            }
        }
        recordExchange.foreignPeers.storeValue(link, for: from, at: datagram.source, step.now)
        observeForeignPeer(from, at: datagram.source, header, &step)
    }

    /// Reports to the membership policy that a foreign peer was just heard, and logs any resulting
    /// warning.
    ///
    /// `isAnswer` is true if the peer replied to a query that was sent to an address in the cluster
    /// file.
    mutating func observeForeignPeer(
        _ id: NodeID, at source: SocketAddress, _ header: MembershipHeader?, isAnswer: Bool = false,
        _ step: inout ServerStep
    ) {
        let event = membersPolicy.observeForeignPeer(
            id, at: source, header, isAnswer: isAnswer, node, step.now)
        step.log(event.map(LogLine.init))
    }

    /// Returns whether a signed datagram from a foreign peer is fresh.
    ///
    /// If the datagram could be a replay, its sender is sent a challenge.
    private mutating func verifyDatagramIsFresh(
        _ datagram: IncomingDatagram, over link: inout MembershipRecordExchange.ForeignPeerLink,
        _ step: inout ServerStep
    ) -> Bool {
        let reception = link.session?.receiveDatagram(
            datagram.bytes, at: step.now - .zero, using: &step.secrets)
        if reception?.result == .challenged, let challenge = reception?.replies.first {
            link.credit -= challenge.count
            enqueueImmediateDatagram(challenge, to: datagram.source, &step)
        }
        return reception?.result == .accepted
    }

    /// Sends the membership record to a foreign peer.
    ///
    /// The source address may be forged, so this peer never sends more bytes to it than it has
    /// received from it.
    private mutating func offerMembershipRecord(
        to id: NodeID, at source: SocketAddress,
        over link: inout MembershipRecordExchange.ForeignPeerLink,
        _ step: inout ServerStep
    ) {
        guard step.now >= link.nextOffer else { return }
        let pieces = encodeRecordAsDatagrams(for: id)
        let signatures = authentication.hasKeys ? pieces.count * Authenticator.signatureBytes : 0
        let cost = pieces.reduce(signatures) { $0 + $1.count }
        guard cost <= link.credit else { return }
        link.credit = link.credit - cost
        link.nextOffer = step.now + .milliseconds(200)
        let isAtOwnAddress = peers.peer(at: source) == id
        for piece in pieces {
            let signed =
                isAtOwnAddress
                ? authentication.sign(piece, to: id, at: step.now)
                : link.session?.sign(piece, at: step.now - .zero) ?? piece
            enqueueImmediateDatagram(signed, to: source, &step)
        }
    }
}

extension Datagram {
    /// The sender, the receiver and the sender's membership header.
    ///
    /// The value is `nil` unless the datagram comes from a peer that has a cluster id.
    fileprivate var memberOrigin: (from: NodeID, to: NodeID, header: MembershipHeader)? {
        switch self {
        case .peer(let from, let to, _, _, let digest?), .record(_, let from, let to, let digest):
            digest.membershipHeader.flatMap { $0.clusterID == nil ? nil : (from, to, $0) }
        case .peer, .query, .reply: nil
        }
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

// The datagrams of machines that this peer does not work with.
extension RaftServer {
    /// Looks at a dropped datagram, in case it has this cluster's name and a history.
    ///
    /// An empty peer believes any such datagram. With keys, a member needs a right signature.
    mutating func overhear(_ datagram: ArrivedDatagram, _ reason: DropReason, _ turn: inout Turn) {
        let hasPassedSession = [.stranger, .otherConfiguration].contains(reason)
        let mayTell =
            hasPassedSession || [.misaddressed, .unauthenticated].contains(reason)
            || node.isEmpty && [.challenged, .replayed].contains(reason)
        guard mayTell, node.disk != nil, node.isEmpty || node.hasRecord,
            exchange.budget.spend(at: turn.now),
            let (from, to, standing) = (try? codec.decode(datagram.bytes))?.origin
        else { return }
        guard !node.isEmpty else { return sight(from, at: datagram.source, standing, &turn) }
        guard to == node.id else { return }
        var link = exchange.strangers.note(on: from, at: datagram.source, turn.now) ?? .init()
        let isAtOwnAddress = peers.peer(at: datagram.source) == from
        var isFresh = true
        if isAtOwnAddress {
            guard hasPassedSession || !trust.hasKeys else { return }
        } else if let authenticator = trust.authenticator,
            !trust.acceptsUnsigned || ClaimedSignature(endOf: datagram.bytes) != nil
        {
            let session =
                link.session
                ?? authenticator.session(withStranger: from.number, using: &turn.secrets)
            guard session.hasSigned(datagram.bytes) else { return }
            link.session = session
            isFresh = false
        }
        if MembersPolicy.isLeftBehind(from, standing, by: node) {
            link.credit = min(link.credit + datagram.bytes.count, 1 << 20)
            if isFresh || confirm(datagram, over: &link, &turn) {
                offerRecord(to: from, at: datagram.source, over: &link, &turn)
            }
        }
        exchange.strangers.keep(link, on: from, at: datagram.source, turn.now)
        sight(from, at: datagram.source, standing, &turn)
    }

    /// Tells the policy that a machine was just heard, and logs what that means.
    mutating func sight(
        _ id: NodeID, at source: SocketAddress, _ standing: Standing?, isAnswer: Bool = false,
        _ turn: inout Turn
    ) {
        let news = members.sight(id, at: source, standing, isAnswer: isAnswer, node, turn.now)
        turn.note(news.map(LogLine.init))
    }

    /// Whether a signed datagram is fresh; if it may be a replay, its sender gets a challenge.
    private mutating func confirm(
        _ datagram: ArrivedDatagram, over link: inout RecordExchange.Link, _ turn: inout Turn
    ) -> Bool {
        let reception = link.session?.receive(
            datagram.bytes, at: turn.now - .zero, using: &turn.secrets)
        if reception?.verdict == .challenged, let challenge = reception?.replies.first {
            link.credit -= challenge.count
            postAtOnce(challenge, to: datagram.source, &turn)
        }
        return reception?.verdict == .accepted
    }

    /// Sends the record, but never more bytes than have arrived, because the address may be forged.
    private mutating func offerRecord(
        to id: NodeID, at source: SocketAddress, over link: inout RecordExchange.Link,
        _ turn: inout Turn
    ) {
        guard turn.now >= link.nextOffer else { return }
        let pieces = recordDatagrams(to: id)
        let signatures = trust.hasKeys ? pieces.count * Authenticator.signatureBytes : 0
        let cost = pieces.reduce(signatures) { $0 + $1.count }
        guard cost <= link.credit else { return }
        link.credit = link.credit - cost
        link.nextOffer = turn.now + .milliseconds(200)
        let isAtOwnAddress = peers.peer(at: source) == id
        for piece in pieces {
            let signed =
                isAtOwnAddress
                ? trust.sign(piece, to: id, at: turn.now)
                : link.session?.sign(piece, at: turn.now - .zero) ?? piece
            postAtOnce(signed, to: source, &turn)
        }
    }
}

extension Datagram {
    /// The sender, the receiver and the sender's standing; `nil` unless the sender has a history.
    fileprivate var origin: (from: NodeID, to: NodeID, standing: Standing)? {
        switch self {
        case .peer(let from, let to, _, _, let file?), .record(_, let from, let to, let file):
            file.standing.flatMap { $0.history == nil ? nil : (from, to, $0) }
        case .peer, .query, .reply: nil
        }
    }
}

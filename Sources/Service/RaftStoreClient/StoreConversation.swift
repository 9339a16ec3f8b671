internal import Raft
internal import RaftClient
internal import RaftWire

/// Sends one store request in datagrams and collects its response, retransmitting whatever gets
/// lost.
///
/// A long request or response is split into many datagrams, of which only a limited number are in
/// flight at a time. The type does no I/O. `StoreExchange` starts a new conversation for each
/// attempt.
struct StoreConversation: Sendable {
    /// The way in which a conversation has ended.
    enum Outcome: Hashable {
        /// The complete response has arrived, and consists of these bytes.
        case response([UInt8])
        /// The peer cannot respond, for example because it is not the leader, so the client should
        /// try again.
        case declined
        /// Every contacted peer has refused the request permanently, so a retry is pointless.
        case refused(StoreReply)
    }

    /// A datagram that the client has to send, and to repeat until it gets a reply.
    private struct OutgoingDatagram {
        let peer: Int
        let content: StoreDatagram.PieceOperation
        var attempt = 0
        var firstSendTime = Instant.zero
        var lastSendTime = Instant.zero
        var nextSendTime = Instant.zero
        var backlog = ClientLink.Backlog()
        /// The peer's last rejection of this datagram, or `nil` if there is none or the peer has
        /// become unreachable.
        var refusal: StoreReply?
    }

    /// How long to wait before asking a peer again after it has replied "not the leader".
    private static let searchBackoff = Duration.milliseconds(25)

    /// The random number that identifies the request in all of its datagrams.
    private let number: UInt64
    /// Whether the request goes to several peers in order to find the leader.
    private let isSearching: Bool
    private var datagrams: [OutgoingDatagram]
    private var firstSequence: UInt64
    /// The indices of the datagrams that have been sent and are waiting for a reply.
    private var inFlight: [Int] = []
    /// The index of the first datagram that has not been sent yet.
    private var nextUnsentIndex = 0
    private var response: PayloadAssembler?

    /// The link to the leader, which keeps a long request or response from delaying the leader's
    /// heartbeats.
    var link: ClientLink

    /// The outcome of the conversation, or `nil` while it is in progress.
    private(set) var outcome: Outcome?

    /// The index of the peer that has sent the response, or `nil` if none has.
    private(set) var leader: Int?

    /// When a piece of the request was last acknowledged, or a piece of the response last arrived.
    private(set) var lastProgressTime = Instant.zero

    /// When the peer last replied that it is still working on the request.
    private(set) var lastPendingReplyTime = Instant.zero

    /// Prepares to send an encoded request to the given peers, one of which may be the leader.
    ///
    /// - Precondition: A request to several peers fits into a single datagram.
    init(
        _ request: [UInt8], to peers: [Int], over link: ClientLink,
        using generator: inout some RandomNumberGenerator
    ) {
        let offsets = PayloadPiece.pieceOffsets(of: request.count)
        precondition(peers.count == 1 || offsets.count == 1, "a long question has one receiver")
        number = .random(in: 1..<1 << 52, using: &generator)
        firstSequence = .random(in: 1..<1 << 52, using: &generator)
        isSearching = peers.count > 1
        datagrams = peers.flatMap { peer in
            offsets.map {
                OutgoingDatagram(peer: peer, content: .request(PayloadPiece(of: request, at: $0)))
            }
        }
        self.link = link
        self.link.beginRequest()
    }

    /// The time at which to call ``takeDueDatagrams(at:)`` again if no reply arrives first.
    ///
    /// It is `nil` if no datagram is in flight.
    var deadline: Instant? { inFlight.map { datagrams[$0].nextSendTime }.min() }

    /// Whether the whole request has been sent, so that the peer might act on it.
    var isRequestSent: Bool { response != nil || nextUnsentIndex == datagrams.count }

    /// Whether a long response has begun to arrive, and some of its pieces are missing.
    var isResponseIncomplete: Bool { response != nil && (outcome == nil || outcome == .declined) }

    /// Whether a majority of the contacted peers refuses to serve this machine.
    var isForbidden: Bool { datagrams.count { $0.refusal == .forbidden } > datagrams.count / 2 }

    /// Returns the datagrams that must be sent now, whether for the first time or as retries.
    mutating func takeDueDatagrams(at now: Instant) -> [PeerQuery.Request] {
        while nextUnsentIndex < datagrams.count, canSendDatagram(at: now) {
            inFlight.append(nextUnsentIndex)
            datagrams[nextUnsentIndex].firstSendTime = now
            datagrams[nextUnsentIndex].backlog = ClientLink.Backlog(
                count: inFlight.count, oldestSendTime: datagrams[inFlight[0]].firstSendTime)
            link.recordSend(inFlight: inFlight.count, at: now)
            nextUnsentIndex += 1
        }
        return inFlight.filter { datagrams[$0].nextSendTime <= now }.map { index in
            let query = Query.store(StoreDatagram(requestID: number, datagrams[index].content))
            let retryDelay = RetryPolicy.once.retryDelay(after: datagrams[index].attempt)
            datagrams[index].lastSendTime = now
            datagrams[index].nextSendTime = now + link.expectedRoundTrip + retryDelay
            datagrams[index].attempt += 1
            return PeerQuery.Request(
                peerIndex: datagrams[index].peer, query: query,
                sequence: firstSequence + UInt64(index),
                bytes: query.datagramBytes)
        }
    }

    /// Returns whether another datagram may be sent now.
    ///
    /// A search for the leader is not limited, because it asks all peers at once.
    private mutating func canSendDatagram(at now: Instant) -> Bool {
        if isSearching, response == nil { return true }
        return link.hasRoom(inFlight: inFlight.count, at: now)
    }

    /// Measures the round trip of an in-flight datagram, and updates the congestion window.
    ///
    /// Call this only for replies that the peer sends immediately. The time that it takes to
    /// execute a request would be mistaken for network delay.
    private mutating func recordRoundTrip(ofSlot slot: Int, at now: Instant) {
        let datagram = datagrams[inFlight[slot]]
        // If all later datagrams are still in flight, none of them has overtaken this one.
        let isOvertaken = inFlight.count - slot < nextUnsentIndex - inFlight[slot]
        let copy: ClientLink.Copy = datagram.attempt == 1 ? .only : isOvertaken ? .retry : .unknown
        link.recordReply(
            to: copy, after: now - datagram.firstSendTime, behind: datagram.backlog, at: now)
        if datagram.attempt > 1 { link.recordReplyToRetry(after: now - datagram.lastSendTime) }
    }

    /// Handles a reply from a peer, or the report that a peer is unreachable.
    ///
    /// Unexpected replies are ignored.
    mutating func handle(_ event: PeerQuery.TransportEvent, at now: Instant) {
        switch event {
        case .reply(.store(let reply), let peer, let sequence):
            guard sequence >= firstSequence, sequence - firstSequence < UInt64(datagrams.count),
                datagrams[Int(sequence - firstSequence)].peer == peer,
                let slot = inFlight.firstIndex(of: Int(sequence - firstSequence))
            else { return }
            handleReply(reply, toSlot: slot, at: now)
        case .unreachable(_, let peer):
            guard let slot = inFlight.firstIndex(where: { datagrams[$0].peer == peer }) else {
                return
            }
            handleRejection(ofSlot: slot, nil, at: now)
        case .reply, .unsigned, .challenged: break
        }
    }

    /// Handles the reply to the datagram at position `slot` of `inFlight`.
    private mutating func handleReply(_ reply: StoreReply, toSlot slot: Int, at now: Instant) {
        let peer = datagrams[inFlight[slot]].peer
        switch reply {
        case .response(let piece):
            if response != nil { recordRoundTrip(ofSlot: slot, at: now) }
            lastProgressTime = now
            inFlight.remove(at: slot)
            addResponsePiece(piece, from: peer)
        case .incomplete:
            recordRoundTrip(ofSlot: slot, at: now)
            lastProgressTime = now
            inFlight.remove(at: slot)
            // Every piece was acknowledged, yet the request is incomplete, so the peer must have
            // evicted some pieces.
            if inFlight.isEmpty, nextUnsentIndex == datagrams.count { outcome = .declined }
        case .pending: lastPendingReplyTime = now
        case .notLeader, .busy, .unknownRequest, .undecided, .forbidden, .noStore:
            handleRejection(ofSlot: slot, reply, at: now)
        }
    }

    /// Stores a piece of the response.
    ///
    /// After the first piece, the remaining pieces are requested from the same peer.
    private mutating func addResponsePiece(_ piece: PayloadPiece, from peer: Int) {
        if response == nil {
            leader = peer
            // An oversized response is replaced by an empty one, which the caller treats as not
            // understood.
            guard piece.totalBytes <= Limits.storeResponseBytes else {
                return outcome = .response([])
            }
            response = PayloadAssembler(totalBytes: piece.totalBytes)
            firstSequence += UInt64(datagrams.count)
            datagrams = PayloadPiece.pieceOffsets(of: piece.totalBytes).filter {
                $0 != piece.offset
            }
            .map { OutgoingDatagram(peer: peer, content: .response(from: $0)) }
            inFlight = []
            nextUnsentIndex = 0
        }
        response?.add(piece)
        if let payload = response?.payload { outcome = .response(payload) }
    }

    /// Handles a peer that has rejected the request or is unreachable.
    ///
    /// During a search for the leader, that peer is asked again after a short backoff. Otherwise
    /// the conversation ends.
    private mutating func handleRejection(ofSlot slot: Int, _ reply: StoreReply?, at now: Instant) {
        let index = inFlight[slot]
        guard isSearching, response == nil else { return outcome = .declined }
        datagrams[index].refusal = reply
        datagrams[index].attempt = 1
        datagrams[index].nextSendTime = now + Self.searchBackoff
        let refusals = datagrams.map(\.refusal)
        if let reply, refusals.allSatisfy({ $0 == .forbidden || $0 == .noStore }) {
            outcome = .refused(reply)
        }
    }
}

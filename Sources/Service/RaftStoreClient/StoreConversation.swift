package import Raft
internal import RaftClient
internal import RaftWire

/// The state machine of one store question: it schedules datagrams and handles replies.
///
/// A question and its answer can span many datagrams, of which only some are in flight at a time.
struct StoreConversation: Sendable {
    /// How a conversation ended.
    enum End: Hashable {
        case answer([UInt8])
        /// The peer cannot answer.
        case declined
        /// The peer rejects the request, for this reason.
        case refused(StoreReply)
    }

    /// A datagram that needs a reply.
    private struct Part {
        let peer: Int
        let content: StoreDatagram.Part
        var attempt = 0
        var firstSent = Instant.zero
        var next = Instant.zero
        /// The last reply, if it was a rejection.
        var refusal: StoreReply?
    }

    /// The most datagrams in flight at a time: a third of what fits into a socket's buffer.
    private static let mostInFlight = 32

    /// The longest round trip that delays a retry; a retry must come before the client gives up.
    private static let longestRoundTrip = Duration.milliseconds(200)

    /// How long to wait before a peer that does not lead is asked again.
    private static let pause = Duration.milliseconds(25)

    /// The client leaves 100 ms of a default lease to the service, and to the followers' data.
    private static let timing = {
        var timing = Timing()
        timing.leaseNotice = .milliseconds(100)
        return timing
    }()

    private let number: UInt64
    /// Whether several peers are asked, to find the leader.
    private let isSearching: Bool
    private var parts: [Part]
    private var firstSequence: UInt64
    private var underWay: [Int] = []
    private var unsent = 0
    private var answer: JoinedPieces?

    /// The round trip of the last piece that arrived.
    private var roundTrip = Duration.zero

    /// Keeps a long question or answer from delaying the heartbeats on a slow link.
    var window = CongestionWindow.ofClient

    /// The result; `nil` while in progress.
    private(set) var end: End?

    /// The peer that has answered.
    private(set) var leader: Int?

    /// When the last piece of the question or of the answer arrived.
    private(set) var progressAt = Instant.zero

    /// When the peer last replied that it is working on the answer.
    private(set) var pendingAt = Instant.zero

    /// Starts to ask these peers, one of which may lead.
    ///
    /// - Precondition: a question to several peers is a short one.
    init(
        _ question: [UInt8], to peers: [Int], using generator: inout some RandomNumberGenerator
    ) {
        let offsets = Piece.offsets(of: question.count)
        precondition(peers.count == 1 || offsets.count == 1, "a long question has one receiver")
        number = .random(in: 1..<1 << 52, using: &generator)
        firstSequence = .random(in: 1..<1 << 52, using: &generator)
        isSearching = peers.count > 1
        parts = peers.flatMap { peer in
            offsets.map { Part(peer: peer, content: .question(Piece(of: question, at: $0))) }
        }
    }

    /// When to call ``requests(at:)`` next, if nothing comes in before.
    var deadline: Instant? { underWay.map { parts[$0].next }.min() }

    /// Whether the whole question has been sent, so that the peer might act on it.
    var isAsked: Bool { answer != nil || unsent == parts.count }

    /// Whether a majority of the peers that were asked does not serve this machine.
    var isForbidden: Bool { parts.count { $0.refusal == .forbidden } > parts.count / 2 }

    /// The requests that are due.
    mutating func requests(at now: Instant) -> [PeerQuery.Request] {
        while unsent < parts.count, hasRoom(at: now) {
            underWay.append(unsent)
            parts[unsent].firstSent = now
            window.noteSent(inFlight: underWay.count, at: now)
            unsent += 1
        }
        return underWay.filter { parts[$0].next <= now }.map { index in
            let query = Query.store(StoreDatagram(number: number, parts[index].content))
            parts[index].next =
                now + roundTrip + RetryPolicy.once.retry(after: parts[index].attempt)
            parts[index].attempt += 1
            return PeerQuery.Request(
                peerIndex: parts[index].peer, query: query, sequence: firstSequence + UInt64(index),
                bytes: query.datagramBytes)
        }
    }

    /// Whether another datagram may leave; a search asks all peers at once.
    private mutating func hasRoom(at now: Instant) -> Bool {
        if isSearching, answer == nil { return true }
        return underWay.count < Self.mostInFlight
            && window.hasRoom(inFlight: underWay.count, at: now)
    }

    /// Notes a reply for which the peer had no work to do, so that it shows the link's delay.
    private mutating func measure(_ place: Int, _ now: Instant) {
        let span = now - parts[underWay[place]].firstSent
        roundTrip = min(span, Self.longestRoundTrip)
        window.note(roundTrip: span)
        window.noteDelivered(1, of: underWay.count, Self.timing)
    }

    /// Handles an event; a reply that is not awaited is ignored.
    mutating func handle(_ event: PeerQuery.Event, at now: Instant) {
        switch event {
        case .reply(.store(let report), let peer, let sequence):
            guard sequence >= firstSequence, sequence - firstSequence < UInt64(parts.count),
                parts[Int(sequence - firstSequence)].peer == peer,
                let place = underWay.firstIndex(of: Int(sequence - firstSequence))
            else { return }
            take(report, at: place, now)
        case .unreachable(_, let peer):
            guard let place = underWay.firstIndex(where: { parts[$0].peer == peer }) else { return }
            decline(place, nil, now)
        case .reply, .unsigned: break
        }
    }

    private mutating func take(_ report: StoreReply, at place: Int, _ now: Instant) {
        let peer = parts[underWay[place]].peer
        switch report {
        case .answer(let piece):
            if answer != nil { measure(place, now) }
            progressAt = now
            underWay.remove(at: place)
            take(piece, from: peer)
        case .incomplete:
            measure(place, now)
            progressAt = now
            underWay.remove(at: place)
            // Every piece was acknowledged, yet the question is incomplete: the peer evicted some.
            if underWay.isEmpty, unsent == parts.count { end = .declined }
        case .pending: pendingAt = now
        case .notLeader, .busy, .unknownQuestion, .undecided, .forbidden, .noStore:
            decline(place, report, now)
        }
    }

    /// Takes a piece of the answer; after the first one, requests the others from the same peer.
    private mutating func take(_ piece: Piece, from peer: Int) {
        if answer == nil {
            leader = peer
            // No bytes are an answer that the client does not understand.
            guard piece.wholeBytes <= Limits.answerBytes else { return end = .answer([]) }
            answer = JoinedPieces(wholeBytes: piece.wholeBytes)
            firstSequence += UInt64(parts.count)
            parts = Piece.offsets(of: piece.wholeBytes).filter { $0 != piece.offset }
                .map { Part(peer: peer, content: .answer(from: $0)) }
            underWay = []
            unsent = 0
        }
        answer?.add(piece)
        if let whole = answer?.whole { end = .answer(whole) }
    }

    /// Goes on with the search for a leader, or ends if only one peer is asked.
    private mutating func decline(_ place: Int, _ report: StoreReply?, _ now: Instant) {
        let index = underWay[place]
        guard isSearching, answer == nil else { return end = .declined }
        parts[index].refusal = report
        parts[index].attempt = 1
        parts[index].next = now + Self.pause
        let refusals = parts.map(\.refusal)
        if let report, refusals.allSatisfy({ $0 == .forbidden || $0 == .noStore }) {
            end = .refused(report)
        }
    }
}

extension CongestionWindow {
    /// The first window of a client, which shares the leader's link with its followers.
    package static let ofClient = CongestionWindow(oneOf: 4)
}

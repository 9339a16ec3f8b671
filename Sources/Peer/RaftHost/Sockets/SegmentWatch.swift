internal import Raft
internal import RaftServer

/// Notices a path that drops datagrams in silence if they leave joined, as segments of one packet.
///
/// After a loss, a leader sends everything again from the first datagram that its follower lacks.
/// So its next request shows whether the first of the joined datagrams has arrived.
struct SegmentWatch {
    /// Where a request begins in the stream of a leader's entries or of its snapshot.
    private struct Position: Comparable {
        let term: Term
        let index: LogIndex
        let offset: Int

        /// `nil` unless the datagram has entries or a piece of a snapshot.
        init?(_ datagram: OutgoingDatagram) {
            guard case .appendEntries(let request)? = datagram.envelope?.message,
                !request.entries.isEmpty || request.snapshot?.bytes.isEmpty == false
            else { return nil }
            term = request.term
            index = request.previous.index
            offset = request.snapshot?.offset ?? 0
        }

        static func < (left: Self, right: Self) -> Bool {
            (left.term, left.index, left.offset) < (right.term, right.index, right.offset)
        }
    }

    /// How many packets in a row must be lost; a link that loses a tenth does that once in 100,000.
    static let mostLosses = 5

    /// A shorter packet passes wherever a single datagram does: this is the limit of Ethernet.
    private static let ordinaryBytes = 1_500

    private var newest: Position?

    /// The first long packet since the leader last went back, and when it left.
    private var joined: (position: Position, at: Instant)?
    private var losses = 0

    var areSegmentsLost: Bool { losses >= Self.mostLosses }

    /// Notes datagrams that leave together; `heard` is when their receiver last answered.
    mutating func note(_ batch: ArraySlice<OutgoingDatagram>, heard: Instant, at now: Instant) {
        // Nearly every datagram leaves alone.
        guard batch.count > 1 || joined != nil else { return }
        guard !areSegmentsLost, let first = batch.lazy.compactMap(Position.init).first else {
            return
        }
        if let newest, first <= newest, let joined = joined.take() {
            // A peer that is silent misses single datagrams too.
            if first > joined.position { losses = 0 } else if heard > joined.at { losses += 1 }
        }
        newest = batch.reversed().lazy.compactMap(Position.init).first
        guard joined == nil else { return }
        let pair = zip(batch, batch.dropFirst()).first { one, next in
            next.bytes.count <= one.bytes.count
                && one.bytes.count + next.bytes.count > Self.ordinaryBytes
        }
        joined = pair.flatMap { Position($0.0) }.map { ($0, now) }
    }
}

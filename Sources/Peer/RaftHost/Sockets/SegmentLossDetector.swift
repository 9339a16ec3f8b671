internal import Raft
internal import RaftServer

/// Detects a network path that silently drops datagrams sent with UDP segmentation offload.
///
/// With that offload, a batch of datagrams goes to the kernel as one large packet. The detector
/// infers the fate of such a packet from retransmissions, because a leader always resends from the
/// first entry that its follower lacks.
///
/// Suppose that peer 1 sends entries 11 to 20 to peer 2 as one large packet. If peer 1 later
/// resends from entry 15, the beginning of the packet got through, and the count of losses is
/// reset. If it resends from entry 11, although peer 2 has responded in the meantime, the packet
/// counts as lost.
///
/// After five such losses in a row, peer 1 sends its datagrams to peer 2 one by one. Otherwise,
/// every retransmission would be batched and dropped too, and peer 2 would never catch up.
struct SegmentLossDetector {
    /// Where the payload of an AppendEntries request starts in the leader's log or snapshot.
    private struct ReplicationPosition: Comparable {
        let term: Term
        let index: LogIndex
        let offset: Int

        /// Extracts the position from a datagram, or returns `nil` if the datagram carries neither
        /// log entries nor a chunk of a snapshot.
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

    /// The number of consecutive lost packets after which segmentation is turned off.
    ///
    /// On a link with 10% random loss, five packets in a row are lost only once in 100,000 times.
    static let lossThreshold = 5

    /// The Ethernet MTU, in bytes.
    ///
    /// Only larger packets are tracked, because a segmented packet up to this size gets through
    /// wherever a single datagram does.
    private static let ethernetMTU = 1_500

    private var lastSentPosition: ReplicationPosition?

    /// The segmented packet that is being watched for loss, and the time at which it was sent.
    ///
    /// This is the first large packet that the leader has sent since its last retransmission.
    private var trackedPacket: (position: ReplicationPosition, at: Instant)?
    private var consecutiveLosses = 0

    var areSegmentsLost: Bool { consecutiveLosses >= Self.lossThreshold }

    /// Records a batch of datagrams that is about to be sent.
    ///
    /// If the batch resends the data of `trackedPacket`, that packet counts as lost, provided that
    /// the receiver has responded in the meantime. `lastHeard` is the time of the receiver's last
    /// response.
    mutating func recordBatch(
        _ batch: ArraySlice<OutgoingDatagram>, lastHeard: Instant, at now: Instant
    ) {
        // Nearly all datagrams are sent singly, so keep that case cheap.
        guard batch.count > 1 || trackedPacket != nil else { return }
        guard !areSegmentsLost, let first = batch.lazy.compactMap(ReplicationPosition.init).first
        else {
            return
        }
        if let lastSentPosition, first <= lastSentPosition, let trackedPacket = trackedPacket.take()
        {
            // A silent peer misses single datagrams too, so its losses say nothing about
            // segmentation.
            if first > trackedPacket.position {
                consecutiveLosses = 0
            } else if lastHeard > trackedPacket.at {
                consecutiveLosses += 1
            }
        }
        lastSentPosition = batch.reversed().lazy.compactMap(ReplicationPosition.init).first
        guard trackedPacket == nil else { return }
        let pair = zip(batch, batch.dropFirst()).first { one, next in
            next.bytes.count <= one.bytes.count
                && one.bytes.count + next.bytes.count > Self.ethernetMTU
        }
        trackedPacket = pair.flatMap { ReplicationPosition($0.0) }.map { ($0, now) }
    }
}

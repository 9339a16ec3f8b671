import RaftPOSIX
import Raft
import Testing

@testable import RaftHost
@testable import RaftServer

@Suite("Detecting a network path that drops batched (segmentation offload) datagrams")
struct SegmentLossDetectorTests {
    /// Returns one AppendEntries request for each index, which carries the entry after that index.
    static func batch(
        _ indexes: Range<UInt64>, bytes: Int = 1_200, to address: SocketAddress
    ) -> [OutgoingDatagram] {
        indexes.map { index in
            let request = AppendEntries(
                term: Term(1), leader: NodeID(1),
                previous: LogPosition(term: Term(1), index: LogIndex(index)),
                entries: [LogEntry(term: Term(1), index: LogIndex(index + 1), command: [1])],
                commit: .zero)
            return OutgoingDatagram(
                bytes: [UInt8](repeating: 1, count: bytes), destination: address,
                envelope: Envelope(to: NodeID(2), sequence: 1, message: .appendEntries(request)))
        }
    }

    /// Returns whether the detector turns batching off after a leader has sent these batches.
    private func stopsBatching(_ batches: [Range<UInt64>], bytes: Int = 1_200, isHeard: Bool = true)
        -> Bool
    {
        var detector = SegmentLossDetector()
        var now = Instant.zero
        for indexes in batches {
            now = now + .milliseconds(10)
            let batch = Self.batch(indexes, bytes: bytes, to: .loopback(.ipv4, port: 0))
            detector.recordBatch(batch[...], lastHeard: isHeard ? now : .zero, at: now)
        }
        return detector.areSegmentsLost
    }

    /// Returns rounds that each consist of a single datagram, which arrives, and a batch of four,
    /// which is lost.
    private func rounds(_ numbers: Range<UInt64>) -> [Range<UInt64>] {
        numbers.flatMap { [$0..<($0 + 1), ($0 + 1)..<($0 + 5)] }
    }

    @Test(
        "a sender stops batching datagrams after five batches in a row are lost, but not after four"
    )
    func lost() {
        #expect(stopsBatching(rounds(0..<6)))
        #expect(!stopsBatching(rounds(0..<5)))
    }

    @Test("the count of lost batches is reset when the first datagram of a batch arrives")
    func sometimes() {
        #expect(!stopsBatching(rounds(0..<5) + rounds(6..<11) + rounds(12..<17)))
    }

    @Test(
        "datagram batching is not turned off without evidence that batching causes losses"
    )
    func noEvidence() {
        #expect(!stopsBatching(rounds(0..<20), isHeard: false))
        #expect(!stopsBatching(rounds(0..<20), bytes: 300))
        #expect(!stopsBatching((0..<20).map { ($0 * 4)..<($0 * 4 + 4) }))
    }
}

extension PeerSocketsTests {
    @Test(
        "after five batches in a row are lost, the sockets log once that the path drops batched datagrams"
    )
    func lostBatches() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        var sockets = PeerSockets(common)
        var records: [[String]] = []
        _ = sockets.send(datagram(to: other.localAddress))
        for _ in 0..<8 {
            _ = sockets.send(SegmentLossDetectorTests.batch(0..<2, to: other.localAddress))
            records.append(sockets.drainLogLines().map(\.event))
            // The clock counts microseconds, and the answer must come after the packet.
            Poll.sleep(for: .milliseconds(1))
            _ = other.send([3], to: address)
            _ = try sources(&sockets, atMost: 1)
        }
        #expect(records == [[], [], [], [], [], ["segmentsDropped"], [], []])
    }
}

import Raft
import RaftClient
import RaftWire
import Testing

@testable import RaftStoreClient

@Suite("Sending one store request in datagrams and receiving its response")
struct StoreConversationTests {
    private var generator = SplitMix64(seed: 7)

    private mutating func conversation(_ bytes: Int, to peers: [Int]) -> StoreConversation {
        StoreConversation(
            [UInt8](repeating: 5, count: bytes), to: peers, over: ClientLink(), using: &generator)
    }

    private func reply(
        _ report: StoreReply, to request: PeerQuery.Request
    ) -> PeerQuery.TransportEvent {
        .reply(.store(report), from: request.peerIndex, sequence: request.sequence)
    }

    @Test("a request is sent to all peers, and is resent to non-leaders until the leader responds")
    mutating func search() {
        var conversation = conversation(10, to: [0, 1, 2])
        let first = conversation.takeDueDatagrams(at: instant(0))
        #expect(first.map(\.peerIndex) == [0, 1, 2])
        conversation.handle(reply(.notLeader(NodeID(2)), to: first[0]), at: instant(1))
        conversation.handle(.unreachable(.refused, 2), at: instant(1))
        #expect(conversation.outcome == nil)
        #expect(conversation.takeDueDatagrams(at: instant(26)).map(\.peerIndex) == [0, 2])
        conversation.handle(
            reply(.response(PayloadPiece(of: [1, 2], at: 0)), to: first[1]), at: instant(27))
        #expect(conversation.outcome == .response([1, 2]))
        #expect(conversation.leader == 1)
    }

    @Test(
        "a response that claims an enormous length ends the conversation at once",
        arguments: [(8 << 20) + 1, 1 << 52])
    mutating func enormous(bytes: Int) {
        var conversation = conversation(10, to: [0])
        let piece = PayloadPiece(
            offset: 0, totalBytes: bytes, data: [UInt8](repeating: 1, count: 624))
        let request = conversation.takeDueDatagrams(at: instant(0))[0]
        conversation.handle(reply(.response(piece), to: request), at: instant(1))
        #expect(conversation.outcome == .response([]))
    }

    @Test(
        "a large request and response survive loss and duplication, with at most 64 datagrams in flight"
    )
    mutating func loss() {
        var conversation = conversation(100_000, to: [0])
        let answer = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 / 3) }
        var assembler = PayloadAssembler(totalBytes: 100_000)
        var now: UInt64 = 0
        while conversation.outcome == nil, now < 60_000 {
            now += 10
            let requests = conversation.takeDueDatagrams(at: instant(now))
            #expect(requests.count <= 64)
            for request in requests {
                guard case .store(let datagram) = request.query else { continue }
                let copies = UInt64.random(in: 0..<3, using: &generator)
                guard copies > 0 else { continue }
                var report = StoreReply.incomplete
                switch datagram.operation {
                case .request(let piece):
                    assembler.add(piece)
                    if assembler.payload != nil {
                        report = .response(PayloadPiece(of: answer, at: 0))
                    }
                case .response(let from): report = .response(PayloadPiece(of: answer, at: from))
                }
                for _ in 0..<copies {
                    conversation.handle(reply(report, to: request), at: instant(now))
                }
            }
        }
        #expect(conversation.outcome.map { $0 == .response(answer) } == true)
    }

    @Test(
        "a large response uses most of a 2 Mbit/s link without building up a long queue",
        arguments: [0, 60] as [UInt64])
    mutating func slowLink(roundTrip: UInt64) {
        var conversation = conversation(10, to: [0])
        let answer = [UInt8](repeating: 3, count: 200 * Limits.pieceBytes)
        var replies: [(at: UInt64, event: PeerQuery.TransportEvent)] = []
        var now: UInt64 = 0
        var linkFree: UInt64 = 0
        var longestQueue: UInt64 = 0
        while conversation.outcome == nil, now < 60_000 {
            now += 1
            while let first = replies.first, first.at <= now {
                conversation.handle(replies.removeFirst().event, at: instant(now))
            }
            for request in conversation.takeDueDatagrams(at: instant(now)) {
                guard case .store(let datagram) = request.query else { continue }
                let offset = if case .response(let from) = datagram.operation { from } else { 0 }
                linkFree = max(linkFree, now) + 5
                longestQueue = max(longestQueue, linkFree - now)
                let event = reply(.response(PayloadPiece(of: answer, at: offset)), to: request)
                replies.append((linkFree + roundTrip, event))
            }
        }
        #expect(conversation.outcome.map { $0 == .response(answer) } == true)
        #expect(longestQueue <= 60)
        #expect(now < 200 * 5 * 3 / 2)
    }

    @Test(
        "a request to one specific peer is declined if that peer is busy or is not the leader"
    )
    mutating func declined() {
        for (report, attempts) in [
            (StoreReply.notLeader(nil), 1), (.busy, 1), (.notLeader(nil), 2), (.undecided, 1),
            (.unknownRequest, 1),
        ] {
            var conversation = conversation(10, to: [0])
            #expect(!conversation.isRequestSent)
            let request = conversation.takeDueDatagrams(at: instant(0))[0]
            #expect(conversation.isRequestSent)
            if attempts == 2 {
                #expect(conversation.takeDueDatagrams(at: instant(50)) == [request])
            }
            conversation.handle(reply(.pending, to: request), at: instant(60))
            #expect(conversation.outcome == nil)
            conversation.handle(reply(report, to: request), at: instant(60))
            #expect(conversation.outcome == .declined)
        }
    }

    @Test("a request is refused once every peer has denied access")
    mutating func refused() {
        var conversation = conversation(10, to: [0, 1])
        let requests = conversation.takeDueDatagrams(at: instant(0))
        conversation.handle(reply(.forbidden, to: requests[0]), at: instant(1))
        #expect(conversation.outcome == nil)
        conversation.handle(reply(.forbidden, to: requests[1]), at: instant(1))
        #expect(conversation.outcome == .refused(.forbidden))
    }
}

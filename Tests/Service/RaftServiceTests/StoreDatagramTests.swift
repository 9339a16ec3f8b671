import Raft
import RaftStore
import RaftWire
import Testing

@testable import RaftServer
@testable import RaftService

@Suite("How long store requests and their responses are kept")
struct StoreDatagramTests {
    private var handler = StoreDatagramHandler()
    private var now = Instant.zero

    /// A response that fills the handler's memory on its own.
    private static let longest = [UInt8](repeating: 1, count: StoreDatagramHandler.maximumBytes)

    private func client(_ sequence: UInt64) -> ReplyRecipient {
        ReplyRecipient(endpoint: Rig.client, sequence: sequence, signer: nil, maximumReplyBytes: 0)
    }

    /// Sends a datagram, and returns the immediate reply or `nil` if the request is to be executed.
    ///
    /// The default is a complete request. The tickets of such requests count from 1.
    @discardableResult
    private mutating func send(
        _ number: UInt64, _ operation: StoreDatagram.PieceOperation? = nil, sequence: UInt64 = 1
    ) -> StoreReply? {
        let request = PayloadPiece(of: StoreRequest.position.encoded, at: 0)
        let action = handler.handleDatagram(
            StoreDatagram(requestID: number, operation ?? .request(request)),
            from: client(sequence), rejectingNewRequestsWith: nil, at: now)
        return if case .reply(let reply) = action { reply } else { nil }
    }

    private mutating func complete(_ ticket: UInt64, with bytes: [UInt8]) -> StoreReply? {
        handler.completeRequest(with: bytes, ticket: ticket, at: now)?.report
    }

    @Test("each response goes to the latest datagram of its own request, and can be fetched again")
    mutating func responses() {
        send(1, sequence: 10)
        send(2, sequence: 20)
        send(1, sequence: 11)
        let clients = [2, 1].map {
            handler.completeRequest(with: [$0], ticket: UInt64($0), at: now)?.client
        }
        #expect(clients == [client(20), client(11)])
        let replies = [send(2, .response(from: 0)), send(2, .response(from: 1))]
        #expect(replies == [.response(PayloadPiece(of: [2], at: 0)), .unknownRequest])
    }

    @Test("a request is forgotten 5 s after its last datagram")
    mutating func expiry() {
        send(1)
        now = now + .seconds(4)
        send(1)
        handler.removeExpiredRequests(at: now + .milliseconds(4_999))
        #expect(handler.request(withTicket: 1) == .position)
        handler.removeExpiredRequests(at: now + .seconds(5))
        #expect(handler.request(withTicket: 1) == nil)
    }

    @Test("a refused request may be tried again, but an undecided one is not repeated")
    mutating func failures() {
        send(1)
        send(2)
        _ = handler.failRequest(1, with: .busy)
        _ = handler.failRequest(2, with: .undecided)
        let replies = [send(1), send(2)]
        #expect(replies == [nil, .undecided])
    }

    @Test("a long response keeps its memory for a second after its client's last datagram")
    mutating func memory() {
        for number: UInt64 in 1...3 { send(number) }
        let first = complete(1, with: Self.longest)
        #expect(first == .response(PayloadPiece(of: Self.longest, at: 0)))
        now = now + .milliseconds(999)
        let tooLong = [UInt8](repeating: 2, count: Limits.pieceBytes + 1)
        let replies = [send(4), complete(2, with: tooLong), complete(3, with: [3])]
        #expect(replies == [.busy, .busy, .response(PayloadPiece(of: [3], at: 0))])
        now = now + .milliseconds(1)
        let later = [send(4), send(1, .response(from: 0))]
        #expect(later == [nil, .unknownRequest])
    }
}

import RaftAuthentication
import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Signed requests")
struct RequestSignerTests {
    private let codec = DatagramCodec(cluster: "demo")
    private let ring = KeyRing([Key(bytes: [UInt8](repeating: 7, count: 32))])
    private var generator = SystemRandomNumberGenerator()

    private mutating func peer() -> Authenticator {
        Authenticator(
            id: 1, cluster: "demo", others: [2, 3], ring: ring, unsigned: .refused,
            using: &generator)
    }

    private func request(_ query: Query) throws -> [UInt8] {
        try codec.encode(.query(query, sequence: 7))
    }

    /// Returns the sender of a query that has a valid signature, and throws for any other query.
    private func querySender(_ result: QueryAuthenticationResult) throws -> QuerySender {
        switch result {
        case .signed(let sender), .fresh(let sender): return sender
        case .unsigned, .dropped: throw Unsigned()
        }
    }
    private struct Unsigned: Error {}

    @Test("without keys, requests are sent unchanged and all replies are accepted")
    func withoutKeys() throws {
        var requests = RequestSigner(try cluster(of: 3), nil)
        let bytes = try request(.state)
        #expect(requests.sign(bytes, to: 0) == bytes)
        #expect(requests.receive(bytes, from: 0) == .accepted)
    }

    @Test(
        "a client with authentication keys accepts only replies that are signed by the queried peer"
    )
    mutating func replies() throws {
        var requests = RequestSigner(try cluster(of: 3), ring)
        var peer = peer()
        let signed = requests.sign(try request(.state), to: 0)
        #expect(signed.count == 868)
        #expect(try codec.decode(signed) == .query(.state, sequence: 7))
        let sender = try querySender(peer.receive(query: signed, at: .zero))
        let reply = try request(.state)
        let answer = peer.sign(reply: reply, to: sender)
        #expect(requests.receive(answer, from: 0) == .accepted)
        #expect(requests.receive(answer, from: 1) == .dropped)
        #expect(requests.receive(reply, from: 0) == .unsigned)
        #expect(requests.sign(try request(.leaderChanges(after: 0)), to: 0).count == 1_200)
    }

    @Test("a retried request is signed again, and the reply to an earlier copy is still accepted")
    mutating func repetition() throws {
        var requests = RequestSigner(try cluster(of: 3), ring)
        var peer = peer()
        let bytes = try request(.state)
        let first = requests.sign(bytes, to: 0)
        let answer = peer.sign(
            reply: bytes, to: try querySender(peer.receive(query: first, at: .zero)))
        #expect(requests.sign(bytes, to: 0) != first)
        #expect(requests.receive(answer, from: 0) == .accepted)
    }

    @Test(
        "after a challenge, the client signs its request again and the peer accepts it"
    )
    mutating func challenge() throws {
        var requests = RequestSigner(try cluster(of: 3), ring)
        var peer = peer()
        let bytes = try request(.transfer(to: nil))
        let stale = try querySender(
            peer.receive(query: requests.sign(bytes, to: 0), at: .zero))
        let challenge = peer.issueChallenge(stale, at: .zero, using: &generator)
        guard
            case .challenged(let again) = requests.receive(try #require(challenge), from: 0)
        else {
            Issue.record("the challenge was not taken")
            return
        }
        let result = peer.receive(query: again, at: .zero)
        #expect(result == .fresh(try querySender(result)))
        let repeated = peer.receive(query: requests.sign(bytes, to: 0), at: .zero)
        #expect(repeated == .fresh(try querySender(repeated)))
    }

    @Test(
        "a client that gets an unsigned reply keeps waiting for a signed one, and reports the problem if none arrives"
    )
    func unsigned() {
        var query = PeerQuery(of: 1, .state, .once, sequence: 7, at: .zero)
        _ = query.takeDueRequests(at: .zero)
        query.handle(.unsigned(0), at: .zero)
        #expect(query.targets[0].unreachable == .unsigned)
        #expect(!query.isFinished)
        let state = Reply.state(report(NodeID(1), .follower, 3, leader: nil))
        query.handle(.reply(state, from: 0, sequence: 7), at: .zero)
        #expect(query.targets[0].unreachable == nil)
        query.handle(.unsigned(0), at: .zero)
        #expect(query.targets[0].unreachable == nil)
        #expect(query.isFinished)
    }
}

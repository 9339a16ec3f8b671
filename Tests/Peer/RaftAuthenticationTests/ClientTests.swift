import Testing

@testable import RaftAuthentication
import Raft

@Suite("Clients")
struct ClientTests {
    private func client(_ seed: UInt64 = 77, keys: KeyRing = KeyRing(of: 0)) -> ClientSession {
        var generator = SplitMix64(seed: seed)
        return ClientSession(with: 2, cluster: "demo", ring: keys, using: &generator)
    }

    private func asker(_ verdict: QueryAuthenticationResult) throws -> QuerySender {
        switch verdict {
        case .signed(let asker), .fresh(let asker): asker
        case .unsigned, .dropped: throw Missing()
        }
    }
    private struct Missing: Error {}

    @Test("a query is fresh if it echoes a challenge, but only the first time it arrives")
    func challenged() throws {
        var client = client()
        var peer = Peer(2)
        let first = client.sign(question(1))
        #expect(first.count == 512)
        let verdict = peer.receive(query: first)
        let stale = try asker(verdict)
        #expect(verdict == .signed(stale))
        let reply = peer.challenge(stale)
        let challenge = try #require(reply)
        #expect(challenge.count <= first.count)
        #expect(client.receive(challenge) == .challenged)
        let second = client.sign(question(2))
        let fresh = peer.receive(query: second)
        #expect(fresh == .fresh(try asker(fresh)))
        let again = peer.receive(query: second)
        #expect(again == .signed(try asker(again)))
    }

    @Test("after one challenge, each signed query is fresh exactly once, in any order")
    func session() throws {
        var client = client()
        var peer = Peer(2)
        let challenge = peer.challenge(try asker(peer.receive(query: client.sign(question(1)))))
        #expect(client.receive(try #require(challenge)) == .challenged)
        let questions = (0..<100).map { client.sign(question($0)) }
        for question in questions.reversed() {
            let verdict = peer.receive(query: question)
            #expect(verdict == .fresh(try asker(verdict)))
            let again = peer.receive(query: question)
            #expect(again == .signed(try asker(again)))
        }
        for (time, isFresh) in [(9_999, true), (19_998, true), (29_998, false)] {
            let verdict = peer.receive(query: client.sign(question(2)), at: time)
            #expect(verdict == (isFresh ? .fresh(try asker(verdict)) : .signed(try asker(verdict))))
        }
    }

    @Test("a reply is accepted only if the peer signed it for one of the last 256 queries")
    func answers() throws {
        var client = client()
        var peer = Peer(2)
        let first = try asker(peer.receive(query: client.sign(question(1))))
        let second = try asker(peer.receive(query: client.sign(question(2))))
        #expect(client.receive(peer.authenticator.sign(reply: datagram(1), to: first)) == .reply)
        for _ in 0..<255 { _ = client.sign(question(3)) }
        #expect(
            client.receive(peer.authenticator.sign(reply: datagram(1), to: first))
                == .dropped(.replayed))
        let answer = peer.authenticator.sign(reply: datagram(2), to: second)
        #expect(client.receive(answer) == .reply)
        var forged = answer
        forged[20] ^= 1
        #expect(client.receive(forged) == .dropped(.unauthenticated))
        #expect(client.receive(datagram(3)) == .unsigned)
        var other = self.client(78)
        _ = other.sign(question(1))
        _ = other.sign(question(2))
        #expect(other.receive(answer) == .dropped(.replayed))
    }

    @Test("a query is valid only at its intended peer, and only with a current key")
    func binding() {
        var client = client()
        var two = Peer(2, of: 3)
        var three = Peer(3, of: 3)
        var other = Peer(2, keys: KeyRing(of: 1))
        let question = client.sign(question(1))
        #expect(three.receive(query: question) == .dropped(.unauthenticated))
        #expect(other.receive(query: question) == .dropped(.unauthenticated))
        #expect(two.receive(question, from: 1) == ReceiveOutcome(.dropped(.unauthenticated)))
        #expect(two.receive(query: datagram(1)) == .unsigned)
        var one = Peer(1, of: 3)
        #expect(two.receive(query: one.sign(1, to: two)) == .dropped(.unauthenticated))
    }

    @Test(
        "a challenge is invalid after ten seconds, after a restart, or for another client")
    func expiry() throws {
        for (time, incarnation, isFresh) in [(9_999, 0, true), (10_000, 0, false), (0, 1, false)] {
            var client = client()
            var peer = Peer(2)
            let challenge = peer.challenge(
                try asker(peer.receive(query: client.sign(question(1)))))
            #expect(client.receive(try #require(challenge)) == .challenged)
            if incarnation == 1 { peer = Peer(2, incarnation: 1) }
            let verdict = peer.receive(query: client.sign(question(2)), at: time)
            #expect(verdict == (isFresh ? .fresh(try asker(verdict)) : .signed(try asker(verdict))))
        }
        var one = client(1)
        var two = client(2)
        var peer = Peer(2)
        let challenge = peer.challenge(try asker(peer.receive(query: one.sign(question(1)))))
        _ = two.sign(question(1))
        #expect(two.receive(try #require(challenge)) == .dropped(.replayed))
    }

    @Test("a client is challenged at most once every 50 ms, with at most 256 challenges open")
    func limits() throws {
        var peer = Peer(2)
        var clients = (0..<257).map { client(UInt64($0)) }
        for index in clients.indices {
            let asker = try asker(peer.receive(query: clients[index].sign(question(1))))
            let challenge = peer.challenge(asker)
            let second = peer.challenge(asker)
            #expect(second == nil)
            #expect(clients[index].receive(try #require(challenge)) == .challenged)
        }
        let verdicts = clients.indices.map {
            peer.receive(query: clients[$0].sign(question(2)))
        }
        #expect(verdicts[0] == .signed(try asker(verdicts[0])))
        for verdict in verdicts[1...] { #expect(verdict == .fresh(try asker(verdict))) }
    }

    @Test("a recorded query is not fresh again after 256 other clients have evicted its session")
    func evicted() throws {
        var peer = Peer(2)
        func answerToChallenge(of seed: UInt64) throws -> [UInt8] {
            var client = client(seed)
            let challenge = peer.challenge(try asker(peer.receive(query: client.sign(question(1)))))
            #expect(client.receive(try #require(challenge)) == .challenged)
            return client.sign(question(2))
        }
        // The recorded query answers the newest challenge, so no later one evicts that challenge.
        let others = try (1...255).map(answerToChallenge)
        let recorded = try answerToChallenge(of: 0)
        for query in [recorded] + others { _ = peer.receive(query: query) }
        let last = peer.receive(query: try answerToChallenge(of: 256))
        #expect(last == .fresh(try asker(last)))
        let again = peer.receive(query: recorded)
        #expect(again == .signed(try asker(again)))
    }

    @Test("changing the keys invalidates open challenges")
    func rotation() throws {
        var client = client()
        var peer = Peer(2)
        let challenge = peer.challenge(try asker(peer.receive(query: client.sign(question(1)))))
        #expect(client.receive(try #require(challenge)) == .challenged)
        peer.replaceKeys(KeyRing(of: 1, 0))
        let verdict = peer.receive(query: client.sign(question(2)))
        #expect(verdict == .signed(try asker(verdict)))
    }
}

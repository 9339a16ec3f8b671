import Testing

@testable import RaftAuthentication
import Raft

@Suite("Authentication of client queries")
struct ClientTests {
    private func client(_ seed: UInt64 = 77, keys: KeyRing = KeyRing(of: 0)) -> ClientSession {
        var generator = SplitMix64(seed: seed)
        return ClientSession(with: 2, cluster: "demo", ring: keys, using: &generator)
    }

    /// Returns the sender of a query that has a valid signature, and throws for any other query.
    private func querySender(_ result: QueryAuthenticationResult) throws -> QuerySender {
        switch result {
        case .signed(let sender), .fresh(let sender): sender
        case .unsigned, .dropped: throw MissingSender()
        }
    }
    private struct MissingSender: Error {}

    @Test(
        "after a challenge, a client's next query is accepted as fresh, but a replay of that query is not"
    )
    func challenged() throws {
        var client = client()
        var peer = Peer(2)
        let first = client.sign(paddedQuery(1))
        #expect(first.count == 512)
        let result = peer.receive(query: first)
        let stale = try querySender(result)
        #expect(result == .signed(stale))
        let reply = peer.challenge(stale)
        let challenge = try #require(reply)
        #expect(challenge.count <= first.count)
        #expect(client.receive(challenge) == .challenged)
        let second = client.sign(paddedQuery(2))
        let fresh = peer.receive(query: second)
        #expect(fresh == .fresh(try querySender(fresh)))
        let again = peer.receive(query: second)
        #expect(again == .signed(try querySender(again)))
    }

    @Test(
        "one challenge lets a client send many queries, and each is accepted as fresh only once"
    )
    func session() throws {
        var client = client()
        var peer = Peer(2)
        let challenge = peer.challenge(
            try querySender(peer.receive(query: client.sign(paddedQuery(1)))))
        #expect(client.receive(try #require(challenge)) == .challenged)
        let queries = (0..<100).map { client.sign(paddedQuery($0)) }
        for query in queries.reversed() {
            let result = peer.receive(query: query)
            #expect(result == .fresh(try querySender(result)))
            let again = peer.receive(query: query)
            #expect(again == .signed(try querySender(again)))
        }
        for (time, isFresh) in [(9_999, true), (19_998, true), (29_998, false)] {
            let result = peer.receive(query: client.sign(paddedQuery(2)), at: time)
            #expect(
                result
                    == (isFresh
                        ? .fresh(try querySender(result)) : .signed(try querySender(result))))
        }
    }

    @Test(
        "a client accepts a signed reply only if it answers one of the client's last 256 queries"
    )
    func replies() throws {
        var client = client()
        var peer = Peer(2)
        let first = try querySender(peer.receive(query: client.sign(paddedQuery(1))))
        let second = try querySender(peer.receive(query: client.sign(paddedQuery(2))))
        #expect(client.receive(peer.authenticator.sign(reply: datagram(1), to: first)) == .reply)
        for _ in 0..<255 { _ = client.sign(paddedQuery(3)) }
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
        _ = other.sign(paddedQuery(1))
        _ = other.sign(paddedQuery(2))
        #expect(other.receive(answer) == .dropped(.replayed))
    }

    @Test(
        "a signed query is valid only at the peer that it is addressed to, and only if that peer has the key"
    )
    func binding() {
        var client = client()
        var two = Peer(2, of: 3)
        var three = Peer(3, of: 3)
        var other = Peer(2, keys: KeyRing(of: 1))
        let query = client.sign(paddedQuery(1))
        #expect(three.receive(query: query) == .dropped(.unauthenticated))
        #expect(other.receive(query: query) == .dropped(.unauthenticated))
        #expect(two.receive(query, from: 1) == ReceiveOutcome(.dropped(.unauthenticated)))
        #expect(two.receive(query: datagram(1)) == .unsigned)
        var one = Peer(1, of: 3)
        #expect(two.receive(query: one.sign(1, to: two)) == .dropped(.unauthenticated))
    }

    @Test(
        "a challenge is valid for only one client, and expires after ten seconds or when the peer restarts"
    )
    func expiry() throws {
        for (time, incarnation, isFresh) in [(9_999, 0, true), (10_000, 0, false), (0, 1, false)] {
            var client = client()
            var peer = Peer(2)
            let challenge = peer.challenge(
                try querySender(peer.receive(query: client.sign(paddedQuery(1)))))
            #expect(client.receive(try #require(challenge)) == .challenged)
            if incarnation == 1 { peer = Peer(2, incarnation: 1) }
            let result = peer.receive(query: client.sign(paddedQuery(2)), at: time)
            #expect(
                result
                    == (isFresh
                        ? .fresh(try querySender(result)) : .signed(try querySender(result))))
        }
        var one = client(1)
        var two = client(2)
        var peer = Peer(2)
        let challenge = peer.challenge(
            try querySender(peer.receive(query: one.sign(paddedQuery(1)))))
        _ = two.sign(paddedQuery(1))
        #expect(two.receive(try #require(challenge)) == .dropped(.replayed))
    }

    @Test(
        "a peer limits how often it challenges a client, and keeps at most 256 unanswered challenges"
    )
    func limits() throws {
        var peer = Peer(2)
        var clients = (0..<257).map { client(UInt64($0)) }
        for index in clients.indices {
            let sender = try querySender(peer.receive(query: clients[index].sign(paddedQuery(1))))
            let challenge = peer.challenge(sender)
            let second = peer.challenge(sender)
            #expect(second == nil)
            #expect(clients[index].receive(try #require(challenge)) == .challenged)
        }
        let results = clients.indices.map {
            peer.receive(query: clients[$0].sign(paddedQuery(2)))
        }
        #expect(results[0] == .signed(try querySender(results[0])))
        for result in results[1...] { #expect(result == .fresh(try querySender(result))) }
    }

    @Test(
        "a replayed query is still detected after the client's session is evicted from the peer's full table"
    )
    func evicted() throws {
        var peer = Peer(2)
        func answerToChallenge(of seed: UInt64) throws -> [UInt8] {
            var client = client(seed)
            let challenge = peer.challenge(
                try querySender(peer.receive(query: client.sign(paddedQuery(1)))))
            #expect(client.receive(try #require(challenge)) == .challenged)
            return client.sign(paddedQuery(2))
        }
        // The recorded query answers the newest challenge, so no later one evicts that challenge.
        let others = try (1...255).map(answerToChallenge)
        let recorded = try answerToChallenge(of: 0)
        for query in [recorded] + others { _ = peer.receive(query: query) }
        let last = peer.receive(query: try answerToChallenge(of: 256))
        #expect(last == .fresh(try querySender(last)))
        let again = peer.receive(query: recorded)
        #expect(again == .signed(try querySender(again)))
    }

    @Test("replacing a peer's keys invalidates its open challenges to clients")
    func rotation() throws {
        var client = client()
        var peer = Peer(2)
        let challenge = peer.challenge(
            try querySender(peer.receive(query: client.sign(paddedQuery(1)))))
        #expect(client.receive(try #require(challenge)) == .challenged)
        peer.replaceKeys(KeyRing(of: 1, 0))
        let result = peer.receive(query: client.sign(paddedQuery(2)))
        #expect(result == .signed(try querySender(result)))
    }
}

import Testing

@testable import RaftAuthentication

@Suite("Key rotation")
struct RotationTests {
    @Test("a key can be rotated one peer at a time without interrupting traffic")
    func rotation() {
        var one = Peer(1, keys: KeyRing(of: 1))
        var two = Peer(2, keys: KeyRing(of: 1))
        establishSession(&one, &two)
        var time = 0
        func isTalking(extra: Int = 0) -> Bool {
            time += 100
            let there = exchange(one.sign(time, to: two), from: &one, to: &two, at: time)
            let back = exchange(two.sign(time, to: one), from: &two, to: &one, at: time)
            return there.accepted == [time] && back.accepted == [time]
                && there.deliveries + back.deliveries == 2 + extra
        }
        for ring in [KeyRing(of: 1, 2), KeyRing(of: 2, 1)] {
            one.replaceKeys(ring)
            #expect(isTalking())
            two.replaceKeys(ring)
            #expect(isTalking())
        }
        // Removing a key starts a new session, which costs one extra round trip.
        one.replaceKeys(KeyRing(of: 2))
        #expect(isTalking(extra: 2))
        #expect(isTalking())
        two.replaceKeys(KeyRing(of: 2))
        #expect(isTalking(extra: 2))
        #expect(isTalking())
    }

    @Test("a peer signs with its first key and accepts signatures made with any of its keys")
    func keys() {
        var one = Peer(1, keys: KeyRing(of: 1, 2, 3, 4))
        var two = Peer(2, keys: KeyRing(of: 4, 1))
        establishSession(&one, &two)
        #expect(one.authenticator.signingKeyID == Key(1).id)
        #expect(two.authenticator.signingKeyID == Key(4).id)
    }

    @Test(
        "a peer that was down during a key rotation is accepted again as soon as it has the new key"
    )
    func absent() {
        var one = Peer(1, keys: KeyRing(of: 1))
        var two = Peer(2, keys: KeyRing(of: 1))
        establishSession(&one, &two)
        one.replaceKeys(KeyRing(of: 2))
        two = Peer(2, incarnation: 1, keys: KeyRing(of: 1))
        #expect(exchange(two.sign(1, to: one), from: &two, to: &one).accepted == [])
        two.replaceKeys(KeyRing(of: 2, 1))
        #expect(exchange(two.sign(2, to: one), from: &two, to: &one, at: 100).accepted.last == 2)
        #expect(exchange(one.sign(3, to: two), from: &one, to: &two, at: 100).accepted == [3])
    }

    @Test("a datagram signed with a removed key is rejected, even in an established session")
    func removed() {
        var one = Peer(1, keys: KeyRing(of: 1))
        var two = Peer(2, keys: KeyRing(of: 1, 2))
        establishSession(&one, &two)
        two.replaceKeys(KeyRing(of: 2))
        #expect(
            two.receive(one.sign(1, to: two), from: one)
                == ReceiveOutcome(.dropped(.unauthenticated)))
    }

    @Test(
        "removing a stolen key restores traffic after an attacker has exhausted a session's message counter"
    )
    func exhausted() throws {
        var one = Peer(1, keys: KeyRing(of: 1, 2))
        var two = Peer(2, keys: KeyRing(of: 1, 2))
        establishSession(&one, &two)
        // The thief signs the highest counter in peer 1's name.
        let bytes = one.sign(1, to: two)
        var claims = try #require(Signature(endOf: bytes)?.claims)
        claims.counter = Session.firstPresignedCounter - 1
        let direction = DatagramDirection(cluster: "demo", sender: .peer(1), receiver: .peer(2))
        let forged = Signature.appendingSignature(
            claims, to: datagram(1), keyID: Key(1).id, using: Key(1).derivedKey(for: direction))
        #expect(two.receive(forged, from: one).result == .accepted)
        #expect(two.receive(one.sign(2, to: two), from: one).result == .dropped(.replayed))
        two.replaceKeys(KeyRing(of: 2))
        one.replaceKeys(KeyRing(of: 2))
        #expect(exchange(one.sign(3, to: two), from: &one, to: &two).accepted == [3])
    }
}

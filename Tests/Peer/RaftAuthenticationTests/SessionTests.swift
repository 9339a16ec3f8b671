import Testing

@testable import RaftAuthentication

@Suite("Sessions")
struct SessionTests {
    @Test("a session takes one extra round trip to set up, and none afterwards in either direction")
    func sessionSetup() {
        var one = Peer(1)
        var two = Peer(2)
        let first = exchange(one.sign(1, to: two), from: &one, to: &two)
        #expect(first.accepted == [1])
        #expect(first.deliveries == 3)
        // The reply needs no challenge of its own.
        let answer = exchange(two.sign(2, to: one), from: &two, to: &one)
        #expect(answer.accepted == [2])
        #expect(answer.deliveries == 1)
        for sequence in 3..<10 {
            let there = exchange(one.sign(sequence, to: two), from: &one, to: &two)
            #expect(there.accepted == [sequence])
            #expect(there.deliveries == 1)
            let back = exchange(two.sign(sequence, to: one), from: &two, to: &one)
            #expect(back.accepted == [sequence])
            #expect(back.deliveries == 1)
        }
    }

    @Test(
        "two peers that open a session simultaneously need no extra round trip and lose no datagram"
    )
    func simultaneousSetup() {
        var one = Peer(1)
        var two = Peer(2)
        var toOne = [two.sign(2, to: one)]
        var toTwo = [one.sign(1, to: two)]
        var accepted: [Int] = []
        for _ in 0..<3 {
            let nowToOne = toOne
            let nowToTwo = toTwo
            toOne = []
            toTwo = []
            for bytes in nowToOne {
                let outcome = one.receive(bytes, from: two)
                if outcome.result == .accepted { accepted.append(sequence(of: bytes)) }
                toTwo += outcome.replies
            }
            for bytes in nowToTwo {
                let outcome = two.receive(bytes, from: one)
                if outcome.result == .accepted { accepted.append(sequence(of: bytes)) }
                toOne += outcome.replies
            }
        }
        #expect(accepted.sorted() == [1, 2])
        #expect(exchange(one.sign(3, to: two), from: &one, to: &two).deliveries == 1)
        #expect(exchange(two.sign(4, to: one), from: &two, to: &one).deliveries == 1)
    }

    @Test(
        "a peer that receives a challenge resends the challenged datagram and all later datagrams in order"
    )
    func severalOpenings() {
        var one = Peer(1)
        var two = Peer(2)
        let openings = (1...5).map { one.sign($0, to: two) }
        let challenge = two.receive(openings[1], from: one).reply
        let again = one.receive(challenge, from: two)
        #expect(again.result == .answeredChallenge)
        #expect(again.replies.map(sequence(of:)) == [2, 3, 4, 5])
        for bytes in again.replies { #expect(two.receive(bytes, from: one).result == .accepted) }
    }

    @Test(
        "after a challenge, a peer resends only datagrams that are at most one second old"
    )
    func oldOpenings() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let sent = [0, 600, 1_100].map { one.sign($0, to: two, at: $0) }
        two = Peer(2, incarnation: 1)
        let challenge = two.receive(sent[0], from: one).reply
        let again = one.receive(challenge, from: two, at: 1_100).replies
        #expect(again.map(sequence(of:)) == [600, 1_100])
        two = Peer(2, incarnation: 2)
        let second = two.receive(again.first ?? [], from: one).reply
        let rest = one.receive(second, from: two, at: 1_700).replies
        #expect(rest.map(sequence(of:)) == [1_100])
    }

    @Test("after a restart, one extra round trip restores the session in both directions")
    func restart() {
        for restarted in 1...3 {
            var one = Peer(1)
            var two = Peer(2)
            establishSession(&one, &two)
            if restarted & 1 != 0 { one = Peer(1, incarnation: 1) }
            if restarted & 2 != 0 { two = Peer(2, incarnation: 1) }
            let there = exchange(one.sign(1, to: two), from: &one, to: &two, at: 100)
            #expect(there.accepted == [1])
            #expect(there.deliveries == 3)
            let back = exchange(two.sign(2, to: one), from: &two, to: &one, at: 100)
            #expect(back.accepted == [2])
            #expect(back.deliveries == 1)
        }
    }

    @Test("a datagram is accepted only once, however late it is replayed")
    func replay() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let bytes = one.sign(1, to: two)
        #expect(two.receive(bytes, from: one).result == .accepted)
        #expect(two.receive(bytes, from: one) == ReceiveOutcome(.dropped(.replayed)))
        for sequence in 2..<200 {
            #expect(two.receive(one.sign(sequence, to: two), from: one).result == .accepted)
        }
        #expect(two.receive(bytes, from: one) == ReceiveOutcome(.dropped(.replayed)))
    }

    @Test(
        "datagrams that arrive out of order are accepted as long as they are within the replay window"
    )
    func reordering() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let sent = (1...257).map { one.sign($0, to: two) }
        #expect(two.receive(sent[256], from: one).result == .accepted)
        for bytes in sent[1..<256].reversed() {
            #expect(two.receive(bytes, from: one).result == .accepted)
        }
        #expect(two.receive(sent[0], from: one).result == .dropped(.replayed))
    }

    @Test("a peer does not accept datagrams that were sent to it before it restarted")
    func receiverRestarted() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let old = (1...20).map { one.sign($0, to: two) }
        #expect(two.receive(old[19], from: one).result == .accepted)
        two = Peer(2, incarnation: 1)
        for bytes in old {
            #expect(two.receive(bytes, from: one).result != .accepted)
        }
        establishSession(&one, &two, at: 100)
        for bytes in old {
            #expect(two.receive(bytes, from: one, at: 200).result != .accepted)
        }
    }

    @Test(
        "a delayed datagram from before its sender restarted is not accepted, and does not disturb the new session"
    )
    func senderRestarted() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let undelivered = one.sign(1, to: two)
        one = Peer(1, incarnation: 1)
        establishSession(&one, &two, at: 100)
        let outcome = two.receive(undelivered, from: one, at: 200)
        #expect(outcome.result == .challenged)
        #expect(one.receive(outcome.reply, from: two).result == .dropped(.replayed))
        #expect(exchange(one.sign(2, to: two), from: &one, to: &two).deliveries == 1)
    }

    @Test("a forged datagram does not use up a counter, so the genuine datagram is still accepted")
    func forgedCounter() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let bytes = one.sign(1, to: two)
        var forged = bytes
        forged[forged.count - 3] ^= 1
        #expect(two.receive(forged, from: one) == ReceiveOutcome(.dropped(.unauthenticated)))
        let far = bytes.text.replacing(/\.[0-9a-f]{12}\./, with: ".7fffffffffff.")
        #expect(two.receive(Array(far.utf8), from: one).result == .dropped(.unauthenticated))
        #expect(two.receive(bytes, from: one).result == .accepted)
    }

    @Test(
        "a forged handshake datagram is dropped without a reply"
    )
    func forgedOpening() throws {
        var one = Peer(1)
        var two = Peer(2)
        var forged = one.sign(1, to: two)
        forged[forged.count - 3] ^= 1
        #expect(two.receive(forged, from: one) == ReceiveOutcome(.dropped(.unauthenticated)))
        let challenge = two.receive(one.sign(2, to: two), from: one).reply
        var forgedChallenge = challenge
        try #require(challenge.count > 40)
        forgedChallenge[40] ^= 1
        #expect(one.receive(forgedChallenge, from: two).result == .dropped(.unauthenticated))
        #expect(one.receive(challenge, from: two).result == .answeredChallenge)
    }

    @Test("a signature is valid only for the sender, receiver and cluster that it was made for")
    func binding() {
        var one = Peer(1, of: 3)
        var two = Peer(2, of: 3)
        var three = Peer(3, of: 3)
        var elsewhere = Peer(2, of: 3, cluster: "demo2")
        let bytes = one.sign(1, to: two)
        let refused = ReceiveOutcome(.dropped(.unauthenticated))
        #expect(three.receive(bytes, from: one) == refused)
        #expect(two.receive(bytes, from: three) == refused)
        #expect(elsewhere.receive(bytes, from: one) == refused)
        #expect(one.receive(bytes, from: two) == refused)
        #expect(two.receive(bytes, from: 4) == refused)
        #expect(two.receive(bytes, from: one).result == .challenged)
    }

    @Test("a datagram that is reflected back to its sender is refused")
    func reflection() {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        #expect(one.receive(one.sign(1, to: two), from: two).result == .dropped(.unauthenticated))
    }

    @Test("without a shared key, a datagram is neither accepted nor challenged")
    func otherKey() {
        var one = Peer(1)
        var two = Peer(2, keys: KeyRing(of: 1))
        #expect(
            two.receive(one.sign(1, to: two), from: one)
                == ReceiveOutcome(.dropped(.unauthenticated)))
    }
}

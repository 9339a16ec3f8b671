import Testing

@testable import RaftAuthentication

@Suite("Challenges")
struct ChallengeTests {
    @Test(
        "replaying the first datagram of an old session does not disturb the current session"
    )
    func replayedOpening() {
        var one = Peer(1)
        var two = Peer(2)
        let opening = one.sign(1, to: two)
        one = Peer(1, incarnation: 1)
        establishSession(&one, &two)
        for round in 0..<20 {
            let outcome = two.receive(opening, from: one, at: round)
            #expect(outcome.result == (round == 0 ? .challenged : .dropped(.replayed)))
            #expect(outcome.replies.allSatisfy { $0.count <= opening.count })
            let there = exchange(one.sign(2, to: two), from: &one, to: &two, at: round)
            let back = exchange(two.sign(3, to: one), from: &two, to: &one, at: round)
            #expect(there.deliveries == 1)
            #expect(there.accepted == [2])
            #expect(back.deliveries == 1)
            #expect(back.accepted == [3])
        }
    }

    @Test(
        "a peer rejects a replayed challenge, even after it has restarted"
    )
    func replayedChallenge() {
        var one = Peer(1)
        var two = Peer(2)
        let challenge = two.receive(one.sign(1, to: two), from: one).reply
        #expect(one.receive(challenge, from: two).result == .answeredChallenge)
        let repeated = ReceiveOutcome(.dropped(.replayed), isExpectedReplay: true)
        #expect(one.receive(challenge, from: two) == repeated)
        one = Peer(1, incarnation: 1)
        _ = one.sign(2, to: two)
        #expect(one.receive(challenge, from: two) == ReceiveOutcome(.dropped(.replayed)))
    }

    @Test(
        "a delayed challenge from an old session is dropped once a new session is established"
    )
    func heldBackChallenge() {
        var one = Peer(1)
        var two = Peer(2)
        let opening = one.sign(1, to: two)
        let held = two.receive(opening, from: one).reply
        two = Peer(2, incarnation: 1)
        establishSession(&one, &two)
        let late = ReceiveOutcome(.dropped(.replayed), isExpectedReplay: true)
        #expect(one.receive(held, from: two) == late)
        #expect(exchange(one.sign(2, to: two), from: &one, to: &two).deliveries == 1)
        #expect(exchange(two.sign(3, to: one), from: &two, to: &one).deliveries == 1)
    }

    @Test("a challenge is no longer than the shortest datagram that a peer sends")
    func shortChallenge() {
        for cluster in ["a", String(repeating: "c", count: 64)] {
            let one = Peer(1, cluster: cluster)
            var two = Peer(2, cluster: cluster)
            let least = #"{"v":1,"cluster":"\#(cluster)","from":1,"to":2,"seq":1,"rpc":"Probe","#
            let bytes = one.authenticator.signed(
                Array((least + #""args":{"term":0}}"#).utf8), to: 2)
            let outcome = two.receive(bytes, from: one)
            #expect(outcome.result == .challenged)
            #expect(outcome.replies.count == 1)
            #expect(outcome.reply.count <= bytes.count)
        }
    }

    @Test("a datagram that is shorter than a challenge is not challenged")
    func tooShort() {
        let one = Peer(1)
        var two = Peer(2)
        let bytes = one.authenticator.signed(Array(#"{"v":1}"#.utf8), to: 2)
        #expect(two.receive(bytes, from: one) == ReceiveOutcome(.dropped(.replayed)))
    }

    @Test("each session is challenged at most once every 50 ms")
    func limit() {
        var two = Peer(2)
        let openings = (1...4).map { firstDatagram(ofIncarnation: $0, to: two) }
        func count(_ bytes: [UInt8], _ time: Int) -> Int {
            two.receive(bytes, from: 1, at: time).replies.count
        }
        #expect(openings.map { count($0, 0) } == [1, 1, 1, 1])
        #expect(openings.map { count($0, 49) } == [0, 0, 0, 0])
        #expect(openings.map { count($0, 50) } == [1, 1, 1, 1])
    }

    @Test(
        "constant replays of many old sessions do not prevent a peer from establishing a new session"
    )
    func flood() {
        var one = Peer(1)
        var two = Peer(2)
        let old = (1...40).map { firstDatagram(ofIncarnation: $0, to: two) }
        for time in 0..<200 {
            _ = two.receive(old[time % old.count], from: one, at: time)
            guard time % 50 == 49 else { continue }
            let there = exchange(one.sign(time, to: two), from: &one, to: &two, at: time)
            #expect(there.accepted == [time])
            #expect(there.deliveries == (time == 49 ? 3 : 1))
        }
    }

    /// Returns the first datagram that peer 1 sends in the given run of its process.
    private func firstDatagram(ofIncarnation incarnation: UInt64, to two: Peer) -> [UInt8] {
        var one = Peer(1, incarnation: incarnation)
        return one.sign(1, to: two)
    }
}

extension Authenticator {
    /// Signs a datagram without mutating the authenticator.
    fileprivate func signed(_ datagram: [UInt8], to peer: UInt64) -> [UInt8] {
        var copy = self
        return copy.signDatagram(datagram, to: peer, at: .zero) ?? []
    }
}

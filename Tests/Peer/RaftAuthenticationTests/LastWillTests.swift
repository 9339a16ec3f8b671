import Testing

@testable import RaftAuthentication

@Suite("Last wills: datagrams that are signed in advance and sent after the sender has died")
struct LastWillTests {
    @Test(
        "a last will (a datagram signed in advance) is still accepted after hundreds of newer datagrams"
    )
    func late() throws {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let signed = one.signAhead(1, to: two)
        let will = try #require(signed)
        for sequence in 2..<500 {
            #expect(two.receive(one.sign(sequence, to: two), from: one).result == .accepted)
        }
        let last = one.sign(500, to: two)
        #expect(two.receive(will, from: one).result == .accepted)
        #expect(two.receive(last, from: one).result == .accepted)
    }

    @Test(
        "accepting a last will (a datagram signed in advance) invalidates it and all earlier last wills"
    )
    func once() throws {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let wills = (1...3).compactMap { one.signAhead($0, to: two) }
        try #require(wills.count == 3)
        #expect(two.receive(wills[1], from: one).result == .accepted)
        let copy = ReceiveOutcome(.dropped(.replayed), isExpectedReplay: true)
        #expect(two.receive(wills[1], from: one) == copy)
        #expect(two.receive(wills[0], from: one) == copy)
        #expect(two.receive(wills[2], from: one).result == .accepted)
    }

    @Test(
        "a last will (a datagram signed in advance) becomes invalid if the receiver restarts, but not if the sender does"
    )
    func restarted() throws {
        for isReceiver in [false, true] {
            var one = Peer(1)
            var two = Peer(2)
            establishSession(&one, &two)
            let signed = one.signAhead(1, to: two)
            let will = try #require(signed)
            if isReceiver { two = Peer(2, incarnation: 1) } else { one = Peer(1, incarnation: 1) }
            #expect(isReceiver == (two.receive(will, from: one).result != .accepted))
            if !isReceiver { continue }
            establishSession(&one, &two, at: 100)
            #expect(two.receive(will, from: one, at: 200).result != .accepted)
        }
    }

    @Test(
        "a last will (a datagram signed in advance) is rejected once its restarted sender has a new session"
    )
    func afterSuccessor() throws {
        var one = Peer(1)
        var two = Peer(2)
        establishSession(&one, &two)
        let signed = one.signAhead(1, to: two)
        let will = try #require(signed)
        one = Peer(1, incarnation: 1)
        establishSession(&one, &two)
        #expect(two.receive(will, from: one, at: 100).result == .challenged)
    }

    @Test(
        "a last will (a datagram for later delivery) can be signed only for a peer with an established session"
    )
    func none() {
        var one = Peer(1)
        var two = Peer(2)
        let wills = [one.signAhead(1, to: two), one.signAhead(1, to: Peer(3, of: 3))]
        #expect(wills == [nil, nil])
        establishSession(&one, &two)
        let will = one.signAhead(1, to: two)
        #expect(will != nil)
    }

    @Test(
        "the session count for a peer increases only when a new session is established"
    )
    func count() {
        var one = Peer(1)
        var two = Peer(2)
        #expect(one.authenticator.startedSessionCount(with: 2) == 0)
        establishSession(&one, &two)
        #expect(one.authenticator.startedSessionCount(with: 2) == 1)
        _ = exchange(one.sign(1, to: two), from: &one, to: &two)
        #expect(one.authenticator.startedSessionCount(with: 2) == 1)
        two = Peer(2, incarnation: 1)
        establishSession(&one, &two, at: 100)
        #expect(one.authenticator.startedSessionCount(with: 2) == 2)
    }
}

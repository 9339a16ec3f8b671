import Testing

@testable import RaftAuthentication

@Suite("Unsigned datagrams")
struct UnsignedTests {
    @Test("unsigned datagrams are refused unless the configuration accepts them")
    func policy() {
        var strict = Peer(2)
        var lenient = Peer(2, unsigned: .accepted)
        #expect(strict.receive(datagram(1), from: 1) == ReceiveOutcome(.dropped(.unauthenticated)))
        #expect(lenient.receive(datagram(1), from: 1) == ReceiveOutcome(.acceptedUnsigned))
    }

    @Test("a peer that accepts unsigned datagrams still rejects forged and replayed signatures")
    func lenient() {
        var one = Peer(1, unsigned: .accepted)
        var two = Peer(2, unsigned: .accepted)
        establishSession(&one, &two)
        let bytes = one.sign(1, to: two)
        var forged = bytes
        forged[forged.count - 3] ^= 1
        #expect(two.receive(forged, from: one).result == .dropped(.unauthenticated))
        #expect(two.receive(bytes, from: one).result == .accepted)
        #expect(two.receive(bytes, from: one).result == .dropped(.replayed))
    }

    @Test(
        "two peers can exchange signed datagrams when only one of them accepts unsigned datagrams")
    func mixed() {
        var one = Peer(1, unsigned: .accepted)
        var two = Peer(2)
        establishSession(&one, &two)
        #expect(exchange(two.sign(1, to: one), from: &two, to: &one).accepted == [1])
    }

    @Test(
        "a receiver without the key can tell from a signature whether the sender refuses unsigned datagrams"
    )
    func unkeyed() {
        var strict = Peer(1)
        var lenient = Peer(1, unsigned: .accepted)
        var other = Peer(2)
        let claimed = UnverifiedSignature(endOf: strict.sign(1, to: other))
        #expect(claimed?.refusesUnsigned == true)
        #expect(claimed?.key == Key(0).id)
        #expect(UnverifiedSignature(endOf: lenient.sign(1, to: other))?.refusesUnsigned == false)
        #expect(UnverifiedSignature(endOf: datagram(1)) == nil)
        let challenge = other.receive(strict.sign(2, to: other), from: strict).reply
        #expect(UnverifiedSignature(endOf: challenge)?.refusesUnsigned == false)
    }
}

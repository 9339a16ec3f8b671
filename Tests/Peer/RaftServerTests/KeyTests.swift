import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Authentication between peers")
struct KeyTests {
    @Test("an unsigned heartbeat is dropped, counted, and logged once")
    func unsigned() {
        var keyed = KeyedRig()
        let before = keyed.rig.server.node
        for _ in 1...3 { keyed.rig.heartbeat(from: 2) }
        #expect(keyed.rig.server.node == before)
        #expect(keyed.rig.actions.datagrams.isEmpty)
        #expect(keyed.rig.dropped(.unauthenticated) == "3")
        #expect(
            keyed.rig.messages(of: "peerUnsigned") == [
                "peer 2 does not sign and is ignored: give it the key file, or set "
                    + "\"unsigned\" to \"accepted\" here until it has one"
            ])
    }

    @Test("the first signed heartbeat takes an extra round trip, and later heartbeats do not")
    func signed() {
        var keyed = KeyedRig()
        let first = keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        #expect(keyed.rig.server.node.leader == NodeID(2))
        #expect(first.accepted.count == 1)
        #expect(first.datagramCount == 4)
        let next = keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        #expect(next.accepted.count == 1)
        #expect(next.datagramCount == 2)
    }

    @Test("a signed datagram from an unknown session is challenged and counted, but not logged")
    func challenged() {
        var keyed = KeyedRig()
        keyed.deliver(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), from: 2)
        #expect(keyed.rig.server.node.leader == nil)
        #expect(keyed.rig.actions.datagrams.count == 1)
        #expect(keyed.rig.dropped(.challenged) == "1")
        keyed.rig.run(for: .seconds(61))
        #expect(keyed.rig.messages(of: "datagramsRefused") == [])
    }

    @Test("a replayed heartbeat has no effect, even after a restart")
    func replayed() {
        var keyed = KeyedRig()
        keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        let recorded = keyed.signed(KeyedRig.heartbeat(from: 2), from: 2)
        keyed.deliver(recorded, from: 2)
        #expect(keyed.rig.actions.datagrams.count == 1)
        keyed.deliver(recorded, from: 2)
        #expect(keyed.rig.actions.datagrams.isEmpty)
        #expect(keyed.rig.dropped(.replayed) == "1")
        keyed.rig.now = keyed.rig.now + .seconds(9)
        keyed.deliver(recorded, from: 2)
        #expect(keyed.rig.dropped(.replayed) == "2")
        var other = KeyedRig()
        other.deliver(recorded, from: 2)
        #expect(other.rig.server.node.leader == nil)
        #expect(other.rig.actions.datagrams.map(\.bytes.count).reduce(0, +) <= recorded.count)
    }

    @Test(
        "a heartbeat with the highest possible term and a forged signature does not change the peer's state"
    )
    func forged() {
        var keyed = KeyedRig()
        keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        let highest = keyed.signed(KeyedRig.heartbeat(from: 2, term: Limits.maximumNumber), from: 2)
        var forged = highest
        forged[forged.count - 5] ^= 1
        let before = keyed.rig.server.node
        keyed.deliver(forged, from: 2)
        #expect(keyed.rig.server.node == before)
        #expect(keyed.rig.dropped(.unauthenticated) == "1")
    }

    @Test(
        "a pre-vote request is delivered even if the two peers must first establish an authenticated session"
    )
    func election() {
        var keyed = KeyedRig()
        keyed.rig.now = keyed.rig.server.node.deadline
        keyed.rig.take(.tick)
        let sent = keyed.rig.actions.datagrams.filter { $0.destination == Rig.endpoint(2) }
        #expect(!sent.isEmpty)
        for datagram in sent {
            let opening = keyed.others[2]?.receiveDatagram(
                datagram.bytes, from: 1, at: .zero, using: &keyed.rig.generator)
            #expect(opening?.result == .challenged)
            let exchange = keyed.converse(opening?.replies.first ?? [], with: 2)
            #expect(exchange.accepted.count == 1)
        }
    }

    @Test("forged datagrams cannot flood the log, even when they are mixed with valid datagrams")
    func forgedDatagramWarnings() {
        var keyed = KeyedRig()
        for name in UInt32(0)..<100 {
            keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
            let bytes = keyed.signed(KeyedRig.heartbeat(from: 2), from: 2)
            var text = String(decoding: bytes, as: UTF8.self)
            let key = "\(KeyRing.test(1).signingKey.id)"
            let other = String(name + 0x1000_0000, radix: 16)
            text = text.replacing(".\(key).", with: ".\(other).")
            keyed.deliver(Array(text.utf8), from: 2)
            keyed.rig.heartbeat(from: 2)
            keyed.rig.now = keyed.rig.now + .milliseconds(100)
        }
        #expect(keyed.rig.messages(of: "peerKeyUnknown").count == 1)
        #expect(keyed.rig.messages(of: "peerUnsigned").count == 1)
        #expect(keyed.rig.dropped(.unauthenticated) == "200")
        keyed.rig.now = keyed.rig.now + .seconds(60)
        keyed.rig.heartbeat(from: 2)
        #expect(keyed.rig.messages(of: "peerUnsigned").count == 2)
    }

    @Test(
        "the warning that a peer does not sign its datagrams is logged only once, even while other peers do sign"
    )
    func warningAboutAnotherPeer() {
        var keyed = KeyedRig()
        for _ in 1...3 {
            keyed.rig.heartbeat(from: 3)
            keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
            keyed.rig.now = keyed.rig.now + .seconds(60)
        }
        #expect(keyed.rig.messages(of: "peerUnsigned").count == 1)
    }

    @Test("a peer that signs with an unknown key is ignored, and the log names the key")
    func otherKey() {
        var keyed = KeyedRig(others: .test(2))
        for _ in 1...2 {
            keyed.deliver(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), from: 2)
        }
        let id = Key(bytes: [UInt8](repeating: 2, count: 32)).id
        #expect(keyed.rig.server.node.leader == nil)
        #expect(keyed.rig.dropped(.unauthenticated) == "2")
        #expect(
            keyed.rig.messages(of: "peerKeyUnknown") == [
                "peer 2 signs with key \(id), which is not in the key file here, so it is "
                    + "ignored: add that key here, or give that peer a key that is in the file"
            ])
    }

    @Test("if unsigned datagrams are allowed, their number is logged once a minute")
    func accepted() {
        var keyed = KeyedRig(.accepted)
        keyed.rig.heartbeat(from: 2)
        keyed.rig.heartbeat(from: 2)
        #expect(keyed.rig.server.node.leader == NodeID(2))
        keyed.rig.pass(.seconds(60))
        keyed.rig.pass(.seconds(30))
        keyed.rig.pass(.seconds(30))
        #expect(
            keyed.rig.messages(of: "unsignedBelieved")
                == [2, 0].map {
                    "accepted \($0) unsigned datagrams within a minute, because \"unsigned\" is "
                        + "\"accepted\"; remove that once all peers sign"
                })
    }

    @Test(
        "a peer without authentication keys drops a signed datagram if its sender requires signatures"
    )
    func withoutKeys() {
        for (policy, isAccepted) in [(UnsignedDatagramPolicy.accepted, true), (.refused, false)] {
            var keyed = KeyedRig(.refused, ring: .test(1), others: .test(1), policy)
            keyed.rig = Rig()
            keyed.deliver(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), from: 2)
            keyed.deliver(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), from: 2)
            #expect((keyed.rig.server.node.leader == NodeID(2)) == isAccepted)
            #expect(keyed.rig.dropped(.unauthenticated) == (isAccepted ? "0" : "2"))
            #expect(keyed.rig.messages(of: "peerSigned").count == (isAccepted ? 0 : 1))
        }
    }

    @Test("at startup, a peer logs its key ids and whether it accepts unsigned datagrams")
    func announcement() {
        for (policy, events) in [
            (UnsignedDatagramPolicy.refused, ["listening", "keysRead"]),
            (.accepted, ["listening", "keysRead", "unsignedAccepted"]),
        ] {
            var keyed = KeyedRig(policy, ring: .test(1, 2))
            keyed.rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
            #expect(keyed.rig.log.map(\.event) == events)
            let names = [1, 2].map { KeyRing.test($0).signingKey.id }
            #expect(
                keyed.rig.messages(of: "keysRead") == [
                    "signs with key \(names[0]), verifies with \(names[0]), \(names[1])"
                ])
        }
    }

    @Test(
        "reloading a valid key file replaces the keys, and reloading an invalid file keeps the old keys"
    )
    func reload() {
        var keyed = KeyedRig(others: .test(2))
        keyed.rig.take(.keysRefused("cluster.key: line 2: expected a key"))
        #expect(
            keyed.rig.messages(of: "keysRefused") == [
                "key file refused, the old keys stay: cluster.key: line 2: expected a key"
            ])
        #expect(keyed.rig.state()?.key == "\(KeyRing.test(1).signingKey.id)")
        keyed.rig.take(.keysRead(.test(2, 1)))
        #expect(keyed.rig.state()?.key == "\(KeyRing.test(2).signingKey.id)")
        keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        #expect(keyed.rig.server.node.leader == NodeID(2))
    }
}

import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("The warning about replayed datagrams")
struct ReplayWarningTests {
    private var keyed = KeyedRig()

    @Test(
        "a restarted peer that sends several datagrams before it is challenged causes no replay warning"
    )
    mutating func burstAfterRestart() {
        for _ in 1...3 {
            keyed.restart(2)
            for _ in 1...3 { keyed.deliver(heartbeat(), from: 2) }
            keyed.rig.pass(.milliseconds(50))
            openSession()
            keyed.rig.pass(.seconds(5))
        }
        #expect(keyed.rig.dropped(.replayed) == "6")
        #expect(warnings() == [])
    }

    @Test("a handshake that never completes causes a replay warning after two seconds")
    mutating func endlessHandshake() {
        for _ in 1...10 {
            for _ in 1...2 { keyed.deliver(heartbeat(), from: 2) }
            keyed.rig.pass(.seconds(1))
        }
        #expect(keyed.rig.dropped(.replayed) == "10")
        #expect(suspects == [])
        #expect(warnings() == [warning(about: 8)])
    }

    @Test(
        "a duplicate or outdated challenge during a handshake causes no replay warning"
    )
    mutating func secondChallenge() throws {
        let challenge = try challengeFromPeer2()
        for _ in 1...2 { keyed.deliver(challenge, from: 2) }
        #expect(keyed.rig.dropped(.replayed) == "1")
        #expect(warnings() == [])

        keyed = KeyedRig(ring: .test(1, 2))
        let outdated = try challengeFromPeer2()
        keyed.rig.take(.keysRead(.test(1)))
        keyed.deliver(outdated, from: 2)
        #expect(keyed.rig.dropped(.replayed) == "1")
        #expect(warnings() == [])
    }

    @Test("a challenge that is repeated long after its handshake causes a replay warning")
    mutating func lateChallenge() throws {
        let challenge = try challengeFromPeer2()
        keyed.deliver(challenge, from: 2)
        keyed.rig.pass(.seconds(2))
        keyed.deliver(challenge, from: 2)
        #expect(warnings() == [warning(about: 1)])
    }

    @Test(
        "duplicates of a dead leader's last will (a datagram signed in advance) cause no replay warning"
    )
    mutating func copiesOfWill() throws {
        let will = try lastWillOfPeer2()
        for _ in 1...3 {
            keyed.deliver(will, from: 2)
            keyed.rig.pass(.milliseconds(10))
        }
        #expect(keyed.rig.dropped(.replayed) == "2")
        #expect(warnings() == [])
    }

    @Test(
        "a last will (a datagram signed in advance) causes a replay warning if it is repeated for over two seconds"
    )
    mutating func lastingWill() throws {
        let will = try lastWillOfPeer2()
        for _ in 1...5 {
            keyed.deliver(will, from: 2)
            keyed.rig.pass(.seconds(1))
        }
        #expect(suspects == [])
        #expect(warnings() == [warning(about: 3)])
    }

    @Test(
        "a corrupted duplicate of a last will (a datagram signed in advance) causes a replay warning"
    )
    mutating func damagedWill() throws {
        var will = try lastWillOfPeer2()
        keyed.deliver(will, from: 2)
        will[20] ^= 1
        keyed.deliver(will, from: 2)
        #expect(warnings() == [warning(about: 1)])
    }

    @Test("a peer that was reverted to a VM snapshot gets no reply and causes a replay warning")
    mutating func revertedPeer() throws {
        let will = try lastWillOfPeer2()
        keyed.deliver(will, from: 2)
        let snapshot = keyed.others[2]
        for _ in 1...3 { keyed.deliver(heartbeat(), from: 2) }
        keyed.others[2] = snapshot
        for _ in 1...3 {
            keyed.deliver(heartbeat(), from: 2)
            #expect(keyed.rig.actions.datagrams.isEmpty)
        }
        #expect(warnings() == [warning(about: 3)])
    }

    @Test(
        "a peer is reported as replaying datagrams for as long as it reuses old message counters"
    )
    mutating func lastingRepeats() {
        openSession()
        let snapshot = keyed.others[2]
        for _ in 1...6 { keyed.deliver(heartbeat(), from: 2) }
        keyed.others[2] = snapshot
        keyed.rig.pass(.seconds(1))
        for _ in 1...2 { keyed.deliver(heartbeat(), from: 2) }
        #expect(suspects == [])
        for _ in 1...3 { keyed.deliver(heartbeat(), from: 2) }
        #expect(keyed.rig.state()?.replayingPeers == [NodeID(2)])
        #expect(keyed.rig.messages(of: "peerReverted").count == 1)

        keyed.rig.pass(.seconds(2))
        #expect(suspects == [])
        keyed.deliver(heartbeat(), from: 2)
        #expect(suspects == [NodeID(2)])
        // This is the first counter that the peer has not used before the revert.
        keyed.deliver(heartbeat(), from: 2)
        #expect(suspects == [])
    }

    @Test(
        "duplicated or corrupted datagrams are not mistaken for a peer that was reverted to a VM snapshot"
    )
    mutating func harmlessRepeats() {
        openSession()
        var datagram = heartbeat()
        for _ in 1...5 { keyed.deliver(datagram, from: 2) }
        keyed.rig.pass(.seconds(1))
        datagram[20] ^= 1
        for _ in 1...5 { keyed.deliver(datagram, from: 2) }
        #expect(keyed.rig.dropped(.replayed) == "9")
        #expect(suspects == [])
        #expect(keyed.rig.messages(of: "peerReverted") == [])
    }

    @Test(
        "a client that keeps ignoring a challenge causes a replay warning, but its first few retries do not"
    )
    mutating func repeatingClient() {
        var client = keyed.client()
        let query = KeyedRig.query(.transfer(to: NodeID(2)))
        for _ in 1...3 { keyed.deliver(client.sign(query), from: 2, at: Rig.client) }
        #expect(keyed.rig.dropped(.replayed) == "2")
        #expect(warnings() == [])
        for _ in 1...3 { keyed.deliver(client.sign(query), from: 2, at: Rig.client) }
        #expect(warnings() == [warning(about: 2, from: "127.0.0.1")])
    }

    /// The peers that peer 1 reports as reusing their message counters.
    private var suspects: [NodeID] { keyed.rig.server.state(at: keyed.rig.now).replayingPeers }

    private mutating func heartbeat() -> [UInt8] {
        keyed.signed(KeyedRig.heartbeat(from: 2), from: 2)
    }

    private mutating func openSession() {
        let accepted = keyed.converse(heartbeat(), with: 2).accepted
        #expect(!accepted.isEmpty)
    }

    /// Lets peer 1 start an election, and returns peer 2's challenge of its first datagram.
    private mutating func challengeFromPeer2() throws -> [UInt8] {
        keyed.rig.now = keyed.rig.server.node.deadline
        let sent = keyed.rig.take(.tick).datagrams.first { $0.destination == Rig.endpoint(2) }
        let bytes = try #require(sent).bytes
        let reception = keyed.others[2]?.receiveDatagram(
            bytes, from: 1, at: .zero, using: &keyed.rig.generator)
        return try #require(reception?.replies.first)
    }

    /// Opens a session with peer 2, and returns a message that peer 2 has signed in advance, like a
    /// last will.
    private mutating func lastWillOfPeer2() throws -> [UInt8] {
        openSession()
        let datagram = Datagram.peer(
            from: NodeID(2), to: NodeID(1), sequence: 8, .probe(Probe(term: Term(5))),
            configuration: keyed.rig.advertisedConfiguration(of: 2))
        let signed = keyed.others[2]?.signInAdvance(try Rig.codec.encode(datagram), to: 1)
        return try #require(signed)
    }

    /// Waits until a summary is due, and returns all summaries so far.
    private mutating func warnings() -> [String] {
        keyed.rig.pass(DropSummary.interval)
        return keyed.rig.messages(of: "datagramsRefused")
    }

    private func warning(about count: Int, from host: String = "10.0.0.2") -> String {
        let datagrams = count == 1 ? "1 datagram" : "\(count) datagrams"
        return "refused \(datagrams) within a minute: \(count) from \(host) (replayed)"
    }
}

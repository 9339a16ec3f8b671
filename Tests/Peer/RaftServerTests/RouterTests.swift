import RaftAuthentication
import Raft
import RaftWire
import Testing

@testable import RaftServer

@Suite("Peers behind a NAT router")
struct RouterTests {
    /// Another port of peer 2's host.
    private static let translatedAddress = SocketAddress(.ipv4(0x0A00_0002), port: 1_024)

    @Test(
        "without authentication, messages from a peer whose source port has changed are dropped with a warning"
    )
    func unsigned() {
        var rig = Rig()
        rig.heartbeat(from: 2, at: Self.translatedAddress)
        rig.heartbeat(from: 2, at: Self.translatedAddress)
        #expect(rig.server.node.leader == nil)
        #expect(rig.dropped(.stranger) == "2")
        #expect(
            rig.messages(of: "portChanged") == [
                "peer 2 sends from port 1024, not 7001, and is ignored. Check that all peers have "
                    + "the same port for it. If they do, a router (NAT, a published container "
                    + "port) may have changed it. If its container was replaced, run "
                    + "this on its machine: conntrack -D -p udp --dport 7001"
            ])
        rig.pass(.seconds(60))
        rig.heartbeat(from: 2, at: Self.translatedAddress)
        #expect(rig.messages(of: "portChanged").count == 2)
    }

    @Test(
        "while a peer is active on its configured port, messages from other ports of its host are dropped silently"
    )
    func busyHost() {
        var rig = Rig()
        rig.heartbeat(from: 2)
        rig.heartbeat(from: 2, term: 9, at: Self.translatedAddress)
        #expect(rig.server.node.durable.term == Term(5))
        #expect(rig.messages(of: "portChanged").isEmpty)
    }

    @Test(
        "with authentication, replies to a peer behind NAT go to the source port of its latest message"
    )
    func signed() {
        var keyed = KeyedRig()
        let first = keyed.converse(
            keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2, at: Self.translatedAddress)
        #expect(keyed.rig.server.node.leader == NodeID(2))
        #expect(first.accepted.count == 1)
        #expect(
            keyed.rig.server.peer.peers.endpoint(of: NodeID(2), at: keyed.rig.now)
                == Self.translatedAddress)
        keyed.converse(keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2)
        let endpoint = keyed.rig.server.peer.peers.endpoint(of: NodeID(2), at: keyed.rig.now)
        #expect(endpoint == Rig.endpoint(2))
    }

    @Test("a peer's NAT-translated port is forgotten after 3 s of silence")
    func forgotten() {
        var keyed = KeyedRig()
        keyed.converse(
            keyed.signed(KeyedRig.heartbeat(from: 2), from: 2), with: 2, at: Self.translatedAddress)
        let later = keyed.rig.now + .seconds(3)
        #expect(keyed.rig.server.peer.peers.endpoint(of: NodeID(2), at: later) == Rig.endpoint(2))
    }

    @Test(
        "an unsigned datagram from the wrong port is dropped even if unsigned datagrams are allowed"
    )
    func mixed() {
        var keyed = KeyedRig(.accepted)
        keyed.rig.heartbeat(from: 2, at: Self.translatedAddress)
        #expect(keyed.rig.server.node.leader == nil)
        #expect(keyed.rig.dropped(.stranger) == "1")
    }

    @Test("the GetState reply lists the peers whose ports were found closed in the last 3 s")
    func refusals() {
        var rig = Rig()
        rig.take(.refused(by: Rig.endpoint(2)))
        rig.take(.refused(by: Self.translatedAddress))
        #expect(rig.state()?.refusingPeers == [NodeID(2)])
        rig.now = rig.now + .seconds(2)
        rig.take(.refused(by: Rig.endpoint(3)))
        rig.heartbeat(from: 2)
        #expect(rig.state()?.refusingPeers == [NodeID(3)], "peer 2 was heard since")
        rig.now = rig.now + .seconds(3)
        #expect(rig.state()?.refusingPeers == [])
    }
}

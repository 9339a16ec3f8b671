import Raft
import Testing

@testable import RaftServer

@Suite("Resolving the host names of peers")
struct AddressTests {
    private static let named = ClusterFile.Peer(
        id: NodeID(2), address: "two.example:7001", endpoint: nil)

    private func rig() -> Rig {
        Rig(Rig.settings(peers: [Rig.peer(1), Self.named, Rig.peer(3)]))
    }

    private func start(_ rig: inout Rig) {
        rig.take(.started(StartupInfo(at: Rig.endpoint(1))))
    }

    @Test(
        "a peer's host name is looked up once at startup, and a literal IP address is not looked up"
    )
    func first() {
        var rig = rig()
        start(&rig)
        #expect(rig.actions.lookups == [NodeID(2)])
        rig.pass(.seconds(100))
        #expect(rig.actions.lookups.isEmpty, "the first one was not answered")
    }

    @Test("nothing is sent to a peer or accepted from it until its host name resolves")
    func unknown() {
        var rig = rig()
        start(&rig)
        rig.heartbeat(from: 2)
        #expect(rig.server.node.leader == nil)
        var recipients: Set<UInt64> = []
        rig.run(for: .seconds(1)) { recipients.formUnion($0.sent.map(\.to)) }
        #expect(recipients == [3])
        let unsent = rig.metric("raft_datagrams_unsent_total", ",reason=\"unknown_address\"")
        #expect(unsent.flatMap { Int($0) } ?? 0 > 0)
        rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        #expect(
            rig.messages(of: "nameResolved")
                == ["peer 2 at two.example:7001 has the address 10.0.0.2"])
        rig.heartbeat(from: 2, term: 6)
        #expect(rig.server.node.leader == NodeID(2))
    }

    @Test(
        "a member removed from the cluster file is still contacted at the last address where its identity was verified",
        arguments: [(Rig.disk(2), "router:7002"), (999, "10.0.0.2:7001")])
    func omitted(disk: UInt64, address: String) {
        let earlier = ClusterFile.Peer(
            id: NodeID(2), address: "router:7002", endpoint: Rig.endpoint(9))
        var peers = PeerDirectory([earlier], family: .ipv4, at: .zero)
        peers.recordContact(NodeID(2), with: disk, from: Rig.endpoint(9), isMember: true, at: .zero)
        peers.rebuildEntries(
            listed: [Rig.peer(1)], Rig.settings().record, without: NodeID(1), at: .zero)
        #expect(peers.address(of: NodeID(2)) == address)
    }

    @Test("a peer's known addresses are kept when a later lookup of its host name fails")
    func failed() {
        var rig = rig()
        start(&rig)
        rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        rig.pass(.seconds(1))
        #expect(rig.actions.lookups == [NodeID(2)])
        rig.take(.lookupFailed(NodeID(2), "no answer"))
        rig.pass(.seconds(2))
        rig.take(.resolved(NodeID(2), []))
        rig.heartbeat(from: 2)
        #expect(rig.server.node.leader == NodeID(2))
        #expect(rig.messages(of: "nameUnknown").isEmpty)
    }

    @Test("a host name that does not resolve is logged, and retried with a backoff of up to 5 s")
    func again() {
        var rig = rig()
        start(&rig)
        var asked: [Int64] = [0]
        let beginning = rig.now
        rig.take(.lookupFailed(NodeID(2), "no such host"))
        #expect(
            rig.messages(of: "nameUnknown")
                == ["peer 2 at two.example:7001 has no address yet: no such host; retrying"])
        for _ in 1...185 {
            rig.heartbeat(from: 3)
            rig.pass(.milliseconds(100))
            guard !rig.actions.lookups.isEmpty else { continue }
            asked.append((rig.now - beginning).milliseconds)
            rig.take(.lookupFailed(NodeID(2), "no such host"))
        }
        #expect(asked == [0, 1_000, 3_000, 7_000, 12_000, 17_000])
    }

    @Test("while there is no leader, a silent peer's host name is looked up every second")
    func needed() {
        var rig = rig()
        start(&rig)
        rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        var asked: [Int64] = []
        let beginning = rig.now
        rig.run(for: .milliseconds(6_500)) { rig in
            guard !rig.actions.lookups.isEmpty else { return }
            asked.append((rig.now - beginning).milliseconds)
            rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        }
        #expect(asked == [1_000, 2_000, 3_000, 4_000, 5_000, 6_000])
    }

    @Test("a peer's host name is looked up again only when the peer falls silent")
    func silence() {
        var rig = rig()
        start(&rig)
        rig.take(.resolved(NodeID(2), [Rig.endpoint(2)]))
        for _ in 1...50 {
            rig.heartbeat(from: 2)
            rig.pass(.milliseconds(100))
            #expect(rig.actions.lookups.isEmpty)
        }
        rig.pass(.milliseconds(900))
        #expect(rig.actions.lookups == [NodeID(2)])
        rig.take(.resolved(NodeID(2), [Rig.endpoint(9)]))
        rig.heartbeat(from: 2, term: 6, at: Rig.endpoint(9))
        #expect(rig.server.node.leader == NodeID(2))
    }

    @Test(
        "a peer's host name is still looked up on time while the machine that it replaced keeps sending messages"
    )
    func replacedMachine() {
        var peers = PeerDirectory([Self.named], family: .ipv4, at: .zero)
        _ = peers.storeLookupResult(NodeID(2), endpoints: [Rig.endpoint(2)], at: .zero)
        let due = peers.deadline(hasLeader: true)
        let later = Instant.zero + .seconds(60)
        peers.recordContact(NodeID(2), with: 999, from: Rig.endpoint(2), isMember: false, at: later)
        #expect(peers.deadline(hasLeader: true) == due)
        peers.recordContact(NodeID(2), with: 2, from: Rig.endpoint(2), isMember: true, at: later)
        #expect(peers.deadline(hasLeader: true) ?? .zero > later)
    }

    @Test(
        "a late lookup result does not overwrite an IP address that was since set in the cluster file"
    )
    func lateAnswer() {
        var peers = PeerDirectory([Self.named], family: .ipv4, at: .zero)
        peers.rebuildEntries(listed: [Rig.peer(2)], nil, without: NodeID(1), at: .zero)
        _ = peers.storeLookupResult(NodeID(2), endpoints: [Rig.endpoint(9)], at: .zero)
        #expect(peers.endpoint(of: NodeID(2), at: .zero) == Rig.endpoint(2))
    }

    /// Returns a started rig in which the host names of peers 2 and 3 have resolved to their usual
    /// addresses.
    private func named() -> Rig {
        let three = ClusterFile.Peer(
            id: NodeID(3), address: "three.example:7001", endpoint: nil)
        var rig = Rig(Rig.settings(peers: [Rig.peer(1), Self.named, three]))
        start(&rig)
        for id in UInt64(2)...3 { rig.take(.resolved(NodeID(id), [Rig.endpoint(id)])) }
        return rig
    }

    @Test("a peer can take over the IP address of a silent peer whose host name no longer resolves")
    func reused() {
        var rig = named()
        rig.heartbeat(from: 2)
        rig.pass(.seconds(1))
        rig.take(.lookupFailed(NodeID(2), "no such host"))
        rig.take(.resolved(NodeID(3), [Rig.endpoint(2)]))
        rig.heartbeat(from: 3, term: 6, at: Rig.endpoint(2))
        #expect(rig.server.node.leader == NodeID(3))
    }

    @Test(
        "a live peer keeps its IP address even if another peer's host name resolves to the same address"
    )
    func remembered() {
        var rig = named()
        rig.heartbeat(from: 3)
        rig.take(.resolved(NodeID(2), [Rig.endpoint(3)]))
        rig.heartbeat(from: 3, term: 6)
        #expect(rig.server.node.durable.term == Term(6))
    }

    @Test(
        "a silent peer keeps its configured IP address even if another peer's host name resolves to it"
    )
    func configured() {
        var rig = rig()
        start(&rig)
        for term in UInt64(5)...6 {
            rig.pass(.seconds(2))
            rig.take(.resolved(NodeID(2), [Rig.endpoint(3)]))
            rig.heartbeat(from: 3, term: term)
            #expect(rig.server.node.durable.term == Term(term))
        }
    }

    @Test(
        "a dual-stack host is tried at the first address that the socket can reach, until it answers at another"
    )
    func families() {
        let six = SocketAddress(.ipv6(high: 0x2001_0DB8_0000_0000, low: 2), port: 7_001)
        for (family, destination) in [(SocketAddress.Family.ipv4, Rig.endpoint(2)), (.ipv6, six)] {
            var rig = Rig(
                Rig.settings(peers: [Rig.peer(1), Self.named, Rig.peer(3)]), reaching: family)
            start(&rig)
            rig.take(.resolved(NodeID(2), [six, Rig.endpoint(2)]))
            #expect(rig.server.peer.endpoint(of: NodeID(2), at: rig.now) == destination)
            rig.heartbeat(from: 2)
            #expect(rig.actions.datagrams.map(\.destination) == [Rig.endpoint(2)])
        }
    }
}

@Suite("Socket addresses")
struct EndpointTests {
    @Test(
        "IPv4 and IPv6 socket addresses are printed in standard notation",
        arguments: [
            (SocketAddress(.ipv4(0x0A00_0001), port: 7_001), "10.0.0.1:7001"),
            (SocketAddress(.ipv6(high: 0, low: 1), port: 1), "[::1]:1"),
            (SocketAddress(.ipv6(high: 0, low: 0), port: 1), "[::]:1"),
            (
                SocketAddress(
                    .ipv6(high: 0x2001_0DB8_0000_0000, low: 0x0000_0001_0000_0000), port: 2),
                "[2001:db8::1:0:0]:2"
            ),
            (
                SocketAddress(.ipv6(high: 0xFE80_0000_0000_0000, low: 0x1, scope: 3), port: 2),
                "[fe80::1%3]:2"
            ),
            (
                SocketAddress(.ipv6(high: 0x1_0002_0003_0004, low: 0x5_0006_0007_0008), port: 2),
                "[1:2:3:4:5:6:7:8]:2"
            ),
        ])
    func text(_ endpoint: SocketAddress, _ text: String) {
        #expect("\(endpoint)" == text)
    }

    @Test("only 127.0.0.0/8 and ::1 are loopback addresses")
    func loopback() {
        #expect(SocketAddress(.ipv4(0x7F00_0001), port: 1).isLoopback)
        #expect(SocketAddress(.ipv4(0x7FFF_FFFF), port: 1).isLoopback)
        #expect(SocketAddress(.ipv6(high: 0, low: 1), port: 1).isLoopback)
        #expect(!SocketAddress(.ipv4(0x0A00_0001), port: 1).isLoopback)
        #expect(!SocketAddress(.ipv6(high: 1, low: 1), port: 1).isLoopback)
    }
}

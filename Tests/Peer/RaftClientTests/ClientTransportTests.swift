import RaftPOSIX
import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import RaftClient

@Suite("Questions and answers on real sockets")
struct ClientTransportTests {
    /// A cluster of one peer, which the test plays, and whose answers may come from elsewhere.
    private struct Stage: ~Copyable {
        let peer: UDPSocket
        let codec = DatagramCodec(cluster: "demo")
        var transport: ClientTransport

        init() throws {
            let peer = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
            let json =
                #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "\#(peer.localAddress)" }] }"#
            let cluster = try ClusterConfiguration(json: Array(json.utf8), fileName: "test")
            let transport = try ClientTransport(cluster)
            self.peer = peer
            self.transport = transport
        }

        /// The next query that the peer receives, and its sender.
        func query() throws -> (content: RaftWire.Datagram, length: Int, from: SocketAddress) {
            _ = try Poll.wait(for: [peer.descriptor], until: .now + .seconds(5))
            let datagram = try #require(try peer.receive(maximumBytes: Limits.datagramBytes))
            let client = SocketAddress.loopback(.ipv4, port: datagram.source.port)
            return (try codec.decode(datagram.bytes), datagram.bytes.count, client)
        }

        mutating func events(within milliseconds: Int = 5_000) throws -> [PeerQuery.Event] {
            let end = Instant.now + .milliseconds(milliseconds)
            var events: [PeerQuery.Event] = []
            while events.isEmpty, Instant.now < end {
                events = try transport.receive(until: end)
            }
            return events
        }
    }

    private let request = PeerQuery.Request(
        peerIndex: 0, query: .state, sequence: 7, bytes: 512)

    private func answer(of id: UInt64) -> Reply {
        .state(report(NodeID(id), .follower, 3, leader: nil))
    }

    @Test("a query is padded, and its answer comes back with its number")
    func exchange() throws {
        var stage = try Stage()
        try stage.transport.send(request)
        let (content, length, client) = try stage.query()
        #expect(content == .query(.state, sequence: 7))
        #expect(length == 512)
        let reply = RaftWire.Datagram.reply(answer(of: 1), from: NodeID(1), sequence: 7)
        _ = stage.peer.send(try stage.codec.encode(reply), to: client)
        #expect(try stage.events() == [.reply(answer(of: 1), from: 0, sequence: 7)])
    }

    @Test("an order is repeated and answered at its address, even if a look-up replaces that")
    func orderOutlivesAddress() throws {
        var stage = try Stage()
        let order = PeerQuery.Request(peerIndex: 0, query: .drain, sequence: 7, bytes: 512)
        let other = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        for _ in 1...2 {
            try stage.transport.send(order)
            let reply = RaftWire.Datagram.reply(answer(of: 1), from: NodeID(1), sequence: 7)
            let client = try stage.query().from
            _ = stage.peer.send(try stage.codec.encode(reply), to: client)
            #expect(try stage.events() == [.reply(answer(of: 1), from: 0, sequence: 7)])
            #expect(try stage.query().content == .query(.drain, sequence: 7))
            stage.transport.peerAddresses.setResolvedAddresses([other.localAddress], of: 0)
        }
    }

    @Test("a peer is asked at all its addresses, and an unusable address is ignored")
    func addresses() throws {
        var stage = try Stage()
        // Sending to the broadcast address fails without `SO_BROADCAST`.
        let everybody = try #require(SocketAddress(host: "255.255.255.255", port: 1))
        stage.transport.peerAddresses.setResolvedAddresses(
            [stage.peer.localAddress, everybody], of: 0)
        try stage.transport.send(request)
        let client = try stage.query().from
        let reply = RaftWire.Datagram.reply(answer(of: 1), from: NodeID(1), sequence: 7)
        _ = stage.peer.send(try stage.codec.encode(reply), to: client)
        #expect(try stage.events() == [.reply(answer(of: 1), from: 0, sequence: 7)])
    }

    @Test("a query for a page is padded to the requested size", arguments: [512, 1_200])
    func page(bytes: Int) throws {
        var stage = try Stage()
        try stage.transport.send(
            PeerQuery.Request(
                peerIndex: 0, query: .metrics(after: 3), sequence: 7, bytes: bytes))
        let (content, length, _) = try stage.query()
        #expect(content == .query(.metrics(after: 3), sequence: 7))
        #expect(length == bytes)
    }

    @Test("a datagram is dropped unless it is a reply from the peer's address")
    func strangers() throws {
        var stage = try Stage()
        try stage.transport.send(request)
        let (_, _, client) = try stage.query()
        let reply = try stage.codec.encode(
            .reply(answer(of: 1), from: NodeID(1), sequence: 7))
        let stranger = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        _ = stranger.send(reply, to: client)
        _ = stage.peer.send([], to: client)
        _ = stage.peer.send(Array("{}".utf8), to: client)
        _ = stage.peer.send(try stage.codec.encode(.query(.state, sequence: 7)), to: client)
        #expect(try stage.events(within: 50) == [])
    }

    @Test("a reply from a different peer at the expected address is detected")
    func otherPeer() throws {
        var stage = try Stage()
        try stage.transport.send(request)
        let (_, _, client) = try stage.query()
        let reply = RaftWire.Datagram.reply(answer(of: 2), from: NodeID(2), sequence: 7)
        _ = stage.peer.send(try stage.codec.encode(reply), to: client)
        #expect(try stage.events() == [.unreachable(.otherPeer(NodeID(2)), 0)])
    }

    @Test("a closed port is detected at once")
    func refusal() throws {
        let json = #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "127.0.0.1:1" }] }"#
        var transport = try ClientTransport(
            ClusterConfiguration(json: Array(json.utf8), fileName: "test"))
        try transport.send(request)
        let events = try transport.receive(
            until: .now + .seconds(5))
        #expect(events == [.unreachable(.refused, 0)])
    }

    @Test("this machine's addresses include the loopback address")
    func ownAddresses() throws {
        #expect(try SocketAddress.ownAddresses().contains(.loopback(.ipv4, port: 0)))
    }
}

import RaftPOSIX
import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient

@Suite("Queries and replies on real sockets")
struct ClientTransportTests {
    /// A client transport for a cluster of one peer, and the socket through which the test plays
    /// that peer.
    private struct Fixture: ~Copyable {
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

        /// Returns the next query that the peer receives, with its length and its sender.
        func query() throws -> (content: RaftWire.Datagram, length: Int, from: SocketAddress) {
            _ = try Poll.wait(for: [peer.descriptor], until: .now + .seconds(5))
            let datagram = try #require(try peer.receive(maximumBytes: Limits.datagramBytes))
            let client = SocketAddress.loopback(.ipv4, port: datagram.source.port)
            return (try codec.decode(datagram.bytes), datagram.bytes.count, client)
        }

        mutating func events(within milliseconds: Int = 5_000) throws -> [PeerQuery.TransportEvent]
        {
            let end = Instant.now + .milliseconds(milliseconds)
            var events: [PeerQuery.TransportEvent] = []
            while events.isEmpty, Instant.now < end {
                events = try transport.receiveEvents(until: end)
            }
            return events
        }
    }

    private let request = PeerQuery.Request(
        peerIndex: 0, query: .state, sequence: 7, bytes: 512)

    private func stateReply(of id: UInt64) -> Reply {
        .state(report(NodeID(id), .follower, 3, leader: nil))
    }

    @Test("the transport pads a query, and delivers the reply with the query's sequence number")
    func exchange() throws {
        var fixture = try Fixture()
        try fixture.transport.send(request)
        let (content, length, client) = try fixture.query()
        #expect(content == .query(.state, sequence: 7))
        #expect(length == 512)
        let reply = RaftWire.Datagram.reply(stateReply(of: 1), from: NodeID(1), sequence: 7)
        _ = fixture.peer.send(try fixture.codec.encode(reply), to: client)
        #expect(try fixture.events() == [.reply(stateReply(of: 1), from: 0, sequence: 7)])
    }

    @Test(
        "a retried Drain request goes to the same address, even if the peer's host name now resolves elsewhere"
    )
    func controlRequestKeepsAddress() throws {
        var fixture = try Fixture()
        let drain = PeerQuery.Request(peerIndex: 0, query: .drain, sequence: 7, bytes: 512)
        let other = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        for _ in 1...2 {
            try fixture.transport.send(drain)
            let reply = RaftWire.Datagram.reply(stateReply(of: 1), from: NodeID(1), sequence: 7)
            let client = try fixture.query().from
            _ = fixture.peer.send(try fixture.codec.encode(reply), to: client)
            #expect(try fixture.events() == [.reply(stateReply(of: 1), from: 0, sequence: 7)])
            #expect(try fixture.query().content == .query(.drain, sequence: 7))
            fixture.transport.peerAddresses.setResolvedAddresses([other.localAddress], of: 0)
        }
    }

    @Test("a query reaches a peer even if sending to another of the peer's addresses fails")
    func addresses() throws {
        var fixture = try Fixture()
        // Sending to the broadcast address fails without `SO_BROADCAST`.
        let everybody = try #require(SocketAddress(host: "255.255.255.255", port: 1))
        fixture.transport.peerAddresses.setResolvedAddresses(
            [fixture.peer.localAddress, everybody], of: 0)
        try fixture.transport.send(request)
        let client = try fixture.query().from
        let reply = RaftWire.Datagram.reply(stateReply(of: 1), from: NodeID(1), sequence: 7)
        _ = fixture.peer.send(try fixture.codec.encode(reply), to: client)
        #expect(try fixture.events() == [.reply(stateReply(of: 1), from: 0, sequence: 7)])
    }

    @Test("a query for a page of metrics is padded to the requested size", arguments: [512, 1_200])
    func page(bytes: Int) throws {
        var fixture = try Fixture()
        try fixture.transport.send(
            PeerQuery.Request(
                peerIndex: 0, query: .metrics(after: 3), sequence: 7, bytes: bytes))
        let (content, length, _) = try fixture.query()
        #expect(content == .query(.metrics(after: 3), sequence: 7))
        #expect(length == bytes)
    }

    @Test(
        "the transport ignores datagrams that are not replies or that come from an unknown address")
    func unexpectedDatagrams() throws {
        var fixture = try Fixture()
        try fixture.transport.send(request)
        let (_, _, client) = try fixture.query()
        let reply = try fixture.codec.encode(
            .reply(stateReply(of: 1), from: NodeID(1), sequence: 7))
        let unknownSender = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        _ = unknownSender.send(reply, to: client)
        _ = fixture.peer.send([], to: client)
        _ = fixture.peer.send(Array("{}".utf8), to: client)
        _ = fixture.peer.send(try fixture.codec.encode(.query(.state, sequence: 7)), to: client)
        #expect(try fixture.events(within: 50) == [])
    }

    @Test("a peer is reported as unreachable if a different peer replies from its address")
    func otherPeer() throws {
        var fixture = try Fixture()
        try fixture.transport.send(request)
        let (_, _, client) = try fixture.query()
        let reply = RaftWire.Datagram.reply(stateReply(of: 2), from: NodeID(2), sequence: 7)
        _ = fixture.peer.send(try fixture.codec.encode(reply), to: client)
        #expect(try fixture.events() == [.unreachable(.otherPeer(NodeID(2)), 0)])
    }

    @Test("a peer whose port is closed is reported as refusing queries")
    func refusal() throws {
        let json = #"{ "cluster": "demo", "peers": [{ "id": 1, "address": "127.0.0.1:1" }] }"#
        var transport = try ClientTransport(
            ClusterConfiguration(json: Array(json.utf8), fileName: "test"))
        try transport.send(request)
        let events = try transport.receiveEvents(
            until: .now + .seconds(5))
        #expect(events == [.unreachable(.refused, 0)])
    }

    @Test("this machine's addresses include the loopback address")
    func ownAddresses() throws {
        #expect(try SocketAddress.ownAddresses().contains(.loopback(.ipv4, port: 0)))
    }
}

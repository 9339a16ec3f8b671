import RaftPOSIX
import Raft
@testable import RaftTesting
import RaftWire
import Testing

@Suite("The proxy that forwards datagrams between real processes")
struct DatagramProxyTests {
    /// Two sockets that stand in for two peers, and the proxy between them.
    private struct Fixture: ~Copyable {
        let one: UDPSocket, two: UDPSocket
        let proxy: DatagramProxy
        private let codec = DatagramCodec(cluster: "test")

        init() throws {
            var plan = ClusterPlan("raftd", peers: 2)
            plan.isProxied = true
            let layout = try ClusterLayout(plan)
            let addresses = layout.addresses
            let one = try UDPSocket(boundTo: addresses[0])
            let two = try UDPSocket(boundTo: addresses[1])
            proxy = try DatagramProxy(layout)
            self.one = one
            self.two = two
        }

        static let route = Route(from: NodeID(1), to: NodeID(2))

        func bytes(term: UInt64) throws -> [UInt8] {
            let probe = Message.probe(Probe(term: Term(term)))
            return try codec.encode(.peer(from: NodeID(1), to: NodeID(2), sequence: 7, probe))
        }

        /// Sends a probe from the first peer to the address at which it expects the second.
        borrowing func send(term: UInt64) throws {
            let sent = one.send(try bytes(term: term), to: proxy.addresses(seenBy: NodeID(1))[1])
            #expect(sent == .sent)
            try serve()
        }

        /// Lets the proxy read its pending datagrams.
        borrowing func serve() throws {
            try proxy.forwardDatagrams(
                Poll.wait(for: proxy.descriptors, until: .now + .milliseconds(100)))
        }

        /// Returns the next datagram that reaches the second peer within `duration`, or `nil` if
        /// none does.
        borrowing func arrival(within duration: Duration) throws -> RaftPOSIX.Datagram? {
            let end = Instant.now + duration
            while Instant.now < end {
                let next = proxy.nextDeliveryTime ?? end
                _ = try Poll.wait(for: [two.descriptor], until: min(next, end))
                try proxy.forwardDatagrams(Poll.wait(for: proxy.descriptors, until: .zero))
                if let datagram = try two.receive(maximumBytes: 2_000) { return datagram }
            }
            return nil
        }
    }

    @Test(
        "the proxy records a datagram, and forwards it from the address that the receiver expects")
    func forwards() throws {
        let fixture = try Fixture()
        try fixture.send(term: 3)
        let arrived = try #require(try fixture.arrival(within: .seconds(5)))
        #expect(arrived.bytes == (try fixture.bytes(term: 3)))
        #expect(arrived.source == fixture.proxy.addresses(seenBy: NodeID(2))[0])
        let captured = fixture.proxy.takeCapturedDatagrams()
        #expect(captured.map(\.message) == [.probe(Probe(term: Term(3)))])
        #expect(captured.map(\.route) == [Fixture.route])
        #expect(captured.map(\.isForwarded) == [true])
        #expect(fixture.proxy.takeCapturedDatagrams() == [])
    }

    @Test("the proxy drops a datagram on a cut route, and records it as lost")
    func cut() throws {
        let fixture = try Fixture()
        fixture.proxy.isolate([NodeID(2)])
        try fixture.send(term: 3)
        #expect(try fixture.arrival(within: .milliseconds(20)) == nil)
        #expect(fixture.proxy.captured.map(\.isForwarded) == [false])
        #expect(fixture.proxy.captured.map(\.bytes) == [try fixture.bytes(term: 3)])
        fixture.proxy.isolate([])
        try fixture.send(term: 4)
        #expect(try fixture.arrival(within: .seconds(5))?.bytes == fixture.bytes(term: 4))
    }

    @Test("the proxy holds a datagram back for the configured delay")
    func delay() throws {
        let fixture = try Fixture()
        let duration = Duration.milliseconds(30)
        fixture.proxy[Fixture.route] = LinkQuality(delay: duration...duration)
        let began = Instant.now
        try fixture.send(term: 3)
        #expect((fixture.proxy.nextDeliveryTime ?? .now) >= began + .milliseconds(30))
        #expect(try fixture.arrival(within: .seconds(5)) != nil)
        #expect(Instant.now >= began + .milliseconds(30))
    }

    @Test("the proxy does not forward a datagram from an unknown address")
    func unknownSender() throws {
        let fixture = try Fixture()
        let unknown = try UDPSocket(boundTo: fixture.one.localAddress.withPort(0))
        _ = unknown.send(
            try fixture.bytes(term: 3), to: fixture.proxy.addresses(seenBy: NodeID(1))[1])
        try fixture.serve()
        #expect(try fixture.arrival(within: .milliseconds(20)) == nil)
        #expect(fixture.proxy.captured == [])
    }
}

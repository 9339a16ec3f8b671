import RaftPOSIX
import Raft
@testable import RaftTesting
import RaftWire
import Testing

@Suite("The network between real processes")
struct DatagramProxyTests {
    /// Two sockets in the place of two peers, and the proxy between them.
    private struct Stage: ~Copyable {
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

        static let way = Route(from: NodeID(1), to: NodeID(2))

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

        /// The next datagram that reaches the second peer within `duration` microseconds.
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

    @Test("a datagram is recorded, and arrives from the address that its receiver expects")
    func forwards() throws {
        let stage = try Stage()
        try stage.send(term: 3)
        let arrived = try #require(try stage.arrival(within: .seconds(5)))
        #expect(arrived.bytes == (try stage.bytes(term: 3)))
        #expect(arrived.source == stage.proxy.addresses(seenBy: NodeID(2))[0])
        let captured = stage.proxy.takeCaptured()
        #expect(captured.map(\.message) == [.probe(Probe(term: Term(3)))])
        #expect(captured.map(\.route) == [Stage.way])
        #expect(captured.map(\.isForwarded) == [true])
        #expect(stage.proxy.takeCaptured() == [])
    }

    @Test("a datagram on a cut route does not arrive, and is recorded as lost")
    func cut() throws {
        let stage = try Stage()
        stage.proxy.isolate([NodeID(2)])
        try stage.send(term: 3)
        #expect(try stage.arrival(within: .milliseconds(20)) == nil)
        #expect(stage.proxy.captured.map(\.isForwarded) == [false])
        #expect(stage.proxy.captured.map(\.bytes) == [try stage.bytes(term: 3)])
        stage.proxy.isolate([])
        try stage.send(term: 4)
        #expect(try stage.arrival(within: .seconds(5))?.bytes == stage.bytes(term: 4))
    }

    @Test("a delayed datagram does not arrive early")
    func delay() throws {
        let stage = try Stage()
        let duration = Duration.milliseconds(30)
        stage.proxy[Stage.way] = LinkQuality(delay: duration...duration)
        let began = Instant.now
        try stage.send(term: 3)
        #expect(stage.proxy.nextDeliveryTime.map { $0 >= began + .milliseconds(30) } == true)
        #expect(try stage.arrival(within: .seconds(5)) != nil)
        #expect(Instant.now >= began + .milliseconds(30))
    }

    @Test("a datagram from a stranger is not forwarded")
    func strangers() throws {
        let stage = try Stage()
        let stranger = try UDPSocket(boundTo: stage.one.localAddress.withPort(0))
        _ = stranger.send(try stage.bytes(term: 3), to: stage.proxy.addresses(seenBy: NodeID(1))[1])
        try stage.serve()
        #expect(try stage.arrival(within: .milliseconds(20)) == nil)
        #expect(stage.proxy.captured == [])
    }
}

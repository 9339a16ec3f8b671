import Glibc
import RaftPOSIX
import Raft
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

@Suite("The sockets of a peer")
final class PeerSocketsTests {
    /// A socket that stands in for a client, or any other sender that is not a peer.
    let outsider: UDPSocket
    /// A socket that stands in for peer 2.
    let other: UDPSocket

    init() throws {
        outsider = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        other = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
    }

    func datagram(to address: SocketAddress) -> OutgoingDatagram {
        let probe = Envelope(to: NodeID(2), sequence: 1, message: .probe(.init(term: Term(1))))
        return OutgoingDatagram(bytes: [1], destination: address, envelope: probe)
    }

    /// Waits for datagrams, and returns their source ports in the order in which they are read.
    func sources(_ sockets: inout PeerSockets, atMost count: Int) throws -> [UInt16] {
        var ready = try sockets.wait()
        var ports: [UInt16] = []
        while ports.count < count, let input = try sockets.nextInput(&ready) {
            guard case .datagram(let datagram) = input else { continue }
            ports.append(datagram.source.port)
        }
        return ports
    }

    /// Sends a datagram to the other peer, and returns the source address that the other peer sees.
    func origin(of sockets: inout PeerSockets) throws -> SocketAddress? {
        _ = sockets.send(datagram(to: other.localAddress))
        _ = try Poll.wait(for: [other.descriptor], until: .now + .seconds(5))
        return try other.receive(maximumBytes: 9)?.source
    }

    @Test(
        "a flood from a non-member does not delay a peer's datagram, because the sockets are read in turn"
    )
    func fairness() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        var sockets = PeerSockets(common)
        let outcome = sockets.send(datagram(to: other.localAddress))
        #expect(outcome == .sent)
        let count = sockets.descriptors.count
        #expect(count == 2)
        for _ in 1...50 { _ = outsider.send([2], to: address) }
        _ = other.send([3], to: address)
        let ports = try sources(&sockets, atMost: 60)
        #expect(ports.count == 51)
        #expect(ports.prefix(2).contains(other.localAddress.port))
    }

    @Test(
        "when another peer changes its address, the socket for its old address is replaced by a new one"
    )
    func moved() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        var sockets = PeerSockets(common)
        _ = sockets.send(datagram(to: other.localAddress))
        _ = sockets.send(datagram(to: outsider.localAddress))
        let count = sockets.descriptors.count
        #expect(count == 2)
        _ = outsider.send([3], to: address)
        let states = try Poll.wait(
            for: sockets.descriptors, until: .now + .seconds(5))
        #expect(states.map(\.isEmpty) == [true, false])
        try waitForSockets(2, at: address.port)
        _ = other.send([3], to: address)
        let ports = try sources(&sockets, atMost: 2)
        #expect(Set(ports) == [other.localAddress.port, outsider.localAddress.port])
    }

    @Test(
        "a flood from a non-member does not delay a peer's datagram on a wildcard listen address",
        arguments: [SocketAddress.Family.ipv4, .ipv6])
    func wildcard(family: SocketAddress.Family) throws {
        let common = try UDPSocket(boundTo: .wildcard(family, port: 0))
        let address = SocketAddress.loopback(.ipv4, port: common.localAddress.port)
        var sockets = PeerSockets(common)
        let outcome = sockets.send(datagram(to: other.localAddress))
        let count = sockets.descriptors.count
        #expect(outcome == .sent)
        #expect(count == 2)
        let long = [UInt8](repeating: 0, count: 60_000)
        for _ in 1...100 { _ = outsider.send(long, to: address) }
        _ = other.send([3], to: address)
        let ports = try sources(&sockets, atMost: 2)
        #expect(ports.contains(other.localAddress.port))
    }

    @Test(
        "when listening on a wildcard address, an idle per-peer socket is closed and later reopened"
    )
    func deaf() throws {
        let common = try UDPSocket(boundTo: .wildcard(.ipv4, port: 0))
        let address = SocketAddress.loopback(.ipv4, port: common.localAddress.port)
        var sockets = PeerSockets(common)
        _ = sockets.send(datagram(to: other.localAddress))
        try sleep(milliseconds: 1_100)
        // A datagram from an outsider causes all sockets to be polled, but does not count as
        // hearing from the peer.
        _ = outsider.send([2], to: address)
        let outsiderPorts = try sources(&sockets, atMost: 2)
        #expect(outsiderPorts == [outsider.localAddress.port])
        _ = sockets.send(datagram(to: other.localAddress))
        let without = sockets.descriptors.count
        #expect(without == 1)
        try waitForSockets(1, at: address.port)
        // The peer's datagrams still arrive.
        _ = other.send([3], to: address)
        let ports = try sources(&sockets, atMost: 1)
        #expect(ports == [other.localAddress.port])
        try sleep(milliseconds: 1_100)
        _ = sockets.send(datagram(to: other.localAddress))
        let again = sockets.descriptors.count
        #expect(again == 2)
    }

    @Test("with a wildcard address, a per-peer socket that has just received a datagram stays open")
    func heard() async throws {
        let common = try UDPSocket(boundTo: .wildcard(.ipv4, port: 0))
        let address = SocketAddress.loopback(.ipv4, port: common.localAddress.port)
        var sockets = PeerSockets(common)
        _ = sockets.send(datagram(to: other.localAddress))
        try await Task.sleep(for: .milliseconds(1_050))
        #expect(other.send([3], to: address) == .sent)
        let before = Instant.now
        _ = try sources(&sockets, atMost: 1)
        _ = sockets.send(datagram(to: other.localAddress))
        let count = sockets.descriptors.count
        // If this thread was stalled for a second, the socket counts as silent again.
        #expect(count == 2 || .now >= before + .seconds(1))
    }

    /// Waits until a port has this many sockets.
    ///
    /// A child that another test is starting holds a copy of the closed socket until it execs.
    /// Meanwhile, datagrams still go to that socket.
    private func waitForSockets(_ count: Int, at port: UInt16) throws {
        let digits = String(port, radix: 16, uppercase: true)
        let mark = ":" + String(repeating: "0", count: 4 - digits.count) + digits
        for _ in 1...500 {
            let table = try FileUtilities.read("/proc/net/udp", atMost: 1 << 20)
            let lines = String(decoding: table, as: UTF8.self).split(separator: "\n")
            if lines.count(where: { $0.split(separator: " ")[1].hasSuffix(mark) }) == count {
                return
            }
            try sleep(milliseconds: 10)
        }
        Issue.record("the closed socket at port \(port) is still there")
    }

    private func sleep(milliseconds: UInt64) throws {
        Poll.sleep(for: .milliseconds(milliseconds))
    }

    /// Opens the socket for the other peer, and replaces it by a file that is always readable but
    /// is not a socket.
    private func breakConnection(of sockets: inout PeerSockets) throws {
        _ = try origin(of: &sockets)
        let file = FileDescriptor(owning: unsafe open("/dev/null", O_RDWR | O_CLOEXEC))
        let broken = try #require(sockets.descriptors.last)
        try #require(dup2(file.rawValue, broken) == broken)
    }

    @Test(
        "a failed send on a per-peer socket falls back to the listening socket only if that is a wildcard socket",
        arguments: [false, true])
    func cannotSend(isWildcard: Bool) throws {
        var sockets = PeerSockets(
            try UDPSocket(
                boundTo: isWildcard ? .wildcard(.ipv4, port: 0) : .loopback(.ipv4, port: 0))
        )
        try breakConnection(of: &sockets)
        let outcome = sockets.send(datagram(to: other.localAddress))
        let count = sockets.descriptors.count
        #expect(outcome == (isWildcard ? .sent : .failed(ErrorNumber(rawValue: ENOTSOCK))))
        #expect(count == (isWildcard ? 1 : 2))
    }

    @Test(
        "after a receive error closes a per-peer socket, datagrams can still be sent to that peer"
    )
    func cannotReceive() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        var sockets = PeerSockets(common)
        try breakConnection(of: &sockets)
        let ports = try sources(&sockets, atMost: 1)
        let count = sockets.descriptors.count
        #expect(ports == [])
        #expect(count == 1)
        let source = try origin(of: &sockets)
        #expect(source == address)
    }

    @Test("a datagram to a closed port is reported once as refused")
    func refusal() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        var sockets = PeerSockets(common)
        // A port that was just closed may still be open in a child that another test is starting.
        let gone = SocketAddress.loopback(.ipv4, port: 1)
        _ = sockets.send(datagram(to: gone))
        var ready = try sockets.wait()
        let inputs = [try sockets.nextInput(&ready), try sockets.nextInput(&ready)]
        #expect(inputs == [.refused(by: gone), nil])
    }

    @Test(
        "a 'connection refused' error does not hide a datagram that is waiting on the same socket")
    func refusalAndDatagram() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        #expect(outsider.send([2], to: common.localAddress) == .sent)
        _ = try Poll.wait(for: [common.descriptor], until: .now + .seconds(5))
        var sockets = PeerSockets(common)
        let gone = SocketAddress.loopback(.ipv4, port: 1)
        _ = sockets.send(OutgoingDatagram(bytes: [1], destination: gone, envelope: nil))
        let ports = try sources(&sockets, atMost: 2)
        #expect(ports == [outsider.localAddress.port])
    }

    @Test(
        "when file descriptors run out, datagrams to a peer are sent from the listening socket instead"
    )
    func noDescriptor() async {
        await #expect(processExitsWith: .success) {
            let test = try PeerSocketsTests()
            var sockets = PeerSockets(try UDPSocket(boundTo: .loopback(.ipv4, port: 0)))
            let datagram = test.datagram(to: test.other.localAddress)
            let before = Instant.now
            let outcomes = [withoutDescriptors { sockets.send(datagram) }, sockets.send(datagram)]
            let count = sockets.descriptors.count
            #expect(outcomes == [.sent, .sent])
            #expect((count == 1 || .now >= before + .seconds(1)))
        }
    }

    @Test("sending a datagram that is too long fails, and leaves the per-peer socket open")
    func tooLong() throws {
        var sockets = PeerSockets(try UDPSocket(boundTo: .wildcard(.ipv4, port: 0)))
        _ = sockets.send(datagram(to: other.localAddress))
        let bytes = [UInt8](repeating: 0, count: 70_000)
        let outcome = sockets.send(
            OutgoingDatagram(bytes: bytes, destination: other.localAddress, envelope: nil))
        let count = sockets.descriptors.count
        #expect(outcome == .tooLong)
        #expect(count == 2)
    }

    @Test(
        "only a datagram from another peer, and not one from a client, updates the time of last contact"
    )
    func lastHeard() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        let second = try #require(SocketAddress(host: "127.0.0.2", port: address.port))
        var sockets = PeerSockets(common, and: [second])
        var last = sockets.lastHeard
        // The peer's first datagram arrives at a listening socket, and its second at the per-peer
        // socket that is then opened.
        for isPeer in [false, true, true] {
            _ = sockets.send(datagram(to: other.localAddress))
            let outcome =
                isPeer ? other.send([3], to: second) : outsider.send([3], to: address)
            #expect(outcome == .sent)
            let ports = try sources(&sockets, atMost: 1)
            #expect(ports.count == 1)
            let heard = sockets.lastHeard
            #expect((heard > last) == isPeer)
            last = heard
        }
    }
}

extension PeerSockets {
    func wait() throws -> PollList {
        var list = PollList()
        add(to: &list)
        try list.wait(until: .now + .seconds(5))
        return list
    }
}

import RaftPOSIX
import Raft
import Testing

@testable import RaftDaemon
@testable import RaftHost
@testable import RaftService
@testable import RaftServer

// Tests of the addresses on which a peer listens, and from which it sends.
extension PeerSocketsTests {
    @Test(
        "datagrams to another peer have the listen address as their source, whichever socket sends them"
    )
    func source() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let address = common.localAddress
        var sockets = PeerSockets(common)
        for _ in 1...2 { _ = sockets.send(datagram(to: other.localAddress)) }
        for _ in 1...2 {
            _ = try Poll.wait(for: [other.descriptor], until: .now + .seconds(5))
            let received = try other.receive(maximumBytes: 10)
            #expect(received?.source == address)
        }
    }

    @Test(
        "a peer that listens on a wildcard address replies from the address that the client sent to"
    )
    func askedAddress() throws {
        for family in [SocketAddress.Family.ipv4, .ipv6] {
            let common = try UDPSocket(boundTo: .wildcard(family, port: 0))
            let port = common.localAddress.port
            let asked = try #require(SocketAddress(host: "127.0.0.2", port: port))
            var sockets = PeerSockets(common, and: [.loopback(.ipv4, port: 0)])
            for address in [asked, .loopback(.ipv4, port: port)] {
                #expect(outsider.send([1], to: address) == .sent)
                let ports = try sources(&sockets, atMost: 1)
                #expect(ports == [outsider.localAddress.port])
                let reply = OutgoingDatagram(
                    bytes: [2], destination: outsider.localAddress, envelope: nil)
                let outcome = sockets.send(reply)
                #expect(outcome == .sent)
                _ = try Poll.wait(for: [outsider.descriptor], until: .now + .seconds(5))
                #expect(try outsider.receive(maximumBytes: 9)?.source == address)
            }
        }
    }

    @Test(
        "each client gets its reply from the local address that it contacted"
    )
    func twoClients() throws {
        let common = try UDPSocket(boundTo: .wildcard(.ipv4, port: 0))
        let port = common.localAddress.port
        let asked = try #require(SocketAddress(host: "127.0.0.2", port: port))
        var sockets = PeerSockets(common)
        #expect(outsider.send([1], to: asked) == .sent)
        #expect(other.send([1], to: .loopback(.ipv4, port: port)) == .sent)
        let ports = try sources(&sockets, atMost: 2)
        #expect(ports == [outsider.localAddress.port, other.localAddress.port])
        let reply = OutgoingDatagram(bytes: [2], destination: outsider.localAddress, envelope: nil)
        let outcome = sockets.send(reply)
        #expect(outcome == .sent)
        _ = try Poll.wait(for: [outsider.descriptor], until: .now + .seconds(5))
        #expect(try outsider.receive(maximumBytes: 9)?.source == asked)
    }

    @Test(
        "an IPv4 loopback datagram that arrives on an IPv6 wildcard socket is not trusted as local")
    func mappedLoopback() throws {
        let everywhere = try UDPSocket(boundTo: .wildcard(.ipv6, port: 0))
        let port = everywhere.localAddress.port
        var sockets = PeerSockets(everywhere)
        #expect(outsider.send([1], to: .loopback(.ipv4, port: port)) == .sent)
        var ready = try sockets.wait()
        let input = try sockets.nextInput(&ready)
        guard case .datagram(let datagram)? = input else {
            Issue.record("nothing came in")
            return
        }
        #expect(datagram.source == outsider.localAddress)
        #expect(!datagram.isLocal)
    }

    @Test(
        "datagrams to a peer are sent from the local address that the peer has contacted"
    )
    func knownByAnother() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let second = try #require(
            SocketAddress(host: "127.0.0.2", port: common.localAddress.port))
        let first = common.localAddress
        var sockets = PeerSockets(common, and: [second])
        #expect(try origin(of: &sockets) == first)
        #expect(other.send([3], to: second) == .sent)
        _ = try sources(&sockets, atMost: 1)
        #expect(try origin(of: &sockets) == second)
    }

    @Test(
        "datagrams to a silent peer come from each local address in turn, until the peer responds to one"
    )
    func originsInTurn() async {
        // Use a separate process, because a child that another test is starting would keep the
        // address of a closed socket in use.
        await #expect(processExitsWith: .success) { try await PeerSocketsTests().tryOrigins() }
    }

    private func tryOrigins() async throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let first = common.localAddress
        let second = try #require(SocketAddress(host: "127.0.0.2", port: first.port))
        var sockets = PeerSockets(common, and: [second])
        var origins = [try origin(of: &sockets)]
        try await Task.sleep(for: .milliseconds(1_050))
        origins.append(try origin(of: &sockets))
        #expect(other.send([3], to: second) == .sent)
        _ = try sources(&sockets, atMost: 1)
        // The peer moves away and back, so that it gets a new socket.
        _ = sockets.send(datagram(to: outsider.localAddress))
        origins.append(try origin(of: &sockets))
        try await Task.sleep(for: .milliseconds(1_050))
        origins.append(try origin(of: &sockets))
        #expect(origins == [first, second, second, second])
    }

    @Test(
        "a source address that a peer has responded to stays in use after the listen addresses change",
        arguments: [(true, true), (true, false), (false, true)])
    func changedAddresses(hasAnswered: Bool, keepingOrigins: Bool) throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let first = common.localAddress
        let second = try #require(SocketAddress(host: "127.0.0.2", port: first.port))
        var sockets = PeerSockets(common)
        #expect(try origin(of: &sockets) == first)
        if hasAnswered {
            #expect(other.send([3], to: first) == .sent)
            _ = try sources(&sockets, atMost: 1)
        }
        try sockets.listen(at: [second], among: [], keepingSourceAddresses: keepingOrigins)
        #expect(sockets.addresses == [second, first])
        #expect(try origin(of: &sockets) == (hasAnswered && keepingOrigins ? first : second))
    }

    @Test("if the new listen address is already in use, the peer keeps its old address")
    func addressInUse() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let first = common.localAddress
        let taken = try UDPSocket(
            boundTo: try #require(SocketAddress(host: "127.0.0.2", port: first.port)))
        var sockets = PeerSockets(common)
        #expect(throws: SystemError.self) {
            try sockets.listen(at: [taken.localAddress], among: [], keepingSourceAddresses: true)
        }
        #expect(sockets.addresses == [first])
        #expect(taken.localAddress.port == first.port)
    }

    @Test("a datagram to an unknown client is sent from the first listen address")
    func firstListener() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let first = common.localAddress
        let second = try #require(SocketAddress(host: "127.0.0.2", port: first.port))
        var sockets = PeerSockets(common, and: [second])
        let address = outsider.localAddress
        _ = sockets.send(OutgoingDatagram(bytes: [1], destination: address, envelope: nil))
        _ = try Poll.wait(for: [outsider.descriptor], until: .now + .seconds(5))
        #expect(try outsider.receive(maximumBytes: 9)?.source == first)
    }

    @Test(
        "an additional listen address is skipped if it is already in use"
    )
    func addresses() throws {
        let common = try UDPSocket(boundTo: .loopback(.ipv4, port: 0))
        let first = common.localAddress
        let taken = try #require(SocketAddress(host: "127.0.0.2", port: first.port))
        let free = try #require(SocketAddress(host: "127.0.0.3", port: first.port))
        let holder = try UDPSocket(boundTo: taken)
        let addresses = PeerSockets(common, and: [holder.localAddress, free]).addresses
        #expect(addresses == [first, free])
        let widest = try UDPSocket(boundTo: .wildcard(.ipv4, port: 0))
        let last = widest.localAddress
        let both = PeerSockets(widest, and: [free]).addresses
        #expect(both == [free.withPort(last.port), last])
    }
}

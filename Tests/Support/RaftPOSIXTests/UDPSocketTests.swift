import Glibc
import Raft
import Testing

@testable import RaftPOSIX

@Suite("Datagrams")
struct UDPSocketTests {
    @Test(
        "a received datagram carries the address of its sender",
        arguments: [SocketAddress.Family.ipv4, .ipv6])
    func arrives(family: SocketAddress.Family) throws {
        let one = try UDPSocket.local(family)
        let other = try UDPSocket.local(family)
        #expect(one.send([1, 2, 3], to: other.localAddress) == .sent)
        let expected = Datagram(bytes: [1, 2, 3], source: one.localAddress)
        #expect(try other.receive(maximumBytes: 100) == expected)
    }

    @Test(
        "a batch of datagrams arrives complete and in order, with or without UDP segmentation offload",
        arguments: [false, true])
    func batch(usesSegments: Bool) throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        let hasSegments = one.prepareForBatches() && usesSegments
        _ = other.prepareForBatches()
        let lengths = Array(repeating: 90, count: 70) + [40, 90, 0, 100, 101, 101, 1]
        let sent = lengths.enumerated().map { [UInt8](repeating: UInt8($0), count: $1) }
        #expect(
            one.sendBatch(sent, to: other.localAddress, usesSegmentation: hasSegments) == sent.count
        )
        let buffer = ReceiveBuffer()
        var received: [Datagram] = []
        while received.count < sent.count {
            let states = try Poll.wait(for: [other.descriptor], until: .now + .seconds(20))
            try #require(!states[0].isEmpty)
            received += try other.receiveBatch(through: buffer, maximumBytes: 100).datagrams
        }
        #expect(received.map(\.bytes) == sent.map { Array($0.prefix(100)) })
        #expect(received.map(\.isTruncated) == lengths.map { $0 > 100 })
        let source = one.localAddress
        #expect(received.allSatisfy { $0.source == source })
    }

    @Test("a socket at the IPv6 wildcard exchanges datagrams with plain IPv4 addresses")
    func dualStack() throws {
        let both = try UDPSocket(boundTo: .wildcard(.ipv6, port: 0))
        let old = try UDPSocket.local(.ipv4)
        let port = both.localAddress.port
        #expect(old.send([7], to: .loopback(.ipv4, port: port)) == .sent)
        #expect(try both.receive(maximumBytes: 9)?.source == old.localAddress)
        #expect(both.send([8], to: old.localAddress) == .sent)
        let answer = Datagram(bytes: [8], source: .loopback(.ipv4, port: port))
        #expect(try old.receive(maximumBytes: 9) == answer)
    }

    @Test(
        "a socket bound to a wildcard address can reply from the address that the request was sent to",
        arguments: [SocketAddress.Family.ipv4, .ipv6])
    func replySourceAddress(family: SocketAddress.Family) throws {
        let everywhere = try UDPSocket(boundTo: .wildcard(family, port: 0))
        let client = try UDPSocket.local(.ipv4)
        let second = try #require(
            SocketAddress(host: "127.0.0.2", port: everywhere.localAddress.port))
        #expect(client.send([1], to: second) == .sent)
        let request = try #require(try everywhere.receive(maximumBytes: 9))
        #expect(request.source == client.localAddress)
        #expect(request.destination == second.host)
        // By default, the system chooses a different source address.
        #expect(everywhere.send([2], to: request.source) == .sent)
        #expect(try client.receive(maximumBytes: 9)?.source != second)
        #expect(everywhere.send([3], to: request.source, from: request.destination) == .sent)
        #expect(try client.receive(maximumBytes: 9) == Datagram(bytes: [3], source: second))
    }

    @Test(
        "a socket bound to a specific address takes precedence over a wildcard socket on the same port"
    )
    func sharingPortWithWildcard() throws {
        for family in [SocketAddress.Family.ipv4, .ipv6] {
            let everywhere = try UDPSocket(boundTo: .wildcard(family, port: 0))
            let own = SocketAddress.loopback(.ipv4, port: everywhere.localAddress.port)
            let special = try UDPSocket(sharingPortWith: everywhere, [], at: own, connectedTo: nil)
            let client = try UDPSocket.local(.ipv4)
            let other = try #require(SocketAddress(host: "127.0.0.2", port: own.port))
            #expect(client.send([1], to: own) == .sent)
            #expect(client.send([2], to: other) == .sent)
            #expect(try special.receive(maximumBytes: 9)?.bytes == [1])
            #expect(try everywhere.receive(maximumBytes: 9)?.bytes == [2])
        }
    }

    @Test("the local source address for reaching a peer is determined without sending anything")
    func origin() throws {
        let peer = try UDPSocket.local()
        #expect(peer.localAddress.localSourceAddress == .loopback(.ipv4, port: 0))
        #expect(try peer.receive(maximumBytes: 9) == nil)
    }

    @Test("receive returns nil if nothing was sent")
    func nothing() throws {
        #expect(try UDPSocket.local().receive(maximumBytes: 100) == nil)
    }

    @Test("an empty datagram is delivered, and is not mistaken for EOF")
    func empty() throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        #expect(one.send([], to: other.localAddress) == .sent)
        #expect(one.send([5], to: other.localAddress) == .sent)
        let empty = Datagram(bytes: [], source: one.localAddress)
        #expect(try other.receive(maximumBytes: 100) == empty)
        #expect(try other.receive(maximumBytes: 100)?.bytes == [5])
        #expect(try other.receive(maximumBytes: 100) == nil)
    }

    @Test(
        "a datagram longer than the buffer is truncated, and marked as such",
        arguments: [(65_507, true), (1_201, true), (1_200, false)])
    func truncated(bytes: Int, isTruncated: Bool) throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        #expect(one.send(Array(repeating: 9, count: bytes), to: other.localAddress) == .sent)
        let datagram = try other.receive(maximumBytes: 1_200)
        #expect(datagram?.isTruncated == isTruncated)
        #expect(datagram?.bytes == Array(repeating: 9, count: 1_200))
        #expect(try other.receive(maximumBytes: 1_200) == nil)
    }

    @Test("binding to an address in use fails with an error that names it")
    func taken() throws {
        let first = try UDPSocket.local()
        let address = first.localAddress
        let error = #expect(throws: SystemError.self) { _ = try UDPSocket(boundTo: address) }
        #expect(error?.number == .addressInUse)
        #expect(error?.description == "bind \(address): Address already in use")
    }

    @Test("binding to an address of another host fails")
    func notOurs() throws {
        let address = try #require(SocketAddress(host: "198.51.100.1", port: 0))
        let error = #expect(throws: SystemError.self) { _ = try UDPSocket(boundTo: address) }
        #expect(error?.number == .addressNotAvailable)
    }

    @Test("a failed send is reported in the return value, and the socket stays usable")
    func outcomes() throws {
        let socket = try UDPSocket.local()
        let there = socket.localAddress
        #expect(socket.send(Array(repeating: 0, count: 65_508), to: there) == .tooLong)
        #expect(socket.send([0], to: .loopback(.ipv6, port: 9)) != .sent)
        #expect(socket.send([0], to: there) == .sent)
        #expect(try socket.receive(maximumBytes: 9)?.bytes == [0])
    }

    @Test(
        "sending to a socket that is not being read drops datagrams instead of blocking the sender")
    func fullBuffer() throws {
        let one = try UDPSocket.local()
        let other = try UDPSocket.local()
        let datagram = [UInt8](repeating: 0, count: 60_000)
        for _ in 0..<100 {
            let outcome = one.send(datagram, to: other.localAddress)
            #expect(outcome == .sent || outcome == .wouldBlock)
        }
        var received = 0
        while try other.receive(maximumBytes: 1) != nil { received += 1 }
        #expect((1..<100).contains(received))
    }

    @Test("a socket is close-on-exec and non-blocking")
    func flags() throws {
        let socket = try UDPSocket.local()
        #expect(fcntl(socket.descriptor, F_GETFD) & FD_CLOEXEC != 0)
        #expect(fcntl(socket.descriptor, F_GETFL) & O_NONBLOCK != 0)
    }

    @Test(
        "when sockets share an address, each connected socket receives only the datagrams of its own peer",
        arguments: [SocketAddress.Family.ipv4, .ipv6])
    func sharedAddress(family: SocketAddress.Family) throws {
        let first = try UDPSocket.local(family)
        let address = first.localAddress
        let one = try UDPSocket.local(family)
        let other = try UDPSocket.local(family)
        let unknownSender = try UDPSocket.local(family)
        let ofOne = try UDPSocket(sharingPortWith: first, [], connectedTo: one.localAddress)
        let ofOther = try UDPSocket(
            sharingPortWith: first, [ofOne.descriptor], connectedTo: other.localAddress)
        #expect(ofOne.localAddress == address)
        #expect(ofOther.localAddress == address)
        #expect(one.send([1], to: address) == .sent)
        #expect(other.send([2], to: address) == .sent)
        #expect(unknownSender.send([3], to: address) == .sent)
        #expect(try ofOne.receive(maximumBytes: 9)?.bytes == [1])
        #expect(try ofOther.receive(maximumBytes: 9)?.bytes == [2])
        #expect(try first.receive(maximumBytes: 9)?.bytes == [3])
        for socket in [ofOne.descriptor, ofOther.descriptor, first.descriptor] {
            #expect(try Poll.wait(for: [socket], until: .now) == [[]])
        }
        // Outgoing datagrams have the shared address as their source.
        #expect(ofOne.send([4], to: one.localAddress) == .sent)
        #expect(try one.receive(maximumBytes: 9) == Datagram(bytes: [4], source: address))
    }

    @Test(
        "sharing an address between two sockets does not let an unrelated socket bind to it"
    )
    func sharedAddressStaysExclusive() throws {
        let first = try UDPSocket.local()
        let address = first.localAddress
        let one = try UDPSocket.local()
        do {
            let ofOne = try UDPSocket(sharingPortWith: first, [], connectedTo: one.localAddress)
            let error = #expect(throws: SystemError.self) { _ = try UDPSocket(boundTo: address) }
            #expect(error?.number == .addressInUse)
            #expect(ofOne.localAddress == address)
        }
        let isHeard = try eventuallySucceeds {
            _ = one.send([5], to: address)
            return try first.receive(maximumBytes: 9)?.bytes == [5]
        }
        #expect(isHeard)
        let error = #expect(throws: SystemError.self) { _ = try UDPSocket(boundTo: address) }
        #expect(error?.number == .addressInUse)
    }

    @Test(
        "a flood from an unknown sender does not make a connected socket lose its peer's datagram")
    func ownBuffer() throws {
        let first = try UDPSocket.local()
        let one = try UDPSocket.local()
        let unknownSender = try UDPSocket.local()
        let ofOne = try UDPSocket(sharingPortWith: first, [], connectedTo: one.localAddress)
        let datagram = [UInt8](repeating: 0, count: 60_000)
        for _ in 0..<100 { _ = unknownSender.send(datagram, to: first.localAddress) }
        #expect(one.send([6], to: first.localAddress) == .sent)
        #expect(try ofOne.receive(maximumBytes: 9)?.bytes == [6])
    }

    @Test(
        "a port-unreachable error is reported only by the socket that is connected to the dead peer"
    )
    func attributedRefusal() throws {
        let first = try UDPSocket.local()
        let one = try UDPSocket.local()
        let gone = UDPSocket.deadAddress()
        let ofOne = try UDPSocket(sharingPortWith: first, [], connectedTo: one.localAddress)
        let ofGone = try UDPSocket(sharingPortWith: first, [ofOne.descriptor], connectedTo: gone)
        #expect(ofGone.send([7], to: gone) == .sent)
        _ = try Poll.wait(for: [ofGone.descriptor], until: generousDeadline())
        #expect(ofGone.nextDeliveryFailure() == .refused(gone))
        #expect(ofOne.nextDeliveryFailure() == nil)
        #expect(first.nextDeliveryFailure() == nil)
    }
}

import Raft
import Testing

@testable import RaftPOSIX

@Suite("Datagrams that a closed port refuses")
struct RefusalTests {
    /// The address families of the sending socket and of its peers.
    enum Path: CaseIterable {
        case ipv4, ipv6, ipv4ThroughIPv6

        var peers: SocketAddress.Family {
            switch self {
            case .ipv4, .ipv4ThroughIPv6: .ipv4
            case .ipv6: .ipv6
            }
        }

        func open() throws -> UDPSocket {
            switch self {
            case .ipv4: try .local(.ipv4)
            case .ipv6: try .local(.ipv6)
            case .ipv4ThroughIPv6: try UDPSocket(boundTo: .wildcard(.ipv6, port: 0))
            }
        }
    }

    @Test(
        "port-unreachable errors name only the dead peer, and the live peers receive every datagram",
        arguments: Path.allCases)
    func attributed(path: Path) throws {
        let sender = try path.open()
        let first = try UDPSocket.local(path.peers)
        let dead = UDPSocket.deadAddress(path.peers)
        let last = try UDPSocket.local(path.peers)
        for round in UInt8(0)..<20 {
            for peer in [first.localAddress, dead, dead, last.localAddress] {
                #expect(sender.send([round], to: peer) == .sent)
            }
        }
        for round in UInt8(0)..<20 {
            #expect(try first.receive(maximumBytes: 9)?.bytes == [round])
            #expect(try last.receive(maximumBytes: 9)?.bytes == [round])
        }
        let failures = sender.deliveryFailures()
        #expect(!failures.isEmpty)
        #expect(failures.allSatisfy { $0 == .refused(dead) })
    }

    @Test("each datagram sent to a closed port is reported as refused exactly once")
    func counted() throws {
        let sender = try UDPSocket.local()
        let dead = [UDPSocket.deadAddress(port: 1), UDPSocket.deadAddress(port: 2)]
        for peer in dead { #expect(sender.send([1], to: peer) == .sent) }
        #expect(sender.deliveryFailures() == dead.map { .refused($0) })
        #expect(sender.deliveryFailures() == [])
    }

    @Test(
        "a pending port-unreachable error does not make receive fail or return a datagram",
        arguments: Path.allCases)
    func receiveGoesOn(path: Path) throws {
        let sender = try path.open()
        let peer = try UDPSocket.local(path.peers)
        let dead = UDPSocket.deadAddress(path.peers)
        #expect(sender.send([1], to: dead) == .sent)
        #expect(try sender.receive(maximumBytes: 9) == nil)
        #expect(sender.send([1], to: dead) == .sent)
        let back = SocketAddress.loopback(path.peers, port: sender.localAddress.port)
        #expect(peer.send([2], to: back) == .sent)
        let answer = try sender.receive(maximumBytes: 9)
        #expect(answer?.bytes == [2])
        #expect(answer?.source == peer.localAddress)
        #expect(sender.deliveryFailures() == [.refused(dead), .refused(dead)])
    }

    @Test("poll reports an error on a socket until the port-unreachable error has been read")
    func poll() throws {
        let sender = try UDPSocket.local()
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero) == [[]])
        #expect(sender.send([1], to: UDPSocket.deadAddress()) == .sent)
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero)[0].contains(.failed))
        _ = try sender.receive(maximumBytes: 9)
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero)[0].contains(.failed))
        #expect(sender.deliveryFailures().count == 1)
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero) == [[]])
    }

    @Test(
        "poll stops reporting a socket error even if a full receive buffer dropped the port-unreachable message"
    )
    func overflow() throws {
        let sender = try UDPSocket.local()
        let flooding = try UDPSocket.local()
        // Small datagrams fill the space that the large ones leave.
        for bytes in [1_000, 0] {
            let datagram = [UInt8](repeating: 0, count: bytes)
            for _ in 0..<500 { _ = flooding.send(datagram, to: sender.localAddress) }
        }
        #expect(sender.send([1], to: UDPSocket.deadAddress()) == .sent)
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero) == [[.readable, .failed]])
        #expect(sender.deliveryFailures() == [])
        #expect(try Poll.wait(for: [sender.descriptor], until: .zero) == [.readable])
    }

    @Test("a local send error is not reported as a refusal by the peer")
    func localError() throws {
        let sender = try UDPSocket.local()
        let peer = try UDPSocket.local()
        let long = [UInt8](repeating: 0, count: 65_508)
        #expect(sender.send(long, to: peer.localAddress) == .tooLong)
        #expect(sender.send([1], to: peer.localAddress) == .sent)
        #expect(!sender.deliveryFailures().contains(.refused(peer.localAddress)))
    }
}

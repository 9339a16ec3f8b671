import Raft
import Testing

@testable import RaftPOSIX

@Suite("Refused datagrams")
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
        "refusals name only the dead peer, and the live peers receive everything",
        arguments: Path.allCases)
    func attributed(path: Path) throws {
        let asking = try path.open()
        let first = try UDPSocket.local(path.peers)
        let dead = UDPSocket.deadAddress(path.peers)
        let last = try UDPSocket.local(path.peers)
        for round in UInt8(0)..<20 {
            for peer in [first.localAddress, dead, dead, last.localAddress] {
                #expect(asking.send([round], to: peer) == .sent)
            }
        }
        for round in UInt8(0)..<20 {
            #expect(try first.receive(maximumBytes: 9)?.bytes == [round])
            #expect(try last.receive(maximumBytes: 9)?.bytes == [round])
        }
        let failures = asking.deliveryFailures()
        #expect(!failures.isEmpty)
        #expect(failures.allSatisfy { $0 == .refused(dead) })
    }

    @Test("each refusal is reported exactly once")
    func counted() throws {
        let asking = try UDPSocket.local()
        let dead = [UDPSocket.deadAddress(port: 1), UDPSocket.deadAddress(port: 2)]
        for peer in dead { #expect(asking.send([1], to: peer) == .sent) }
        #expect(asking.deliveryFailures() == dead.map { .refused($0) })
        #expect(asking.deliveryFailures() == [])
    }

    @Test(
        "a refusal is not mistaken for a closed socket or for an answer",
        arguments: Path.allCases)
    func receiveGoesOn(path: Path) throws {
        let asking = try path.open()
        let peer = try UDPSocket.local(path.peers)
        let dead = UDPSocket.deadAddress(path.peers)
        #expect(asking.send([1], to: dead) == .sent)
        #expect(try asking.receive(maximumBytes: 9) == nil)
        #expect(asking.send([1], to: dead) == .sent)
        let back = SocketAddress.loopback(path.peers, port: asking.localAddress.port)
        #expect(peer.send([2], to: back) == .sent)
        let answer = try asking.receive(maximumBytes: 9)
        #expect(answer?.bytes == [2])
        #expect(answer?.source == peer.localAddress)
        #expect(asking.deliveryFailures() == [.refused(dead), .refused(dead)])
    }

    @Test("poll reports a refusal only until it is read")
    func poll() throws {
        let asking = try UDPSocket.local()
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero) == [[]])
        #expect(asking.send([1], to: UDPSocket.deadAddress()) == .sent)
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero)[0].contains(.failed))
        _ = try asking.receive(maximumBytes: 9)
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero)[0].contains(.failed))
        #expect(asking.deliveryFailures().count == 1)
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero) == [[]])
    }

    @Test("a refusal that finds no room in the queue does not keep poll awake")
    func overflow() throws {
        let asking = try UDPSocket.local()
        let flooding = try UDPSocket.local()
        // Small datagrams fill the space that the large ones leave.
        for bytes in [1_000, 0] {
            let datagram = [UInt8](repeating: 0, count: bytes)
            for _ in 0..<500 { _ = flooding.send(datagram, to: asking.localAddress) }
        }
        #expect(asking.send([1], to: UDPSocket.deadAddress()) == .sent)
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero) == [[.readable, .failed]])
        #expect(asking.deliveryFailures() == [])
        #expect(try Poll.wait(for: [asking.descriptor], until: .zero) == [.readable])
    }

    @Test("a local send error does not count as a refusal")
    func localError() throws {
        let asking = try UDPSocket.local()
        let peer = try UDPSocket.local()
        let long = [UInt8](repeating: 0, count: 65_508)
        #expect(asking.send(long, to: peer.localAddress) == .tooLong)
        #expect(asking.send([1], to: peer.localAddress) == .sent)
        #expect(!asking.deliveryFailures().contains(.refused(peer.localAddress)))
    }
}

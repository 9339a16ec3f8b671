import Glibc
import Testing

@testable import RaftPOSIX

/// Connects to a listener, and returns the client's end.
private func connect(to address: SocketAddress) throws -> FileDescriptor {
    let kind = CInt(bitPattern: SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    let owner = FileDescriptor(owning: socket(address.family.number, kind, 0))
    try systemCall("connect") {
        unsafe address.withSystemAddress(for: address.family) { pointer, length in
            unsafe connect(owner.rawValue, pointer, length)
        }
    }
    _ = fcntl(owner.rawValue, F_SETFL, O_NONBLOCK)
    return owner
}

private func accept(from listener: borrowing TCPListener) throws -> FileDescriptor {
    while true {
        if let stream = try listener.accept() { return stream }
        _ = try Poll.wait(for: [listener.descriptor], until: generousDeadline())
    }
}

@Suite("Connections")
struct TCPTests {
    @Test("a socket from the service manager is adopted only if it is a TCP listener")
    func adopting() throws {
        func adopt(_ kind: __socket_type, _ family: CInt, listens: Bool = true) throws {
            let owner = FileDescriptor(owning: socket(family, CInt(bitPattern: kind.rawValue), 0))
            if listens { listen(owner.rawValue, 1) }
            _ = try TCPListener(adopting: owner)
        }
        try adopt(SOCK_STREAM, AF_INET)
        try adopt(SOCK_STREAM, AF_INET6)
        for (kind, family, listens) in [
            (SOCK_STREAM, AF_INET, false), (SOCK_DGRAM, AF_INET, true),
            (SOCK_STREAM, AF_UNIX, true),
        ] {
            let error = #expect(throws: SystemError.self) {
                try adopt(kind, family, listens: listens)
            }
            #expect(error?.description.contains("ListenStream=HOST:PORT and Accept=no") == true)
        }
    }

    @Test(
        "a TCP connection carries bytes in both directions and reports when the other end closes",
        arguments: [SocketAddress.Family.ipv4, .ipv6])
    func bothWays(family: SocketAddress.Family) throws {
        let listener = try TCPListener(boundTo: .loopback(family, port: 0))
        #expect(listener.localAddress.port != 0)
        var client: FileDescriptor? = try connect(to: listener.localAddress)
        let server = try accept(from: listener)
        #expect(try server.read(maximumBytes: 10) == .wouldBlock)
        let taken = try client?.write([1, 2, 3])
        #expect(taken == .written(3))
        #expect(try waitUntilReadable(server.rawValue))
        #expect(try server.read(maximumBytes: 10) == .bytes([1, 2, 3]))
        #expect(try server.write([4]) == .written(1))
        client = nil
        #expect(try waitUntilReadable(server.rawValue))
        #expect(try server.read(maximumBytes: 10) == .ended, "also if what was sent was not read")
    }

    @Test("accept returns nil if no client has connected")
    func nobody() throws {
        let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
        let hasConnected = try listener.accept() != nil
        #expect(!hasConnected)
    }

    @Test("binding to the address of another listener fails")
    func inUse() throws {
        let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
        #expect {
            _ = try TCPListener(boundTo: listener.localAddress)
        } throws: { ($0 as? SystemError)?.number == .addressInUse }
    }

    @Test("an address can be bound again right after a connection to it was closed")
    func restarted() throws {
        func closeConnection() throws -> SocketAddress {
            let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
            let client = try connect(to: listener.localAddress)
            do { _ = try accept(from: listener) }
            #expect(try waitUntilReadable(client.rawValue))
            #expect(try client.read(maximumBytes: 1) == .ended)
            return listener.localAddress
        }
        let address = try closeConnection()
        #expect(eventuallySucceeds { (try? TCPListener(boundTo: address).localAddress) == address })
    }

    @Test("writing stalls while the other end does not read, and resumes when it does")
    func backpressure() throws {
        let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
        let client = try connect(to: listener.localAddress)
        let server = try accept(from: listener)
        let set = try EpollSet()
        try set.addDescriptor(server.rawValue, as: 7, for: .writing)
        let block = ArraySlice(repeating: UInt8(1), count: 1 << 16)
        while case .written = try server.write(block) {}
        #expect(try set.readyEvents() == [])
        while case .bytes = try client.read(maximumBytes: 1 << 20) {}
        while try !waitUntilReadable(set.descriptor) {}
        #expect(try set.readyEvents() == [EpollSet.Event(number: 7, canRead: false)])
    }

    @Test("an epoll set reports each ready descriptor by the number that it was registered with")
    func epollSet() throws {
        let listener = try TCPListener(boundTo: .loopback(.ipv4, port: 0))
        let set = try EpollSet()
        try set.addDescriptor(listener.descriptor, as: 0)
        let one = try connect(to: listener.localAddress)
        #expect(try waitUntilReadable(set.descriptor))
        #expect(try set.readyEvents() == [EpollSet.Event(number: 0, canRead: true)])
        let server = try accept(from: listener)
        try set.addDescriptor(server.rawValue, as: 5)
        #expect(try set.readyEvents() == [])
        #expect(try one.write([9]) == .written(1))
        #expect(try waitUntilReadable(set.descriptor))
        #expect(try set.readyEvents().map(\.number) == [5])
        try set.changeInterest(server.rawValue, as: 5, to: [])
        #expect(try set.readyEvents() == [])
    }
}

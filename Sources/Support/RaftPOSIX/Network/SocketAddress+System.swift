import Glibc

extension SocketAddress {
    /// Converts an address that a system call has filled in, and fails if it is neither IPv4 nor
    /// IPv6.
    init?(_ storage: sockaddr_storage) {
        let address = unsafe withUnsafeBytes(of: storage) { bytes in
            unsafe SocketAddress(at: bytes.baseAddress)
        }
        guard let address else { return nil }
        self = address
    }

    /// Converts the `sockaddr` at a pointer, and fails if the pointer is `nil` or the address is
    /// neither IPv4 nor IPv6.
    init?(at pointer: UnsafeRawPointer?) {
        guard let pointer = unsafe pointer else { return nil }
        switch unsafe CInt(pointer.loadUnaligned(as: sockaddr.self).sa_family) {
        case AF_INET:
            let address = unsafe pointer.loadUnaligned(as: sockaddr_in.self)
            let bits = UInt32(bigEndian: address.sin_addr.s_addr)
            self.init(.ipv4(bits), port: UInt16(bigEndian: address.sin_port))
        case AF_INET6:
            let address = unsafe pointer.loadUnaligned(as: sockaddr_in6.self)
            let host = Host(address.sin6_addr, scope: address.sin6_scope_id)
            self.init(host, port: UInt16(bigEndian: address.sin6_port))
        default:
            return nil
        }
    }

    /// Calls `body` with this address as a `sockaddr` for a socket of the given family.
    ///
    /// For an IPv6 socket, an IPv4 address is mapped to `::ffff:a.b.c.d`.
    func withSystemAddress<Result>(
        for family: Family, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
    ) -> Result {
        switch (family, host) {
        case (.ipv4, .ipv4(let bits)):
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = port.bigEndian
            address.sin_addr.s_addr = bits.bigEndian
            return unsafe withSockaddrPointer(address, body)
        case (.ipv6, _), (.ipv4, .ipv6):
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = port.bigEndian
            (address.sin6_addr, address.sin6_scope_id) = host.asIPv6
            return unsafe withSockaddrPointer(address, body)
        }
    }
}

/// Calls `body` with a `sockaddr` pointer to a C address structure of any family, and with the size
/// of the structure.
func withSockaddrPointer<Address, Result>(
    _ address: Address, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
) -> Result {
    unsafe withUnsafePointer(to: address) { pointer in
        unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
            unsafe body(pointer, socklen_t(MemoryLayout<Address>.size))
        }
    }
}

extension SocketAddress.Family {
    /// The system's constant for this address family, such as `AF_INET`.
    var number: CInt {
        switch self {
        case .ipv4: AF_INET
        case .ipv6: AF_INET6
        }
    }
}

/// Makes a system call that fills in a `sockaddr`, and returns the result of the call together with
/// the address.
///
/// The address is `nil` if the call did not write an IPv4 or IPv6 address.
func withSockaddrBuffer<Result>(
    _ body: (UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Result
) -> (Result, SocketAddress?) {
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    let result = unsafe withUnsafeMutablePointer(to: &storage) { pointer in
        unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
            unsafe body(pointer, &length)
        }
    }
    return (result, SocketAddress(storage))
}

extension SocketAddress {
    /// Returns the addresses of all interfaces of this machine, including loopback, each with port
    /// 0.
    ///
    /// This can block for seconds, like a request of a ``RoutingSocket``.
    ///
    /// - Throws: ``SystemError``, if the system cannot list them.
    package static func ownAddresses() throws(SystemError) -> [SocketAddress] {
        var first: UnsafeMutablePointer<ifaddrs>?
        try systemCall("getifaddrs") { unsafe getifaddrs(&first) }
        defer { unsafe freeifaddrs(first) }
        var addresses: [SocketAddress] = []
        var next = unsafe first
        while let interface = unsafe next?.pointee {
            if let address = unsafe SocketAddress(at: interface.ifa_addr) {
                addresses.append(address.withPort(0))
            }
            unsafe next = interface.ifa_next
        }
        return addresses
    }

    /// The source address that this machine would use for datagrams to this address, with port 0.
    ///
    /// The value is `nil` if there is no route. Only the routing table is consulted, and nothing is
    /// sent.
    package var localSourceAddress: SocketAddress? {
        guard let socket = try? openSocket(family, SOCK_DGRAM),
            (try? connectSocket(socket.rawValue, to: withPort(max(port, 1)), family)) != nil
        else { return nil }
        return try? localAddress(of: socket.rawValue).withPort(0)
    }

    /// Returns whether this address belongs to this machine, ignoring the port.
    ///
    /// That is true of a loopback address, and of any address in `own`, which should be the result
    /// of `ownAddresses()`.
    package func isLocal(among own: [SocketAddress]) -> Bool {
        isLoopback || own.contains(withPort(0))
    }
}

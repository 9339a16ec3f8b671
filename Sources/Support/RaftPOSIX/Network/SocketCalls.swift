import Glibc

/// Opens a nonblocking socket, which programs do not inherit.
func openSocket(
    _ family: SocketAddress.Family, _ kind: __socket_type
) throws(SystemError) -> FileDescriptor {
    let options = kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
    return try FileDescriptor("socket") { socket(family.number, CInt(bitPattern: options), 0) }
}

/// Sets a socket option whose value is a number.
func setOption(
    _ level: CInt, _ option: CInt, _ name: String, to value: CInt, of descriptor: CInt
) throws(SystemError) {
    var value = value
    try retrying("setsockopt", name) {
        unsafe setsockopt(
            descriptor, level, option, &value, socklen_t(MemoryLayout<CInt>.size))
    }
}

/// Binds a socket; at IPv6's wildcard address it also serves IPv4, whatever the system's default
/// is.
func bindSocket(_ descriptor: CInt, to address: SocketAddress) throws(SystemError) {
    if address.family == .ipv6 {
        try setOption(CInt(IPPROTO_IPV6), IPV6_V6ONLY, "IPV6_V6ONLY", to: 0, of: descriptor)
    }
    try retrying("bind", "\(address)") {
        unsafe address.withSystemAddress(for: address.family) { pointer, length in
            unsafe bind(descriptor, pointer, length)
        }
    }
}

/// Connects a socket of this family; a UDP socket sends nothing for that.
func connectSocket(
    _ descriptor: CInt, to correspondent: SocketAddress, _ family: SocketAddress.Family
) throws(SystemError) {
    try retrying("connect", "\(correspondent)") {
        unsafe correspondent.withSystemAddress(for: family) { pointer, length in
            unsafe connect(descriptor, pointer, length)
        }
    }
}

func localAddress(of descriptor: CInt) throws(SystemError) -> SocketAddress {
    let (result, address) = unsafe readingAddress { pointer, length in
        unsafe getsockname(descriptor, pointer, length)
    }
    guard result == 0 else { throw SystemError(call: "getsockname") }
    guard let address else { throw SystemError(call: "getsockname", number: .invalidArgument) }
    return address
}

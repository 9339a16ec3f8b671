import Glibc

/// Opens a nonblocking socket that child processes do not inherit.
func openSocket(
    _ family: SocketAddress.Family, _ kind: __socket_type
) throws(SystemError) -> FileDescriptor {
    let options = kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
    return try FileDescriptor("socket") { socket(family.number, CInt(bitPattern: options), 0) }
}

/// Sets an integer socket option, and uses `name` to identify the option in an error.
func setOption(
    _ level: CInt, _ option: CInt, _ name: String, to value: CInt, of descriptor: CInt
) throws(SystemError) {
    var value = value
    try systemCall("setsockopt", name) {
        unsafe setsockopt(
            descriptor, level, option, &value, socklen_t(MemoryLayout<CInt>.size))
    }
}

/// Binds a socket to an address.
///
/// A socket that is bound to the IPv6 wildcard address also serves IPv4, regardless of the system's
/// default.
func bindSocket(_ descriptor: CInt, to address: SocketAddress) throws(SystemError) {
    if address.family == .ipv6 {
        try setOption(CInt(IPPROTO_IPV6), IPV6_V6ONLY, "IPV6_V6ONLY", to: 0, of: descriptor)
    }
    try systemCall("bind", "\(address)") {
        unsafe address.withSystemAddress(for: address.family) { pointer, length in
            unsafe bind(descriptor, pointer, length)
        }
    }
}

/// Connects a socket of the given family to a remote address.
///
/// Connecting a UDP socket does not send anything.
func connectSocket(
    _ descriptor: CInt, to remoteAddress: SocketAddress, _ family: SocketAddress.Family
) throws(SystemError) {
    try systemCall("connect", "\(remoteAddress)") {
        unsafe remoteAddress.withSystemAddress(for: family) { pointer, length in
            unsafe connect(descriptor, pointer, length)
        }
    }
}

func localAddress(of descriptor: CInt) throws(SystemError) -> SocketAddress {
    let (result, address) = unsafe withSockaddrBuffer { pointer, length in
        unsafe getsockname(descriptor, pointer, length)
    }
    guard result == 0 else { throw SystemError(call: "getsockname") }
    guard let address else { throw SystemError(call: "getsockname", number: .invalidArgument) }
    return address
}

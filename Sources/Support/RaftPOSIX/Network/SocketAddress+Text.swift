@_exported public import RaftAddress
import Glibc

extension SocketAddress {
    /// Parses an IP address literal without brackets, such as `127.0.0.1`, `::1` or `fe80::1%eth0`.
    ///
    /// The initializer fails for any other text. It never looks up a host name.
    package init?(host: String, port: UInt16) {
        // The system's parser would stop at a null byte, and ignore the rest of the text.
        guard !host.utf8.contains(0), let host = Self.parseIPv4(host) ?? Self.parseIPv6(host) else {
            return nil
        }
        self.init(host, port: port)
    }

    /// Parses an address with a port, such as `127.0.0.1:7001` or `[::1]:7001`, which is the format
    /// of `description`.
    ///
    /// The initializer fails for any other text, including host names.
    package init?(text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let port = UInt16(text[text.index(after: colon)...])
        else { return nil }
        let host = text[..<colon]
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        self.init(host: String(isBracketed ? host.dropFirst().dropLast() : host), port: port)
        guard (family == .ipv6) == isBracketed else { return nil }
    }

    private static func parseIPv4(_ text: String) -> Host? {
        var bits = in_addr()
        guard unsafe inet_pton(AF_INET, text, &bits) == 1 else { return nil }
        return .ipv4(UInt32(bigEndian: bits.s_addr))
    }

    private static func parseIPv6(_ text: String) -> Host? {
        let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        var bits = in6_addr()
        guard let address = parts.first, unsafe inet_pton(AF_INET6, String(address), &bits) == 1,
            let scope = parts.count == 1 ? 0 : interfaceIndex(named: String(parts[1]))
        else { return nil }
        return Host(bits, scope: scope)
    }

    /// Returns the index of an interface that is given by its name or as a number, or `nil` if no
    /// interface has this name.
    private static func interfaceIndex(named name: String) -> UInt32? {
        if let number = UInt32(name), number > 0 { return number }
        let number = unsafe if_nametoindex(name)
        return number == 0 ? nil : number
    }
}

extension SocketAddress.Host {
    init(_ address: in6_addr, scope: UInt32) {
        let (high, low) = unsafe withUnsafeBytes(of: address) { bytes in
            unsafe (
                UInt64(bigEndian: bytes.loadUnaligned(as: UInt64.self)),
                UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
            )
        }
        self = .ipv6(high: high, low: low, scope: scope)
    }

    /// The address and the scope in the form that an IPv6 socket needs.
    ///
    /// An IPv4 address is mapped to `::ffff:a.b.c.d`.
    var asIPv6: (address: in6_addr, scope: UInt32) {
        switch self {
        case .ipv4(let bits): (Self.makeIPv6Address(high: 0, low: 0xFFFF << 32 | UInt64(bits)), 0)
        case .ipv6(let high, let low, let scope):
            (Self.makeIPv6Address(high: high, low: low), scope)
        }
    }

    private static func makeIPv6Address(high: UInt64, low: UInt64) -> in6_addr {
        var address = in6_addr()
        unsafe withUnsafeMutableBytes(of: &address) { bytes in
            unsafe bytes.storeBytes(of: high.bigEndian, as: UInt64.self)
            unsafe bytes.storeBytes(of: low.bigEndian, toByteOffset: 8, as: UInt64.self)
        }
        return address
    }
}

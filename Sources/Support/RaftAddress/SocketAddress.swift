import Glibc

/// An IPv4 or IPv6 address with a port.
///
/// This is a plain value that makes no system calls, so the simulator and other code without I/O
/// can use it too. `RaftPOSIX` adds parsing, and the conversions to and from the C structures of
/// the socket API.
///
/// A dual-stack socket reports the IPv4 address `127.0.0.1` as `::ffff:127.0.0.1`. Such a mapped
/// address is stored as the plain IPv4 address. Two addresses therefore compare as equal no matter
/// which socket reported them.
@usableFromInline
package struct SocketAddress: Hashable, Sendable {
    /// The version of the Internet Protocol to which an address belongs.
    @usableFromInline
    package enum Family: Hashable, Sendable {
        case ipv4

        case ipv6
    }

    /// An IPv4 or IPv6 address without a port.
    package enum Host: Hashable, Sendable {
        /// An IPv4 address, whose first byte is the most significant byte of the number.
        case ipv4(UInt32)

        /// An IPv6 address, whose first byte is the most significant byte of `high`.
        ///
        /// `scope` is the index of the interface to which a link-local address belongs.
        case ipv6(high: UInt64, low: UInt64, scope: UInt32 = 0)

        /// The plain IPv4 address if this is an IPv4-mapped address (`::ffff:a.b.c.d`), and
        /// otherwise this address unchanged.
        var normalised: Host {
            guard case .ipv6(high: 0, let low, _) = self, low >> 32 == 0xFFFF else { return self }
            return .ipv4(UInt32(truncatingIfNeeded: low))
        }
    }

    /// The IP address without the port.
    package let host: Host

    /// The port number.
    ///
    /// Binding a socket to port 0 lets the system choose a free port.
    package let port: UInt16

    package init(_ host: Host, port: UInt16) {
        self.host = host.normalised
        self.port = port
    }

    /// Whether this is an IPv4 or an IPv6 address.
    package var family: Family {
        switch host {
        case .ipv4: .ipv4
        case .ipv6: .ipv6
        }
    }

    /// Whether this is a loopback address (`127.0.0.0/8` or `::1`), which only processes on the
    /// same machine can use.
    package var isLoopback: Bool {
        switch host {
        case .ipv4(let bits): bits >> 24 == 127
        case .ipv6(let high, let low, _): high == 0 && low == 1
        }
    }

    /// Whether this is a wildcard address (`0.0.0.0` or `::`), which stands for all interfaces.
    package var isWildcard: Bool {
        switch host {
        case .ipv4(let bits): bits == 0
        case .ipv6(let high, let low, _): high == 0 && low == 0
        }
    }

    /// Whether this is a multicast address (`224.0.0.0/4` or `ff00::/8`).
    package var isMulticast: Bool {
        switch host {
        case .ipv4(let bits): bits >> 28 == 0b1110
        case .ipv6(let high, _, _): high >> 56 == 0xFF
        }
    }

    /// Whether this is the IPv4 broadcast address `255.255.255.255`.
    package var isBroadcast: Bool { host == .ipv4(.max) }

    /// Whether this is an IPv6 link-local address (`fe80::/10`), which is valid on only one link.
    package var isLinkLocal: Bool {
        guard case .ipv6(let high, _, _) = host else { return false }
        return high >> 54 == 0x3FA
    }

    /// The index of the interface to which a link-local address belongs, or 0 if the address names
    /// no interface.
    package var scope: UInt32 {
        guard case .ipv6(_, _, let scope) = host else { return 0 }
        return scope
    }

    /// Returns the same IP address with a different port.
    package func withPort(_ port: UInt16) -> SocketAddress { SocketAddress(host, port: port) }

    /// Returns the loopback address of a family (`127.0.0.1` or `::1`) with this port.
    package static func loopback(_ family: Family, port: UInt16) -> SocketAddress {
        switch family {
        case .ipv4: SocketAddress(.ipv4(0x7F00_0001), port: port)
        case .ipv6: SocketAddress(.ipv6(high: 0, low: 1, scope: 0), port: port)
        }
    }

    /// Returns the wildcard address (`0.0.0.0` or `::`) with the given port.
    ///
    /// A wildcard address stands for all interfaces. A socket that is bound to the IPv6 wildcard
    /// address also serves IPv4.
    package static func wildcard(_ family: Family, port: UInt16) -> SocketAddress {
        switch family {
        case .ipv4: SocketAddress(.ipv4(0), port: port)
        case .ipv6: SocketAddress(.ipv6(high: 0, low: 0, scope: 0), port: port)
        }
    }
}

extension SocketAddress: CustomStringConvertible {
    /// The address in the form `HOST:PORT`.
    ///
    /// An IPv6 address is enclosed in brackets, and is abbreviated as RFC 5952 requires.
    @usableFromInline package var description: String {
        switch host {
        case .ipv4: "\(hostText):\(port)"
        case .ipv6: "[\(hostText)]:\(port)"
        }
    }

    /// The IP address as text, without brackets or a port.
    package var hostText: String {
        switch host {
        case .ipv4(let bits): Self.text(of: [bits], family: AF_INET)
        case .ipv6(let high, let low, let scope):
            Self.text(of: [high, low], family: AF_INET6) + (scope == 0 ? "" : "%\(scope)")
        }
    }

    private static func text(of words: [some FixedWidthInteger], family: CInt) -> String {
        var text = [UInt8](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        _ = unsafe words.map(\.bigEndian).withUnsafeBytes {
            unsafe inet_ntop(family, $0.baseAddress, &text, socklen_t(INET6_ADDRSTRLEN))
        }
        return String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
    }
}

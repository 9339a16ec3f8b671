/// An address of IPv4 or IPv6 with a port.
///
/// A socket that serves both versions reports an IPv4 address as `::ffff:127.0.0.1`. It is stored
/// as the IPv4 address. So equal addresses compare as equal, whatever socket they came from.
@usableFromInline
package struct SocketAddress: Hashable, Sendable {
    /// The two versions of the internet protocol.
    @usableFromInline
    package enum Family: Hashable, Sendable {
        case ipv4

        case ipv6
    }

    /// The bits of the address, without the port.
    package enum Host: Hashable, Sendable {
        /// 32 bits, the first byte of the address highest.
        case ipv4(UInt32)

        /// 128 bits, the first byte of the address highest, and the interface that a link-local
        /// address belongs to.
        case ipv6(high: UInt64, low: UInt64, scope: UInt32 = 0)

        /// The IPv4 address if this is a mapped one (`::ffff:a.b.c.d`); otherwise the host itself.
        var normalised: Host {
            guard case .ipv6(high: 0, let low, _) = self, low >> 32 == 0xFFFF else { return self }
            return .ipv4(UInt32(truncatingIfNeeded: low))
        }
    }

    /// The address without the port.
    package let host: Host

    /// The port; 0 asks the system for a free one when it is bound.
    package let port: UInt16

    package init(_ host: Host, port: UInt16) {
        self.host = host.normalised
        self.port = port
    }

    /// The version of the internet protocol.
    package var family: Family {
        switch host {
        case .ipv4: .ipv4
        case .ipv6: .ipv6
        }
    }

    /// Whether only processes on this host can have this address: `127.0.0.0/8` and `::1`.
    package var isLoopback: Bool {
        switch host {
        case .ipv4(let bits): bits >> 24 == 127
        case .ipv6(let high, let low, _): high == 0 && low == 1
        }
    }

    /// Whether this stands for all interfaces: `0.0.0.0` and `::`.
    package var isWildcard: Bool {
        switch host {
        case .ipv4(let bits): bits == 0
        case .ipv6(let high, let low, _): high == 0 && low == 0
        }
    }

    /// Whether it stands for a group of machines: `224.0.0.0/4` and `ff00::/8`.
    package var isMulticast: Bool {
        switch host {
        case .ipv4(let bits): bits >> 28 == 0b1110
        case .ipv6(let high, _, _): high >> 56 == 0xFF
        }
    }

    /// Whether it stands for all machines of a network: `255.255.255.255`.
    package var isBroadcast: Bool { host == .ipv4(.max) }

    /// Whether it is an IPv6 address that means something on one link only: `fe80::/10`.
    package var isLinkLocal: Bool {
        guard case .ipv6(let high, _, _) = host else { return false }
        return high >> 54 == 0x3FA
    }

    /// The interface that a link-local address belongs to; 0 if the address does not say.
    package var scope: UInt32 {
        guard case .ipv6(_, _, let scope) = host else { return 0 }
        return scope
    }

    /// The same host at another port.
    package func withPort(_ port: UInt16) -> SocketAddress { SocketAddress(host, port: port) }

    /// An address of this host alone, which no other host can reach.
    package static func loopback(_ family: Family, port: UInt16) -> SocketAddress {
        switch family {
        case .ipv4: SocketAddress(.ipv4(0x7F00_0001), port: port)
        case .ipv6: SocketAddress(.ipv6(high: 0, low: 1, scope: 0), port: port)
        }
    }

    /// All interfaces of this host; a socket at IPv6's wildcard address also serves IPv4.
    package static func wildcard(_ family: Family, port: UInt16) -> SocketAddress {
        switch family {
        case .ipv4: SocketAddress(.ipv4(0), port: port)
        case .ipv6: SocketAddress(.ipv6(high: 0, low: 0, scope: 0), port: port)
        }
    }
}

extension SocketAddress: CustomStringConvertible {
    /// `HOST:PORT`; an IPv6 address is in brackets and as short as RFC 5952 demands.
    @usableFromInline package var description: String {
        switch host {
        case .ipv4: "\(hostText):\(port)"
        case .ipv6: "[\(hostText)]:\(port)"
        }
    }

    /// The host alone, without brackets.
    package var hostText: String {
        switch host {
        case .ipv4(let bits):
            stride(from: 24, through: 0, by: -8).map { "\(bits >> $0 & 255)" }
                .joined(separator: ".")
        case .ipv6(let high, let low, let scope):
            Self.text([high, low].flatMap(Self.groups)) + (scope == 0 ? "" : "%\(scope)")
        }
    }

    private static func groups(_ bits: UInt64) -> [UInt64] {
        stride(from: 48, through: 0, by: -16).map { bits >> UInt64($0) & 0xFFFF }
    }

    /// The groups, without the first of the longest runs of zeros.
    private static func text(_ groups: [UInt64]) -> String {
        func words(_ groups: some Sequence<UInt64>) -> String {
            groups.map { String($0, radix: 16) }.joined(separator: ":")
        }
        var gap = 0..<0
        for start in groups.indices {
            let length = groups[start...].prefix { $0 == 0 }.count
            if length > max(1, gap.count) { gap = start..<start + length }
        }
        guard !gap.isEmpty else { return words(groups) }
        return words(groups[..<gap.lowerBound]) + "::" + words(groups[gap.upperBound...])
    }
}

internal import RaftJSON
internal import RaftPOSIX
internal import RaftText

/// The address of a peer, which consists of a host and a UDP port.
///
/// Different spellings of the same address compare equal. The comparison ignores the case of a host
/// name and the zeros that an IPv6 address may omit, and treats an IPv4-mapped IPv6 address as its
/// IPv4 address. Two different host names are never equal, because only a lookup could tell whether
/// they refer to the same host.
package struct PeerAddress: Sendable {
    /// The host name or IP address as it was written, but without the brackets around an IPv6
    /// address.
    package let host: String

    /// Whether the host is a DNS name that has to be resolved, rather than an IP address.
    package let isName: Bool

    /// The UDP port, from 1 to 65535.
    ///
    /// An address to listen on may also have port 0, which lets the system choose.
    package let port: UInt16

    /// Whether the host is `localhost` or a loopback address, and so refers to whichever machine
    /// uses it.
    package var isLoopback: Bool { isLocalhost || literal?.isLoopback == true }

    /// The host in a normalized spelling, which is used to compare and hash addresses.
    private let canonicalHost: String

    /// The error that is thrown for a string that is not a valid address.
    package struct ParseError: Error, Hashable, Sendable {
        /// A description of the form that the address should have.
        package let expected: String
    }

    /// Parses the address of a peer, `HOST:PORT` with a nonzero port.
    package init(_ text: String) throws(ParseError) {
        try self.init(text, ports: 1...65_535)
    }

    /// Parses an address to listen on, `HOST:PORT`, where port 0 lets the system choose one.
    package init(listeningOn text: String) throws(ParseError) {
        try self.init(text, ports: 0...65_535)
    }

    /// Creates an address from a host, which may be an IPv6 address with or without brackets.
    package init?(host: String, port: UInt16) {
        try? self.init(
            host.contains(":") && host.first != "[" ? "[\(host)]:\(port)" : "\(host):\(port)")
    }

    package func withPort(_ port: UInt16) -> PeerAddress? {
        PeerAddress(host: host, port: port)
    }

    private init(_ text: String, ports: ClosedRange<UInt16>) throws(ParseError) {
        if let scheme = text.parts(separatedBy: "://").dropLast().first {
            throw ParseError(expected: "\"host:port\", without \(scheme)://")
        }
        guard let colon = text.lastIndex(of: ":") else {
            throw ParseError(expected: "\"host:port\"")
        }
        let digits = text[text.index(after: colon)...]
        guard digits.utf8.allSatisfy(\.isDigit), let port = UInt16(digits), ports.contains(port)
        else {
            let first = ports.lowerBound
            let last = ports.upperBound
            throw ParseError(
                expected: "\"host:port\" with a port from \(first) to \(last) after the last colon")
        }
        self.port = port
        let parsed = try Self.parseHost(String(text[..<colon]))
        host = parsed.host
        isName = parsed.isName
        canonicalHost = parsed.canonicalHost
    }

    private static func parseHost(
        _ text: String
    ) throws(ParseError) -> (host: String, isName: Bool, canonicalHost: String) {
        if text.hasPrefix("["), text.hasSuffix("]") {
            let host = String(text.dropFirst().dropLast())
            guard host.contains(":"), let canonical = canonicalAddress(host) else {
                throw ParseError(expected: "\"host:port\" with an IPv6 address in the brackets")
            }
            return (host, false, canonical)
        }
        guard !text.contains(":") else {
            throw ParseError(expected: "\"[host]:port\", an IPv6 address in brackets")
        }
        if let canonical = canonicalAddress(text) { return (text, false, canonical) }
        if isDNSName(text) { return (text, true, text.lowercased()) }
        throw ParseError(
            expected: "\"host:port\" with an IPv4 address, an IPv6 address in brackets or a DNS"
                + " name before the port")
    }
}

extension PeerAddress: Hashable, CustomStringConvertible {
    package static func == (one: PeerAddress, other: PeerAddress) -> Bool {
        (one.canonicalHost, one.port) == (other.canonicalHost, other.port)
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(canonicalHost)
        hasher.combine(port)
    }

    /// The address as `host:port`, with the host spelled as it was written.
    package var description: String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

// Validation and normalization of the host.
extension PeerAddress {
    /// Returns whether a string is a valid DNS name.
    ///
    /// Each label has up to 63 letters, digits and hyphens, and does not begin or end with a hyphen
    /// (RFC 1123 §2.1). An absolute name ends with a dot. Underscores are also accepted, because
    /// the names of containers may have them.
    ///
    /// The last label must not consist only of digits. Such a name is a mistyped IPv4 address,
    /// which resolvers complete in surprising ways.
    private static func isDNSName(_ text: String) -> Bool {
        let name = text.hasSuffix(".") ? text.dropLast() : text[...]
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 253, let last = parts.last, !last.utf8.allSatisfy(\.isDigit) else {
            return false
        }
        return parts.allSatisfy { part in
            guard 1...63 ~= part.utf8.count, part.first != "-", part.last != "-" else {
                return false
            }
            return part.utf8.allSatisfy { $0.isLetterOrDigit || "-_".utf8.contains($0) }
        }
    }

    /// Returns the canonical spelling of an IP address, or `nil` if the string is not an IP
    /// address.
    ///
    /// An IPv6 address may have a zone, as in `fe80::1%eth0`. The zone's interface does not have to
    /// exist on this machine.
    private static func canonicalAddress(_ text: String) -> String? {
        let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard let address = SocketAddress(host: String(parts[0]), port: 0) else { return nil }
        guard parts.count == 2 else { return address.hostText }
        return parts[0].contains(":") && isValidIPv6Zone(parts[1])
            ? "\(address.hostText)%\(parts[1])" : nil
    }

    /// Returns whether a string could be the name of a network interface.
    private static func isValidIPv6Zone(_ zone: Substring) -> Bool {
        guard 1...15 ~= zone.utf8.count else { return false }
        return zone.utf8.allSatisfy { $0.isLetterOrDigit || ".-_".utf8.contains($0) }
    }
}

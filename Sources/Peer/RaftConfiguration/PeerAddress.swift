internal import RaftJSON
internal import RaftPOSIX

/// The address of a peer: a host and a UDP port.
///
/// Different spellings of one address are equal. The case of a name does not matter, nor do the
/// zeros that an IPv6 address leaves out, nor the IPv6 form of an IPv4 address. Only the network
/// knows whether two different *names* lead to one host.
package struct PeerAddress: Sendable {
    /// The host as it was written, an IPv6 address without its brackets.
    package let host: String

    /// Whether the host is a name that has to be looked up.
    package let isName: Bool

    /// The port, from 1 to 65535; an address to listen on may have 0, which lets the system choose.
    package let port: UInt16

    /// Whether the host means the same machine, wherever it is used.
    package var isLoopback: Bool {
        isLocalhost || SocketAddress(host: host, port: port)?.isLoopback == true
    }

    /// The host in a spelling that all equal addresses share.
    private let canonicalHost: String

    /// The error for a text that is not an address.
    package struct Refusal: Error, Hashable, Sendable {
        /// The text that should be there.
        package let expected: String
    }

    /// Parses the address of a peer, `HOST:PORT` with a nonzero port.
    package init(_ text: String) throws(Refusal) {
        try self.init(text, ports: 1...65_535)
    }

    /// Parses an address to listen on, `HOST:PORT`, where port 0 lets the system choose one.
    package init(listeningOn text: String) throws(Refusal) {
        try self.init(text, ports: 0...65_535)
    }

    private init(_ text: String, ports: ClosedRange<UInt16>) throws(Refusal) {
        if let scheme = text.parts(around: "://").dropLast().first {
            throw Refusal(expected: "\"host:port\", without \(scheme)://")
        }
        guard let colon = text.lastIndex(of: ":") else {
            throw Refusal(expected: "\"host:port\"")
        }
        let digits = text[text.index(after: colon)...]
        guard digits.utf8.allSatisfy(\.isDigit), let port = UInt16(digits), ports.contains(port)
        else {
            let first = ports.lowerBound
            let last = ports.upperBound
            throw Refusal(
                expected: "\"host:port\" with a port from \(first) to \(last) after the last colon")
        }
        self.port = port
        (host, isName, canonicalHost) = try Self.host(String(text[..<colon]))
    }

    private static func host(_ text: String) throws(Refusal) -> (String, Bool, String) {
        if text.hasPrefix("["), text.hasSuffix("]") {
            let host = String(text.dropFirst().dropLast())
            guard host.contains(":"), let canonical = canonicalAddress(host) else {
                throw Refusal(expected: "\"host:port\" with an IPv6 address in the brackets")
            }
            return (host, false, canonical)
        }
        guard !text.contains(":") else {
            throw Refusal(expected: "\"[host]:port\", an IPv6 address in brackets")
        }
        if let canonical = canonicalAddress(text) { return (text, false, canonical) }
        if isDNSName(text) { return (text, true, text.lowercased()) }
        throw Refusal(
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

    /// The address as it was written.
    package var description: String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

// The spellings of a host.
extension PeerAddress {
    /// Whether this is a DNS name: letters, digits and hyphens in parts of up to 63, no hyphen at
    /// either end of a part (RFC 1123 §2.1), and a dot at the end if it is absolute.
    ///
    /// Names of containers may also have underscores, so these are accepted. The last part must not
    /// be all digits. That would be a mistyped IPv4 address, which resolvers complete in surprising
    /// ways.
    private static func isDNSName(_ text: String) -> Bool {
        let name = text.hasSuffix(".") ? text.dropLast() : text[...]
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 253, let last = parts.last, !last.utf8.allSatisfy(\.isDigit) else {
            return false
        }
        return parts.allSatisfy { part in
            1...63 ~= part.utf8.count && part.first != "-" && part.last != "-"
                && part.utf8.allSatisfy { $0.isLetter || $0.isDigit || "-_".utf8.contains($0) }
        }
    }

    /// The canonical spelling of an address; `nil` if the text is not an address.
    ///
    /// An IPv6 address may have a zone (`fe80::1%eth0`), whose interface does not have to exist
    /// here.
    private static func canonicalAddress(_ text: String) -> String? {
        let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        guard let address = SocketAddress(host: String(parts[0]), port: 0) else { return nil }
        guard parts.count == 2 else { return address.hostText }
        return parts[0].contains(":") && isZone(parts[1]) ? "\(address.hostText)%\(parts[1])" : nil
    }

    /// Whether this may name a network interface.
    private static func isZone(_ zone: Substring) -> Bool {
        1...15 ~= zone.utf8.count
            && zone.utf8.allSatisfy { $0.isLetter || $0.isDigit || ".-_".utf8.contains($0) }
    }
}

extension UInt8 {
    /// Whether it is an ASCII letter.
    var isLetter: Bool { self < 0x80 && Unicode.Scalar(self).properties.isAlphabetic }

    /// Whether it is an ASCII digit.
    var isDigit: Bool { UInt8(ascii: "0")...UInt8(ascii: "9") ~= self }
}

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
        if let scheme = text.firstRange(of: "://") {
            throw Refusal(expected: "\"host:port\", without \(text[..<scheme.upperBound])")
        }
        guard let colon = text.lastIndex(of: ":") else {
            throw Refusal(expected: "\"host:port\"")
        }
        let digits = text[text.index(after: colon)...]
        guard digits.utf8.allSatisfy(\.isDigit), let port = UInt16(digits), ports.contains(port)
        else {
            let (first, last) = (ports.lowerBound, ports.upperBound)
            throw Refusal(
                expected: "\"host:port\" with a port from \(first) to \(last) after the last colon")
        }
        self.port = port
        (host, isName, canonicalHost) = try Self.host(String(text[..<colon]))
    }

    private static func host(_ text: String) throws(Refusal) -> (String, Bool, String) {
        if text.hasPrefix("["), text.hasSuffix("]") {
            let host = String(text.dropFirst().dropLast())
            guard host.contains(":"), let canonical = Host.canonicalAddress(host) else {
                throw Refusal(expected: "\"host:port\" with an IPv6 address in the brackets")
            }
            return (host, false, canonical)
        }
        guard !text.contains(":") else {
            throw Refusal(expected: "\"[host]:port\", an IPv6 address in brackets")
        }
        if let canonical = Host.canonicalAddress(text) { return (text, false, canonical) }
        if Host.isName(text) { return (text, true, text.lowercased()) }
        throw Refusal(
            expected: "\"host:port\" with an IPv4 address, an IPv6 address in brackets or a DNS"
                + " name before the port")
    }
}

extension PeerAddress: Hashable, CustomStringConvertible {
    /// Whether both are the same address, however it is written.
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

internal import RaftHTTP
internal import RaftConfiguration

/// The host names that `raftctl serve` accepts in HTTP requests, as a defence against DNS
/// rebinding.
///
/// An attacker can point their own domain at this server's address. A web page from that domain
/// could then read all of the server's responses. The server therefore accepts only names that are
/// known to be its own. It accepts any IP address, because a page from another machine cannot have
/// this machine's address as its origin.
struct AllowedHostNames {
    private let names: Set<String>

    init(_ names: [String]) { self.names = Set(names.map(Self.normalized)) }

    /// Returns whether the server may answer a request with the given `Host` header.
    ///
    /// A request without the header is allowed. DNS rebinding works through a browser, and browsers
    /// always send the header.
    func allows(_ host: String?) -> Bool {
        guard let host, !host.isEmpty else { return true }
        return Self.isIPAddress(host) || names.contains(Self.normalized(host))
    }

    private static func isIPAddress(_ host: String) -> Bool {
        guard let address = try? PeerAddress(listeningOn: "\(host):0") else { return false }
        return !address.isName
    }

    /// Returns a host name in lower case and without a trailing dot.
    private static func normalized(_ name: String) -> String {
        let name = name.lowercased()
        return name.hasSuffix(".") ? String(name.dropLast()) : name
    }
}

extension Response {
    /// Returns the HTTP 421 response that rejects a request for an unknown host name.
    ///
    /// "An origin server sends 421 to reject a target URI that does not match an origin for which
    /// the server has been configured" (RFC 9110, §15.5.20).
    static func unknownHostResponse(forHost host: String) -> Response {
        Response(
            .misdirectedRequest, .text,
            """
            raftctl serve does not know \(host) as its name. If it is, start it with --host NAME; \
            else ask for its address.

            """)
    }
}

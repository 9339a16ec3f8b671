internal import RaftHTTP
internal import RaftConfiguration

/// The names under which `raftctl serve` answers.
///
/// The owner of a domain can make its name lead to any address. A page from that domain may then
/// read everything that is served there (DNS rebinding). So the server answers only to names that
/// are known to be its own. It always answers to addresses, because no page can come from another
/// machine under this machine's address.
struct HostNames {
    private let names: Set<String>

    init(_ names: [String]) { self.names = Set(names.map(Self.normalized)) }

    /// Whether to answer a request for this host; a request without one is harmless, because every
    /// browser sends it.
    func contains(_ host: String?) -> Bool {
        guard let host, !host.isEmpty else { return true }
        return Self.isAddress(host) || names.contains(Self.normalized(host))
    }

    private static func isAddress(_ host: String) -> Bool {
        guard let address = try? PeerAddress(listeningOn: "\(host):0") else { return false }
        return !address.isName
    }

    /// Removes differences in case and a trailing dot.
    private static func normalized(_ name: String) -> String {
        let name = name.lowercased()
        return name.hasSuffix(".") ? String(name.dropLast()) : name
    }
}

extension Response {
    /// The response to a request for an unknown name.
    ///
    /// "An origin server sends 421 to reject a target URI that does not match an origin for which
    /// the server has been configured" (RFC 9110, §15.5.20).
    static func misdirected(_ host: String) -> Response {
        Response(
            .misdirectedRequest, .text,
            """
            raftctl serve does not know \(host) as its name. If it is, start it with --host NAME; \
            else ask for its address.

            """)
    }
}

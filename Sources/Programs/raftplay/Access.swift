import RaftAuthentication
import RaftHTTP
import RaftPOSIX

/// Decides who may see the playground's cluster, and who may change it.
///
/// Any website that the viewer has open can send requests to 127.0.0.1, and so can any user of the
/// machine. An action therefore needs both an acceptable `Origin` and the random token, which only
/// the printed address contains. Ports on loopback do not matter, because `ssh -L` and containers
/// can forward any port to the playground's.
struct Access {
    private let token = randomHexadecimal(digits: 32)

    /// The address at which the server listens, which may be a wildcard.
    private let address: SocketAddress

    /// Whether a request may name the server by an IP address that is not loopback.
    private let allowsAnyIPAddress: Bool

    init(listeningAt address: SocketAddress, allowsAnyIPAddress: Bool) {
        self.address = address
        self.allowsAnyIPAddress = allowsAnyIPAddress
    }

    // MARK: What the playground prints

    /// The lines that tell the viewer what to open.
    var instructions: [String] {
        guard !address.isLoopback else { return ["Open \(link(to: address))"] }
        var lines = ["Open \(link(to: reachableAddress))"]
        if address.isWildcard {
            let local = SocketAddress.loopback(.ipv4, port: address.port)
            lines.append("Through a published or forwarded port, open \(link(to: local))")
        }
        lines.append(
            "Warning: other machines can connect, and whoever has the link controls these peers.")
        return lines
    }

    /// The token comes after the `#`, so the browser sends it only when the page asks it to.
    private func link(to address: SocketAddress) -> String { "http://\(address)/#\(token)" }

    /// The listening address or, in place of a wildcard, an address of this machine.
    private var reachableAddress: SocketAddress {
        guard address.isWildcard else { return address }
        let own = ((try? SocketAddress.ownAddresses()) ?? []).filter {
            !$0.isLoopback && !$0.isLinkLocal
        }
        // The IPv6 wildcard serves IPv4 too.
        let best = own.first { $0.family == .ipv4 } ?? own.first { $0.family == address.family }
        return (best ?? .anyLoopbackPort).withPort(address.port)
    }

    // MARK: Checks

    /// Refuses a request that names the server by a domain.
    ///
    /// It may come from a website that has pointed its own domain at this machine (DNS rebinding).
    func checkHost(of request: Request) throws(Refusal) {
        let host = request.host ?? ""
        guard !Self.isLoopback(host) else { return }
        guard !allowsAnyIPAddress || Self.ipAddress(host) == nil else { return }
        // That website can read the refusal, and must not learn this machine's other addresses.
        let hint = address.isLoopback ? ", which begins with http://\(address)/" : ""
        throw Refusal(
            .misdirectedRequest,
            "Open the address that the playground has printed\(hint). From a cloud workspace or "
                + "another machine, forward port \(address.port) to your own computer, and open it "
                + "there as localhost.")
    }

    /// Refuses to show the cluster without the token, if other machines can connect.
    func checkReading(_ request: Request) throws(Refusal) {
        if !address.isLoopback { try checkToken(of: request) }
    }

    /// Refuses an action from another website, or without the token.
    func checkAction(_ request: Request) throws(Refusal) {
        guard let origin = request.origin.flatMap(Authority.init(origin:)),
            Self.isLoopback(origin.host)
                || (origin.host, origin.port) == (request.host, request.port)
        else {
            throw Refusal(
                .forbidden,
                "Only the playground's own page may do this. Open the address that it has printed. "
                    + "From a cloud workspace, forward port \(address.port) to your own computer, "
                    + "and open it there as localhost.")
        }
        try checkToken(of: request)
    }

    private func checkToken(of request: Request) throws(Refusal) {
        // Digests are compared in constant time, so the duration reveals nothing about the token.
        let given = SHA256.digest(of: Array((request.authorization ?? "").utf8))
        guard given != SHA256.digest(of: Array("Bearer \(token)".utf8)) else { return }
        throw Refusal(
            .forbidden,
            "The token is missing or wrong. Open the whole address that ./run-cluster.sh play "
                + "has printed, including the part after the #.")
    }

    /// Browsers resolve `localhost` and its subdomains to loopback without asking DNS (RFC 6761).
    private static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host.hasSuffix(".localhost") || ipAddress(host)?.isLoopback == true
    }

    private static func ipAddress(_ host: String) -> SocketAddress? {
        SocketAddress(text: "\(host):0")
    }
}

/// The status and the explanation with which the server refuses a request.
struct Refusal: Error {
    let response: Response

    init(_ status: Status, _ reason: String) { response = Response(status, .text, reason + "\n") }
}

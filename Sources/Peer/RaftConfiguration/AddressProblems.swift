package import RaftPOSIX
internal import Raft

extension ClusterConfiguration {
    /// Finds the address problems that keep peers from reaching each other.
    ///
    /// These problems do not make the cluster file invalid, because the unaffected peers may still
    /// form a majority.
    ///
    /// - Parameter lookUp: Returns the known socket addresses of a peer.
    /// - Returns: One message for each problem, with the most basic problems first.
    package func addressProblems(_ lookUp: (Peer) -> [SocketAddress]) -> [String] {
        let unusable = peers.compactMap { peer in
            peer.address.problem.map { "peer \(peer.id): \($0)" }
        }
        let resolved = peers.filter { $0.address.problem == nil }
            .map { ResolvedPeer(id: $0.id, addresses: lookUp($0)) }
            .filter { !$0.addresses.isEmpty }
        return unusable + [resolved.loopbackProblem, resolved.familyProblem].compactMap(\.self)
            + resolved.sharedAddressProblems
    }
}

extension PeerAddress {
    /// The socket address, if the host is an IP address.
    ///
    /// It is `nil` if the host is a name.
    package var literal: SocketAddress? { SocketAddress(host: host, port: port) }

    /// Whether the host is a name such as `localhost`, which always refers to the machine that uses
    /// it (RFC 6761 §6.3).
    package var isLocalhost: Bool {
        let name = host.lowercased()
        return name == "localhost" || name.hasPrefix("localhost.") || name.hasSuffix(".localhost")
    }

    /// Returns whether the host is the given name, also if one of the two lacks the domain.
    package func hasHostName(_ name: String) -> Bool {
        let own = host.lowercased().split(separator: ".")
        let other = name.lowercased().split(separator: ".")
        let eitherLacksDomain = own.count == 1 || other.count == 1
        return isName && (own == other || eitherLacksDomain && own.first == other.first)
    }

    /// The reason why no peer can ever be reached at this address.
    ///
    /// It is `nil` if the address may be usable.
    fileprivate var problem: String? {
        guard let literal else { return nil }
        if literal.isWildcard {
            return "\(host) is not an address that others can reach; write the machine's own "
                + "address, and listen at \(host) (--listen, or listen: in the library)"
        }
        if literal.isMulticast || literal.isBroadcast {
            return "\(host) stands for several machines; write the machine's own address"
        }
        guard literal.isLinkLocal, literal.scope == 0 else { return nil }
        return "\(host) needs its interface: write \"[\(host)%eth0]:\(port)\" if that is eth0"
    }
}

/// A peer together with the socket addresses that its host resolves to.
///
/// There is at least one address.
private struct ResolvedPeer {
    let id: NodeID
    let addresses: [SocketAddress]

    var isLoopback: Bool { addresses.allSatisfy(\.isLoopback) }

    func hasOnlyAddresses(of family: SocketAddress.Family) -> Bool {
        addresses.allSatisfy { $0.family == family }
    }
}

extension [ResolvedPeer] {
    /// A warning if only some of the peers have loopback addresses, and `nil` otherwise.
    fileprivate var loopbackProblem: String? {
        let inside = filter(\.isLoopback)
        let outside = filter { !$0.isLoopback }
        guard !inside.isEmpty, !outside.isEmpty else { return nil }
        return
            "\(inside.names) \(inside.verbPhrase(forHaving: "loopback address")), which \(outside.names) on "
            + (outside.count == 1 ? "another machine" : "other machines") + " cannot reach"
    }

    /// A warning if the cluster mixes IPv4-only peers with IPv6-only peers, and `nil` otherwise.
    fileprivate var familyProblem: String? {
        let ipv4Only = filter { $0.hasOnlyAddresses(of: .ipv4) }
        let ipv6Only = filter { $0.hasOnlyAddresses(of: .ipv6) }
        guard !ipv4Only.isEmpty, !ipv6Only.isEmpty else { return nil }
        return
            "\(ipv6Only.names) \(ipv6Only.verbPhrase(forHaving: "IPv6 address")) and \(ipv4Only.names) "
            + "\(ipv4Only.verbPhrase(forHaving: "IPv4 address")): they cannot talk to each other"
    }

    /// One message for each address that several peers share.
    fileprivate var sharedAddressProblems: [String] {
        var seen: [SocketAddress] = []
        return flatMap(\.addresses).compactMap { address in
            guard !seen.contains(address) else { return nil }
            seen.append(address)
            let owners = filter { $0.addresses.contains(address) }
            guard owners.count > 1 else { return nil }
            return "\(owners.names) are \(owners.count == 2 ? "both" : "all") \(address)"
        }
    }

    private var names: String { map(\.id).asPeers }

    /// Returns "has an IPv4 address" for one peer and "have IPv4 addresses" for several, if `thing`
    /// is "IPv4 address".
    private func verbPhrase(forHaving thing: String) -> String {
        let article = thing.hasPrefix("I") ? "an" : "a"
        return count == 1 ? "has \(article) \(thing)" : "have \(thing)es"
    }
}

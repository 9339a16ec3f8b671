package import RaftPOSIX
internal import Raft

extension ClusterConfiguration {
    /// Why some peers cannot reach each other at their addresses, a sentence each.
    ///
    /// A file with such problems is accepted: the other peers may be a majority, and work.
    /// `lookUp` returns the known addresses of a peer. The most basic problems come first.
    package func addressProblems(_ lookUp: (Peer) -> [SocketAddress]) -> [String] {
        let unusable = peers.compactMap { peer in
            peer.address.problem.map { "peer \(peer.id): \($0)" }
        }
        let places = peers.filter { $0.address.problem == nil }
            .map { PeerPlace(id: $0.id, addresses: lookUp($0)) }
            .filter { !$0.addresses.isEmpty }
        return unusable + [places.loopbackProblem, places.familyProblem].compactMap(\.self)
            + places.sharedAddresses
    }
}

extension PeerAddress {
    /// The address, if it is a literal; `nil` for a name.
    package var literal: SocketAddress? { SocketAddress(host: host, port: port) }

    /// Whether the host is a name that means the machine itself, on every machine (RFC 6761 §6.3).
    package var isLocalhost: Bool {
        let name = host.lowercased()
        return name == "localhost" || name.hasPrefix("localhost.") || name.hasSuffix(".localhost")
    }

    /// Why no peer can ever be reached at this address; `nil` if there is no such reason.
    fileprivate var problem: String? {
        guard let literal else { return nil }
        if literal.isWildcard {
            return "\(host) is not an address that others can reach; write the machine's own "
                + "address, and give \(host) to --listen"
        }
        if literal.isMulticast || literal.isBroadcast {
            return "\(host) stands for several machines; write the machine's own address"
        }
        guard literal.isLinkLocal, literal.scope == 0 else { return nil }
        return "\(host) needs its interface: write \"[\(host)%eth0]:\(port)\" if that is eth0"
    }
}

/// A peer and its addresses, at least one.
private struct PeerPlace {
    let id: NodeID
    let addresses: [SocketAddress]

    var isLoopback: Bool { addresses.allSatisfy(\.isLoopback) }

    func speaksOnly(_ family: SocketAddress.Family) -> Bool {
        addresses.allSatisfy { $0.family == family }
    }
}

extension [PeerPlace] {
    /// The problem if some peers have loopback addresses, and others do not.
    fileprivate var loopbackProblem: String? {
        let inside = filter(\.isLoopback)
        let outside = filter { !$0.isLoopback }
        guard !inside.isEmpty, !outside.isEmpty else { return nil }
        return "\(inside.names) \(inside.have("loopback address")), which \(outside.names) on "
            + (outside.count == 1 ? "another machine" : "other machines") + " cannot reach"
    }

    /// The problem if some peers have only IPv4 addresses, and others only IPv6 addresses.
    fileprivate var familyProblem: String? {
        let old = filter { $0.speaksOnly(.ipv4) }
        let new = filter { $0.speaksOnly(.ipv6) }
        guard !old.isEmpty, !new.isEmpty else { return nil }
        return "\(new.names) \(new.have("IPv6 address")) and \(old.names) "
            + "\(old.have("IPv4 address")): they cannot talk to each other"
    }

    /// The problems if several peers have the same address.
    fileprivate var sharedAddresses: [String] {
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

    private func have(_ thing: String) -> String {
        let article = thing.hasPrefix("I") ? "an" : "a"
        return count == 1 ? "has \(article) \(thing)" : "have \(thing)es"
    }
}

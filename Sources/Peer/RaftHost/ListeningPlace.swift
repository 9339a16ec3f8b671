package import RaftPOSIX
package import Raft
package import RaftConfiguration
internal import RaftServer

/// The addresses where a peer listens, beginning with the one that the other peers probably have.
///
/// A machine may resolve its own name differently from the others: Debian writes `127.0.1.1 db1` into
/// the `/etc/hosts` of db1. Such a peer also listens at the address from which it reaches the others.
package struct ListeningPlace: Hashable, Sendable {
    /// At least one; a wildcard address is the last.
    package let addresses: [SocketAddress]

    package init(_ addresses: [SocketAddress]) { self.addresses = addresses }

    /// Finds out where a peer has to listen, from this machine's present addresses and routes.
    ///
    /// - Parameters:
    ///   - id: The peer.
    ///   - configuration: Its cluster.
    ///   - unlisted: The addresses of other members, which the configuration may omit.
    ///   - listening: The address of `--listen`; `nil` for the one in the configuration.
    ///   - isAlone: Whether the peer has listened before and heard no other peer.
    ///   - lookUp: Resolves an address on this machine; empty if it cannot.
    /// - Throws: `SystemError`, if the system cannot list this machine's addresses.
    package init?(
        of id: NodeID, in configuration: ClusterConfiguration, and unlisted: [PeerAddress] = [],
        listening: PeerAddress?,
        isAlone: Bool = false, lookUp: (PeerAddress) -> [SocketAddress]
    ) throws(SystemError) {
        guard let own = configuration.peer(id)?.address else { return nil }
        let others = (configuration.addresses(besides: id) + unlisted).flatMap(lookUp)
        var routes: [SocketAddress] = []
        for other in others where !other.isLoopback {
            guard let origin = other.originHere, !origin.isLoopback, !routes.contains(origin)
            else { continue }
            routes.append(origin)
        }
        let facts = AddressFacts(
            listening: listening.map(lookUp), own: lookUp(own),
            isOwnName: own.mayDiffer, machine: try SocketAddress.ownAddresses(),
            routes: routes, isAlone: isAlone)
        guard !facts.place.isEmpty else { return nil }
        addresses = facts.place
    }

    /// Whether this machine has the first address.
    func isHere(among own: [SocketAddress]) -> Bool {
        addresses[0].isWildcard || addresses[0].isLocal(among: own)
    }

    /// The addresses to show to people: a wildcard address stands for all others.
    package var shown: [SocketAddress] {
        addresses.last.flatMap { $0.isWildcard ? [$0] : nil } ?? addresses
    }

    /// IPv6 if the peer can reach addresses of both versions, IPv4 if only those of IPv4.
    package var family: SocketAddress.Family {
        let isBoth = addresses[0].family == .ipv6 || shown[0].family == .ipv6
        return isBoth ? .ipv6 : .ipv4
    }

    /// Why some peers cannot reach each other if this one listens here, a sentence each.
    package func problems(
        of id: NodeID, in configuration: ClusterConfiguration,
        lookUp: (PeerAddress) -> [SocketAddress]
    ) -> [String] {
        let problems = configuration.addressProblems { peer in
            let known = addresses.filter { !$0.isWildcard }
            let isFound = peer.id == id && peer.address.mayDiffer
            return isFound && !known.isEmpty ? known : lookUp(peer.address)
        }
        guard !problems.isEmpty, let own = configuration.peer(id)?.address, own.mayDiffer,
            addresses.allSatisfy(\.isLoopback)
        else { return problems }
        return problems + [
            "\(own.host) is \(addresses[0].hostText) on this machine, which has no address that reaches "
                + "the others: see /etc/hosts and ip route"
        ]
    }
}

extension PeerAddress {
    /// Whether other machines may have another address for this host.
    var mayDiffer: Bool { isName && !isLocalhost }
}

/// The facts that decide where a peer listens.
struct AddressFacts {
    /// The addresses of `--listen`; `nil` if it was not given.
    var listening: [SocketAddress]?
    /// The peer's address in the configuration, as this machine resolves it.
    var own: [SocketAddress]
    /// Whether the configuration has a name, which the other machines may resolve differently.
    var isOwnName: Bool
    /// The addresses of this machine, with port 0.
    var machine: [SocketAddress]
    /// The addresses from which this machine reaches the other peers, with port 0.
    var routes: [SocketAddress]
    /// Whether no other peer has been heard so far.
    var isAlone: Bool

    /// The addresses to listen at, in the order of a ``ListeningPlace``; empty if none is known.
    var place: [SocketAddress] {
        guard let listening = listening?.first else { return known(isAlone: isAlone) }
        guard listening.isWildcard else { return [listening] }
        // The other peers accept datagrams only from the address that they have for this one.
        let here = known(isAlone: true).filter {
            !$0.isWildcard && $0.port == listening.port && $0.isLocal(among: machine)
        }
        return here + [listening]
    }

    /// The addresses that the other peers may have for this one, the likeliest first.
    private func known(isAlone: Bool) -> [SocketAddress] {
        guard let first = own.first else { return [] }
        let routes = routes.map { $0.withPort(first.port) }
        let here = own.filter { $0.isLocal(among: machine) }
        guard isOwnName, !routes.isEmpty, let any = here.first else { return [first] }
        // This machine reaches the others from this address, so they have it for this peer too.
        if let certain = here.first(where: routes.contains) { return [certain] }
        // Here the name leads only to a loopback address, as on Debian. The others may have any
        // address from which this machine reaches them.
        guard let real = here.first(where: { !$0.isLoopback && !$0.isLinkLocal }) else {
            return routes + [any]
        }
        // The other peers may resolve the name to an address of the other family.
        guard routes.contains(where: { $0.family == real.family }) else { return routes + [real] }
        // Usually the other peers resolve the name to this address too. If they are silent, they
        // may have one of the routes' addresses.
        return isAlone ? [real] + routes : [real]
    }
}

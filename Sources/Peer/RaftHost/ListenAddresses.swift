package import RaftPOSIX
package import Raft
package import RaftConfiguration

/// The local addresses on which a peer listens, starting with the one that the other peers most
/// likely send to.
///
/// A peer may need several addresses, because a machine can resolve its own name differently from
/// other machines.
///
/// Suppose that the cluster file lists peer 1 as `db1:7001`, which peers 2 and 3 resolve to
/// 10.0.0.1. On db1 itself, Debian has written `127.0.1.1 db1` to `/etc/hosts`. If peer 1 listened
/// only on 127.0.1.1, the other peers could never reach it. So peer 1 looks up its routes to peers
/// 2 and 3, finds the source address 10.0.0.1, and listens on 10.0.0.1:7001 as well as on
/// 127.0.1.1:7001.
package struct ListenAddresses: Hashable, Sendable {
    /// The addresses to listen on, of which there is at least one.
    ///
    /// If a wildcard address is among them, it comes last.
    package let addresses: [SocketAddress]

    package init(_ addresses: [SocketAddress]) { self.addresses = addresses }

    /// Determines where a peer has to listen, based on this machine's current addresses and routes.
    ///
    /// The result is `nil` if the configuration has no such peer, or if no address for it is known.
    ///
    /// - Parameters:
    ///   - id: The id of the peer.
    ///   - configuration: The configuration of the peer's cluster.
    ///   - unlisted: The addresses of other members, which the configuration may omit.
    ///   - listening: The address given with `--listen`, or `nil` to use the one in the
    ///     configuration.
    ///   - isAlone: Whether the peer has already been listening without hearing from any other
    ///     peer.
    ///   - lookUp: Resolves an address on this machine, and returns an empty array on failure.
    /// - Throws: `SystemError` if this machine's addresses cannot be listed.
    package init?(
        of id: NodeID, in configuration: ClusterConfiguration, and unlisted: [PeerAddress] = [],
        listening: PeerAddress?,
        isAlone: Bool = false, lookUp: (PeerAddress) -> [SocketAddress]
    ) throws(SystemError) {
        guard let own = configuration.peer(id)?.address else { return nil }
        let others = (configuration.addresses(excluding: id) + unlisted).flatMap(lookUp)
        var routes: [SocketAddress] = []
        for other in others where !other.isLoopback {
            guard let origin = other.localSourceAddress, !origin.isLoopback,
                !routes.contains(origin)
            else { continue }
            routes.append(origin)
        }
        let facts = ListenAddressSelector(
            listening: listening.map(lookUp), own: lookUp(own),
            hasHostName: own.mayResolveDifferently,
            machineAddresses: try SocketAddress.ownAddresses(),
            routes: routes, isAlone: isAlone)
        guard !facts.selectedAddresses.isEmpty else { return nil }
        addresses = facts.selectedAddresses
    }

    /// Returns whether the first listen address is a wildcard or is one of the machine's addresses.
    func isAvailable(among own: [SocketAddress]) -> Bool {
        addresses[0].isWildcard || addresses[0].isLocal(among: own)
    }

    /// The addresses to show in logs and messages.
    ///
    /// If there is a wildcard address, only that one is shown, because it covers the others.
    package var displayAddresses: [SocketAddress] {
        addresses.last.flatMap { $0.isWildcard ? [$0] : nil } ?? addresses
    }

    /// The address family that the peer's sockets can send to.
    ///
    /// The value `ipv6` means that they can send to both IPv6 and IPv4.
    package var family: SocketAddress.Family {
        let reachesBothFamilies =
            addresses[0].family == .ipv6 || displayAddresses[0].family == .ipv6
        return reachesBothFamilies ? .ipv6 : .ipv4
    }

    /// Returns the connectivity problems that would arise if the given peer listened on these
    /// addresses.
    ///
    /// Each problem is one sentence that explains why some peers could not reach each other.
    package func connectivityProblems(
        of id: NodeID, in configuration: ClusterConfiguration,
        lookUp: (PeerAddress) -> [SocketAddress]
    ) -> [String] {
        let problems = configuration.addressProblems { peer in
            let known = addresses.filter { !$0.isWildcard }
            let isFound = peer.id == id && peer.address.mayResolveDifferently
            return isFound && !known.isEmpty ? known : lookUp(peer.address)
        }
        guard !problems.isEmpty, let own = configuration.peer(id)?.address,
            own.mayResolveDifferently,
            addresses.allSatisfy(\.isLoopback)
        else { return problems }
        return problems + [
            "\(own.host) is \(addresses[0].hostText) on this machine, which has no address that reaches "
                + "the others: see /etc/hosts and ip route"
        ]
    }
}

extension PeerAddress {
    /// Whether the host is a name that other machines may resolve to a different address than this
    /// machine does.
    var mayResolveDifferently: Bool { isName && !isLocalhost }
}

/// Chooses a peer's listen addresses from its machine's interfaces and routes, without making any
/// system calls.
struct ListenAddressSelector {
    /// The resolved addresses of the `--listen` option, or `nil` if the option was not given.
    var listening: [SocketAddress]?
    /// The peer's address in the cluster file, as this machine resolves it.
    var own: [SocketAddress]
    /// Whether the cluster file gives this peer a host name, which other machines may resolve
    /// differently.
    var hasHostName: Bool
    /// The addresses of all network interfaces of this machine, with port 0.
    var machineAddresses: [SocketAddress]
    /// The source addresses of this machine's routes to the other peers, with port 0.
    var routes: [SocketAddress]
    /// Whether the peer has been listening without hearing from any other peer.
    var isAlone: Bool

    /// The addresses to listen on, with the most likely one first and any wildcard address last.
    ///
    /// The array is empty if no address is known.
    var selectedAddresses: [SocketAddress] {
        guard let listening = listening?.first else { return candidateAddresses(isAlone: isAlone) }
        guard listening.isWildcard else { return [listening] }
        // The other peers accept this peer's datagrams only from the address that they know it by,
        // so a wildcard alone is not enough.
        let here = candidateAddresses(isAlone: true).filter {
            !$0.isWildcard && $0.port == listening.port && $0.isLocal(among: machineAddresses)
        }
        return here + [listening]
    }

    /// Returns the addresses that the other peers may use to reach this peer, the most likely one
    /// first.
    private func candidateAddresses(isAlone: Bool) -> [SocketAddress] {
        guard let first = own.first else { return [] }
        let routes = routes.map { $0.withPort(first.port) }
        let here = own.filter { $0.isLocal(among: machineAddresses) }
        guard hasHostName, !routes.isEmpty, let any = here.first else { return [first] }
        // The name resolves to the source address of a route to the other peers, so they use it
        // too.
        if let certain = here.first(where: routes.contains) { return [certain] }
        // If the name resolves only to a loopback or link-local address, as on Debian, the other
        // peers may use the source address of any route to them.
        guard let real = here.first(where: { !$0.isLoopback && !$0.isLinkLocal }) else {
            return routes + [any]
        }
        // The other peers may resolve the name to an address of the other family.
        guard routes.contains(where: { $0.family == real.family }) else { return routes + [real] }
        // The other peers usually resolve the name to this address too. If they are silent, they
        // may be using the source address of one of the routes instead.
        return isAlone ? [real] + routes : [real]
    }
}

package import RaftPOSIX
internal import RaftCommandLine

/// This machine's addresses and interfaces at one moment, and what they mean for floating addresses.
///
/// An instance asks the kernel for each fact only once, so use one instance for a whole pass over
/// the floating addresses. If each of 1,000 addresses read the list of all 1,000, a renewal would
/// take longer than their lifetime. Like every ``RoutingSocket`` request, a first use can block.
package final class LocalNetwork {
    private var routing: RoutingSocket?
    private var knownFamilies: Set<SocketAddress.Family> = []
    private var byAddress: [SocketAddress: [InterfaceAddress]] = [:]
    private var bySubnet: [Subnet: [InterfaceAddress]] = [:]
    /// The prefix lengths that occur in `bySubnet`, the longest first.
    private var prefixes: [Int] = []
    private var interfaces: [InterfaceKey: NetworkInterface] = [:]

    private struct InterfaceKey: Hashable {
        let name: String?
        let index: UInt32
    }

    /// Creates an instance that uses the given socket, or opens one when it first needs it.
    package init(_ routing: RoutingSocket? = nil) { self.routing = routing }

    // MARK: Where an address belongs

    /// Determines the interface and prefix length with which to add an address on this machine.
    ///
    /// - Throws: ``ResourceError`` if this machine lacks the interface or the network.
    package func placement(of floating: FloatingAddress) throws(ResourceError)
        -> FloatingAddress.InterfaceAndPrefix
    {
        try readAddresses(like: floating)
        let nearest = neighbour(of: floating)
        guard floating.interface != nil || nearest != nil else {
            throw ResourceError("no interface has a network that contains \(floating.host)")
        }
        let index = floating.interface == nil ? nearest?.interface ?? 0 : 0
        guard let found = try interface(named: floating.interface, index: index, for: floating)
        else {
            let name = floating.interface ?? "for \(floating.host)"
            throw ResourceError("there is no interface \(name.printable)")
        }
        // If the interface already has the network, the address is added as /32 or /128. With the
        // network's prefix, it could become the primary address. It would then be the source of
        // outgoing traffic, and removing it would also remove the machine's own address.
        let hasNetwork = neighbour(of: floating) { $0.interface == found.index } != nil
        let prefix = hasNetwork ? floating.bitWidth : floating.prefix ?? floating.bitWidth
        return FloatingAddress.InterfaceAndPrefix(interface: found, prefix: prefix)
    }

    /// Returns why this machine cannot serve clients at an address, or `nil` if it can.
    package func problem(with floating: FloatingAddress) -> String? {
        do { return try placement(of: floating).problem } catch { return "\(error)" }
    }

    /// Returns whether an address is the broadcast address of its IPv4 network, which is the
    /// network's last address.
    ///
    /// A /31 network has no broadcast address (RFC 3021).
    package func isBroadcast(_ floating: FloatingAddress) -> Bool {
        guard floating.address.family == .ipv4 else { return false }
        try? readAddresses(like: floating)
        let bits = floating.address.hostBytes.reduce(0) { $0 << 8 | UInt32($1) }
        let length = neighbour(of: floating)?.prefix ?? floating.prefix ?? 32
        return length < 31 && length + (~bits).trailingZeroBitCount >= 32
    }

    // MARK: Whether this machine has an address

    /// Returns an entry for each interface that has the address, no matter which program added it.
    package func assignments(of floating: FloatingAddress) -> [InterfaceAddress] {
        try? readAddresses(like: floating)
        return byAddress[floating.address] ?? []
    }

    /// Returns whether an address is assigned to any interface of this machine.
    package func has(_ floating: FloatingAddress) -> Bool { !assignments(of: floating).isEmpty }

    /// Returns whether an address is assigned with a limited lifetime, for example by another
    /// `raftd` or by DHCP.
    package func hasWithLifetime(_ floating: FloatingAddress) -> Bool {
        assignments(of: floating).contains { !$0.isPermanent }
    }

    /// Returns whether this machine depends on an address to reach the given peers.
    ///
    /// That is the case if the address is assigned here, and the machine has no other address to
    /// reach them from.
    package func needs(_ floating: FloatingAddress, toReach peers: [SocketAddress]) -> Bool {
        guard let own = assignments(of: floating).first, !own.address.isLoopback,
            neighbour(of: floating, where: { !$0.address.isLoopback }) == nil
        else { return false }
        let hasOtherAddress = byAddress.values.joined().contains {
            $0 != own && $0.address.family == own.address.family && !$0.address.isLoopback
        }
        return peers.contains(where: own.networkContains) || own.isPermanent && !hasOtherAddress
    }

    // MARK: What an address shares with others

    /// Returns whether an IPv6 address has a subnet to which no permanent address brings a route.
    func needsRoute(for assigned: InterfaceAddress) -> Bool {
        assigned.address.family == .ipv6 && assigned.prefix < 128
            && !sharingSubnet(with: assigned).contains {
                $0.isPermanent && $0.address != assigned.address
            }
    }

    /// Returns whether an IPv4 address is the primary one of several in its subnet.
    func hasSecondaries(_ assigned: InterfaceAddress) -> Bool {
        guard assigned.address.family == .ipv4 else { return false }
        // The kernel lists the primary address first.
        let sharing = sharingSubnet(with: assigned)
        return sharing.first == assigned && sharing.count > 1
    }

    /// Returns the addresses that have the same subnet and interface, including the given one.
    private func sharingSubnet(with assigned: InterfaceAddress) -> some Collection<InterfaceAddress>
    {
        bySubnet[Subnet(of: assigned.address, prefix: assigned.prefix), default: []].lazy
            .filter { $0.interface == assigned.interface }
    }

    // MARK: The kernel's lists

    /// Looks up an interface by its name, or by its index if `name` is `nil`.
    ///
    /// An error names `floating` as the reason for the request.
    package func interface(
        named name: String? = nil, index: UInt32, for floating: FloatingAddress
    ) throws(ResourceError) -> NetworkInterface? {
        let key = InterfaceKey(name: name, index: index)
        if let known = interfaces[key] { return known }
        interfaces[key] = try askKernel(for: floating) { routing throws(SystemError) in
            try routing.lookUpInterface(named: name, index: index)
        }
        return interfaces[key]
    }

    /// Records an address that the caller has just added to an interface.
    func insert(_ assigned: InterfaceAddress) {
        byAddress[assigned.address, default: []].append(assigned)
        bySubnet[Subnet(of: assigned.address, prefix: assigned.prefix), default: []]
            .append(assigned)
        guard !prefixes.contains(assigned.prefix) else { return }
        prefixes = (prefixes + [assigned.prefix]).sorted(by: >)
    }

    /// Returns another address of this machine, whose subnet is the narrowest to contain `floating`.
    private func neighbour(
        of floating: FloatingAddress, where isWanted: (InterfaceAddress) -> Bool = { _ in true }
    ) -> InterfaceAddress? {
        for prefix in prefixes where prefix < floating.bitWidth {
            let found = bySubnet[Subnet(of: floating.address, prefix: prefix)]?.first {
                $0.address != floating.address && isWanted($0)
            }
            if let found { return found }
        }
        return nil
    }

    /// Reads the addresses in the family (IPv4 or IPv6) of `floating`, unless they are known.
    private func readAddresses(like floating: FloatingAddress) throws(ResourceError) {
        let family = floating.address.family
        guard !knownFamilies.contains(family) else { return }
        let found = try askKernel(for: floating) { routing throws(SystemError) in
            try routing.addresses(family)
        }
        knownFamilies.insert(family)
        for assigned in found { insert(assigned) }
    }

    private func askKernel<Reply>(
        for floating: FloatingAddress, _ request: (RoutingSocket) throws(SystemError) -> Reply
    ) throws(ResourceError) -> Reply {
        try ResourceError.wrappingSystemErrors(for: floating.host) { () throws(SystemError) in
            let socket = if let routing { routing } else { try RoutingSocket() }
            routing = socket
            return try request(socket)
        }
    }
}

internal import Raft
internal import RaftCommandLine
package import RaftGuard
internal import RaftPOSIX

/// Adds, announces and removes the floating IP addresses of this machine.
///
/// The guard decides when to do so, and this class makes the system calls. Each operation takes
/// one or two calls per address, and starts no process. `raftd` has an instance of its own, to remove the
/// addresses if the guard fails.
///
/// The addresses are added with a lifetime of a few seconds, which the guard keeps renewing with
/// ``addOrRenew(pausingAfter:)``. So the kernel removes them even if `raftd` and its guard are both
/// killed.
package final class FloatingAddressDriver {
    private let addresses: [FloatingAddress]
    private let routing: RoutingSocket
    private let ethernetSocket: EthernetSocket?
    private let interfaceWatch: InterfaceMonitor?

    /// The addresses as they were last added, in the order of `addresses`, or an empty list.
    private var held: [AddedAddress] = []

    private var pausedPass: Pass?

    /// The indices of the addresses that were found expired since the last report about that.
    private var expired: Set<Int> = []
    private var nextExpiryReport = Instant.zero

    /// The shortest time between two such reports, which keeps the log readable.
    private static let expiryReportInterval = Duration.seconds(10)

    /// The progress of adding or renewing all addresses once.
    private struct Pass {
        let network: LocalNetwork
        var added: [AddedAddress] = []
        var isNew = false
    }

    private typealias AddedAddress = (
        address: InterfaceAddress, placement: FloatingAddress.InterfaceAndPrefix, expiry: Instant
    )

    /// Opens the sockets that are needed to manage the given addresses.
    ///
    /// Announcing an address needs a raw Ethernet socket, which is kept open only if `announces` is
    /// true. `raftd` itself does without it, because closing that socket would delay its exit, and
    /// thus a hand-over, by 10 ms.
    ///
    /// - Throws: ``ResourceError`` if this process lacks the necessary capabilities.
    package init(_ addresses: [FloatingAddress], announces: Bool) throws(ResourceError) {
        self.addresses = addresses
        routing = try ResourceError.wrappingSystemErrors(for: "--floating-ip", RoutingSocket.init)
        let capabilities = FloatingAddress.capabilities
        guard routing.mayChangeAddresses, let socket = try? EthernetSocket() else {
            throw ResourceError(
                "--floating-ip needs the rights to add and to announce an address: run raftd as "
                    + "root, or give its unit AmbientCapabilities=\(capabilities) and "
                    + "CapabilityBoundingSet=\(capabilities)")
        }
        self.ethernetSocket = announces ? socket : nil
        interfaceWatch =
            announces
            ? try ResourceError.wrappingSystemErrors(for: "--floating-ip", InterfaceMonitor.init)
            : nil
    }

    /// The file descriptor to wait on before calling ``needsRenewal()``.
    ///
    /// The value is `nil` while no address is held.
    package var descriptor: CInt? { held.isEmpty ? nil : interfaceWatch?.descriptor }

    /// Returns whether the kernel has reported that an address has disappeared, or that its
    /// interface or network has changed.
    package func needsRenewal() -> Bool {
        guard !held.isEmpty, interfaceWatch?.drainNotifications() == true else { return false }
        let network = LocalNetwork(routing)
        return zip(addresses, held).contains { floating, held in
            !network.assignments(of: floating).contains(held.address)
                || (try? network.placement(of: floating)) != held.placement
        }
    }

    /// Whether ``addOrRenew(pausingAfter:)`` has paused, and must be called again.
    package var isRenewing: Bool { pausedPass != nil }

    /// Adds the floating addresses or renews their lifetime, and returns the outcome as an input
    /// for the guard.
    ///
    /// The kernel can take half a second to renew 1,000 IPv6 addresses, and the guard must meet its
    /// deadlines meanwhile. So a renewal pauses after the given time and returns `nil`, and the next
    /// call continues it. The first addition never pauses.
    package func addOrRenew(pausingAfter limit: Duration = .milliseconds(5)) -> GuardInput? {
        var pass = pausedPass.take() ?? Pass(network: LocalNetwork(routing))
        let pauseTime = Instant.now + limit
        while pass.added.count < addresses.count {
            do { try addNextAddress(in: &pass) } catch { return .addressRefused("\(error)") }
            if !held.isEmpty, pass.added.count < addresses.count, Instant.now >= pauseTime {
                pausedPass = pass
                return nil
            }
        }
        held = pass.added
        return .addressHeld(isNew: pass.isNew)
    }

    private func addNextAddress(in pass: inout Pass) throws(ResourceError) {
        let floating = addresses[pass.added.count]
        let last = held.isEmpty ? nil : held[pass.added.count]
        let placement = try pass.network.placement(of: floating)
        let index = placement.interface.index
        // An existing address keeps its prefix length. With another length, the kernel would add an
        // IPv4 address a second time.
        let known = pass.network.assignments(of: floating).first { $0.interface == index }
        // The prefix does not get shorter, because a missing network may return, and the floating
        // address must not become its primary address.
        let prefix = known?.prefix ?? max(placement.prefix, last?.address.prefix ?? 0)
        let address = InterfaceAddress(
            floating.address, prefix: prefix, on: index, isPermanent: false)
        if let known { protectSecondaries(of: known, in: pass.network) }
        try addAddress(address, to: placement.interface)
        // The address may bring the network of those that follow.
        if known == nil { pass.network.insert(address) }
        // An IPv4 address brings the route for its own prefix, and an IPv6 address brings none.
        if placement.prefix < prefix || pass.network.needsRoute(for: address) {
            // This fails while the interface is down, which `raftd` reports separately.
            try? routing.addRoute(
                from: address, prefix: min(placement.prefix, prefix),
                forSeconds: GuardPlan.addressLifetime)
        }
        // During a slow pass, an address can expire after the network was read.
        if let last, known == nil || Instant.now > last.expiry { expired.insert(pass.added.count) }
        pass.added.append((address, placement, .now + .seconds(GuardPlan.addressLifetime)))
        // If the interface has changed, for example by regaining its carrier, the neighbours may
        // have missed the announcements.
        if known == nil || last?.placement.interface != placement.interface { pass.isNew = true }
    }

    /// Keeps the machine's other addresses from disappearing together with this one.
    ///
    /// Suppose that keepalived has added 10.0.1.99/24 before DHCP adds 10.0.1.11/24. The machine's
    /// own address is then a secondary one, and would end when 10.0.1.99 expires or is removed.
    private func protectSecondaries(of address: InterfaceAddress, in network: LocalNetwork) {
        if network.hasSecondaries(address) {
            try? routing.promoteSecondaries(on: address.interface)
        }
    }

    private func addAddress(
        _ address: InterfaceAddress, to interface: NetworkInterface
    ) throws(ResourceError) {
        do {
            try routing.add(address, forSeconds: GuardPlan.addressLifetime)
        } catch {
            throw ResourceError(
                "\(address.address.hostText) cannot be added to \(interface.name.printable): "
                    + "\(error.number)")
        }
    }

    /// Returns a report about the addresses that had to be added again, if one is due.
    package func takeExpiryReport() -> GuardReport? {
        guard !isRenewing, let first = expired.min(), Instant.now >= nextExpiryReport else {
            return nil
        }
        defer { expired = [] }
        nextExpiryReport = .now + Self.expiryReportInterval
        return .addressesExpired(count: UInt32(expired.count), first: addresses[first].host)
    }

    /// Announces the floating addresses to the local network.
    ///
    /// A failure to send is ignored, like a lost frame. The order is random, because a router that
    /// limits ARP drops the end of a burst, and would otherwise miss the same addresses each time.
    package func announce() {
        var generator = SystemGenerator()
        let ipv6Interfaces = held.filter { $0.address.address.family == .ipv6 }
            .map(\.placement.interface)
        let routers = Set(ipv6Interfaces).filter(\.forwardsIPv6)
        for (held, placement, _) in held.shuffled(using: &generator) {
            let interface = placement.interface
            guard let hardwareAddress = interface.hardwareAddress else { continue }
            let frame = AddressResolutionFrames(about: held.address, from: hardwareAddress)
                .announcement(isRouter: routers.contains(interface))
            try? ethernetSocket?.send(frame, through: interface.index)
        }
    }

    /// Removes the floating addresses from this machine, even if another program has added them.
    ///
    /// There is one exception: an address is kept if it is permanently assigned to an interface
    /// other than the one that `raftd` would use. It may be the machine's only address.
    ///
    /// A failed removal is ignored, because an address that `raftd` has added expires by itself.
    package func release() {
        held = []
        pausedPass = nil
        let network = LocalNetwork(routing)
        for floating in addresses {
            for found in network.assignments(of: floating) {
                let isOwn =
                    !found.isPermanent
                    || (try? network.placement(of: floating))?.interface.index == found.interface
                guard isOwn else { continue }
                protectSecondaries(of: found, in: network)
                try? routing.remove(found)
            }
        }
    }
}

extension NetworkInterface {
    fileprivate var forwardsIPv6: Bool {
        let setting = try? FileUtilities.read(
            "/proc/sys/net/ipv6/conf/\(name)/forwarding", atMost: 1)
        return setting.map { $0 != [UInt8(ascii: "0")] } ?? false
    }
}

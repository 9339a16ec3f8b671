internal import RaftCommandLine
package import RaftGuard
internal import RaftPOSIX

/// Adds the floating addresses to this machine, announces them, and removes them.
///
/// Each of these takes a few system calls, and starts no process.
package final class AddressHolder {
    private let addresses: [FloatingAddress]
    private let routing: RoutingSocket
    private let frames: FrameSocket?
    private let changes: InterfaceWatch?

    /// The addresses as they were added last, and the place of each.
    private var held: [Held] = []

    private typealias Held = (address: InterfaceAddress, place: FloatingAddress.Placement)

    /// Opens the sockets.
    ///
    /// Only a holder that `announces` keeps its socket for frames. That socket would delay the death
    /// of the daemon by 10 ms, and with it the hand-over.
    ///
    /// - Throws: ``ResourceProblem``, if this process lacks the rights.
    package init(_ addresses: [FloatingAddress], announces: Bool) throws(ResourceProblem) {
        self.addresses = addresses
        routing = try ResourceProblem.calling(for: "--floating-ip", RoutingSocket.init)
        let rights = FloatingAddress.capabilities
        guard routing.mayChangeAddresses, let frames = try? FrameSocket() else {
            throw ResourceProblem(
                "--floating-ip needs the rights to add and to announce an address: run raftd as "
                    + "root, or give its unit AmbientCapabilities=\(rights) and "
                    + "CapabilityBoundingSet=\(rights)")
        }
        self.frames = announces ? frames : nil
        changes =
            announces ? try ResourceProblem.calling(for: "--floating-ip", InterfaceWatch.init) : nil
    }

    /// The descriptor to wait on before ``isDisturbed()``; `nil` while no address is held.
    package var descriptor: CInt? { held.isEmpty ? nil : changes?.descriptor }

    /// Whether the kernel has reported a change that calls for a renewal.
    package func isDisturbed() -> Bool {
        guard !held.isEmpty, changes?.reset() == true else { return false }
        return zip(addresses, held).contains { floating, held in
            let present = (try? floating.present(routing)) ?? []
            return !present.contains(held.address)
                || (try? floating.place(among: present, routing)) != held.place
        }
    }

    /// Adds the addresses, or renews them; returns the outcome for the guard.
    package func hold() -> GuardInput {
        var isNew = false
        var added: [Held] = []
        do throws(ResourceProblem) {
            for floating in addresses {
                let present = try floating.present(routing)
                let place = try floating.place(among: present, routing)
                let index = place.interface.index
                // With another prefix, the kernel would add an IPv4 address a second time.
                let known = present.first {
                    $0.address == floating.address && $0.interface == index
                }
                // A network that has gone may return, so the address must not become its primary one.
                let last = held.first { $0.address.address == floating.address }
                let prefix = known?.prefix ?? max(place.prefix, last?.address.prefix ?? 0)
                let address = InterfaceAddress(
                    floating.address, prefix: prefix, on: index, isPermanent: false)
                try add(address, to: place.interface)
                if place.prefix < prefix {
                    // This fails while the interface is down, which the daemon reports.
                    try? routing.addRoute(
                        from: address, prefix: place.prefix, forSeconds: GuardPlan.addressLifetime)
                }
                added.append((address, place))
                // The neighbours have heard nothing if the interface had no carrier.
                isNew = isNew || known == nil || last?.place.interface != place.interface
            }
        } catch {
            return .addressRefused("\(error)")
        }
        held = added
        return .addressHeld(isNew: isNew)
    }

    private func add(
        _ address: InterfaceAddress, to interface: NetworkInterface
    ) throws(ResourceProblem) {
        do {
            try routing.add(address, forSeconds: GuardPlan.addressLifetime)
        } catch {
            throw ResourceProblem(
                "\(address.address.hostText) cannot be added to \(interface.name.printable): "
                    + "\(error.number)")
        }
    }

    /// Announces the addresses; a failure counts as a lost frame.
    package func announce() {
        for (held, place) in held {
            let interface = place.interface
            guard let own = interface.hardwareAddress else { continue }
            let frame = NeighbourFrames(about: held.address, from: own)
                .announcement(isRouter: held.address.family == .ipv6 && interface.forwardsIPv6)
            try? frames?.send(frame, through: interface.index)
        }
    }

    /// Removes the addresses, even if another program has added them.
    ///
    /// A permanent address stays unless it is on the interface of the floating one, because it may
    /// be this machine's only address. If the removal fails, the address still expires.
    package func release() {
        held = []
        for floating in addresses {
            let present = (try? floating.present(routing)) ?? []
            for found in present where found.address == floating.address {
                let isOwn =
                    !found.isPermanent
                    || (try? floating.place(among: present, routing))?.interface.index
                        == found.interface
                if isOwn { try? routing.remove(found) }
            }
        }
    }
}

extension NetworkInterface {
    fileprivate var forwardsIPv6: Bool {
        let setting = try? WholeFile.read("/proc/sys/net/ipv6/conf/\(name)/forwarding", atMost: 1)
        return setting.map { $0 != [UInt8(ascii: "0")] } ?? false
    }
}

internal import Raft
internal import RaftCommandLine
package import RaftPOSIX

/// A virtual network interface, such as WireGuard's, through which this peer reaches the others.
///
/// At a shutdown, systemd stops units in the reverse order of their start. Suppose that nothing
/// orders the peer after `wg-quick@wg0`, and that the leader reboots. The tunnel stops at once, the
/// lease runs out 3 s later, and a service that needs 6 s to save is killed.
package struct Tunnel {
    let interface: String

    /// Returns whether an interface is a tunnel.
    ///
    /// `readAttribute` returns the text of a file in the interface's folder in `/sys/class/net`.
    static func isTunnel(readAttribute: (String) -> String?) -> Bool {
        // IPIP, IPv6 tunnels, SIT, GRE, GRE over IPv6, and links without a header (`if_arp.h`).
        let types = ["768", "769", "776", "778", "823", "65534"]
        let kinds = ["DEVTYPE=vxlan", "DEVTYPE=geneve"]
        let lines = ["type", "uevent"].compactMap(readAttribute).flatMap {
            $0.split(separator: "\n")
        }
        return readAttribute("tun_flags") != nil
            || lines.map(String.init).contains(where: (types + kinds).contains)
    }

    /// Returns the active units that are named after the interface, such as `wg-quick@wg0`.
    private func units(among activeUnits: [String]) -> [String] {
        // A cluster may have the name of its tunnel.
        activeUnits.filter { $0.hasSuffix("@\(interface).service") && !$0.hasPrefix("raft") }
    }

    /// Returns the tunnel's units that the peer can be ordered after.
    ///
    /// A unit that starts after the peer is left out. The two would form a cycle, which systemd
    /// breaks at boot by starting only one of them.
    func unitsToStartFirst(peer: String, activeUnits: [String], properties: (String) -> BusValue)
        -> [String]
    {
        let later = [peer, "multi-user.target", "graphical.target"]
        return units(among: activeUnits).filter {
            !properties($0)["After"].texts.contains(where: later.contains)
        }
    }

    /// Returns a warning if systemd may stop the tunnel before the peer.
    func orderWarning(peer: String, activeUnits: [String], properties: (String) -> BusValue)
        -> String?
    {
        let earlier = properties(peer)["After"].texts
        let risk =
            "the peers talk through the tunnel \(interface.printable). If it stops first at a "
            + "shutdown, the service is killed before it has finished stopping"
        let edit = "run systemctl edit \(peer.shellQuoted), and add under [Unit]: After="
        guard let unit = units(among: activeUnits).first else {
            // The packaged unit is ordered after no other services than systemd's own.
            let isOrderedByHand = earlier.contains {
                $0.hasSuffix(".service") && !$0.hasPrefix("systemd-")
            }
            return isOrderedByHand ? nil : "\(risk). If a unit brings the tunnel up, \(edit)UNIT"
        }
        let isOrdered = properties(unit)["Before"].texts.contains {
            $0 == peer || $0 == "network.target" || earlier.contains($0)
        }
        return isOrdered || earlier.contains(unit)
            ? nil : "\(risk). On every machine, \(edit)\(unit)"
    }
}

extension Tunnel {
    /// Returns the tunnels whose addresses this machine uses to reach the given peers.
    package static func all(leadingTo peers: [SocketAddress]) -> [Tunnel] {
        guard let routing = try? RoutingSocket() else { return [] }
        let names = peers.compactMap(\.localSourceAddress).compactMap { source -> String? in
            let assigned = (try? routing.addresses(source.family)) ?? []
            guard let own = assigned.first(where: { $0.address.hostBytes == source.hostBytes })
            else { return nil }
            return try? routing.lookUpInterface(named: nil, index: own.interface)?.name
        }
        return Set(names).sorted()
            .filter { name in isTunnel { UnitWarnings.readText(of: "/sys/class/net/\(name)/\($0)") }
            }
            .map(Tunnel.init)
    }

    /// Returns a warning if this machine's systemd may stop the tunnel before the peer.
    package func orderWarning(for peer: PeerUnit) -> String? {
        orderWarning(
            peer: peer.name.description, activeUnits: Self.readActiveUnits(),
            properties: UnitWarnings.readProperties)
    }

    /// Returns the tunnel's units on this machine that the peer can be ordered after.
    package func unitsToStart(before peer: PeerUnit) -> [String] {
        unitsToStartFirst(
            peer: peer.name.description, activeUnits: Self.readActiveUnits(),
            properties: UnitWarnings.readProperties)
    }

    private static func readActiveUnits() -> [String] {
        let entries = SystemdConnection.value(of: .managerMethodCall("ListUnits")).list
        return entries.filter { $0[3].text == "active" }.map { $0[0].text }.sorted()
    }
}

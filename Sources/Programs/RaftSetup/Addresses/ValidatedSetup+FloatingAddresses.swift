internal import RaftClient
internal import RaftConfiguration
internal import RaftControlKit
internal import RaftPOSIX
internal import RaftResources
internal import RaftWire

// A running peer ignores a floating address that a lookup returns. `init` and `update` are stricter,
// because a conflict that exists before the cluster has ever held the address is real.
extension ValidatedSetup {
    /// Throws if a new floating address is already in use, on this machine or on another one.
    ///
    /// Addresses that the cluster itself uses are not checked. These are the addresses in `old`,
    /// and those that the peers report in `view`. The two can differ, because a peer keeps a
    /// removed address until it is restarted.
    func checkFloatingIPsAreUnused(
        exceptThoseOf old: ServiceDefinition, _ view: ClusterView, isOnFinalNetwork: Bool
    )
        throws
    {
        let reported = view.reports.compactMap(\.command?.addresses).flatMap {
            $0.split(separator: " ").map(String.init)
        }
        let clusterAddresses = Set(old.options.addresses.map(\.host) + reported)
        let newAddresses = files.service.options.addresses.filter {
            !clusterAddresses.contains($0.host)
        }
        try checkThatNoName(resolvesTo: newAddresses)
        // A witness, or a machine that is yet to move, may be on another network, where it cannot
        // test the address.
        let mustReachAddresses = service == files.service && isOnFinalNetwork
        let network = LocalNetwork()
        let testable = newAddresses.filter {
            mustReachAddresses || network.problem(with: $0) == nil
        }
        if let own = testable.first(where: network.has) {
            throw CommandError("this machine has \(own.host) already")
        }
        if let conflict = try AddressProbe(testable).findConflict() {
            throw CommandError(
                "another machine (\(conflict.hardwareAddress)) has \(conflict.address.host) already"
            )
        }
    }

    /// Throws if a machine's name resolves to one of the given floating addresses, which are new.
    func checkThatNoName(resolvesTo floatingAddresses: [FloatingAddress]) throws {
        guard !floatingAddresses.isEmpty else { return }
        let names = configuration.peers.map(\.address)
        var resolver = try NameResolver(names)
        try resolver.waitUntilDeadline(for: names)
        for floating in floatingAddresses {
            let owner = configuration.peers.first { peer in
                resolver.addresses(of: peer.address).contains { $0.host == floating.address.host }
            }
            guard let owner else { continue }
            throw CommandError(
                "\(floating.conflictError(with: owner.id))", status: .badConfiguration)
        }
    }

    /// Throws if the service has a floating address, and a name comes from multicast DNS.
    ///
    /// avahi publishes the floating address under the leader's name, and the other machines may then
    /// get no other address for the leader. The `accepted` names are in use with a floating address
    /// already.
    func checkThatNoNameIsMulticast(except accepted: [PeerAddress] = []) throws {
        guard !files.service.options.addresses.isEmpty else { return }
        for address in configuration.peers.map(\.address)
        where address.isLinkLocalName && !accepted.contains(where: { $0.host == address.host }) {
            let script = ["-c", Self.multicastTestScript, "sh", address.host]
            guard try CompletedProgram(running: "sh", script).hasSucceeded else { continue }
            throw CommandError(
                "\(address.host) comes from multicast DNS, which would answer with the floating "
                    + "address while that machine leads; use the machines' IP addresses instead of "
                    + "their names, or put the names into /etc/hosts on every machine",
                status: .badConfiguration)
        }
    }

    /// A shell script that succeeds if its argument is resolved by nss-mdns or by the multicast DNS
    /// of systemd-resolved.
    private static let multicastTestScript = #"""
        set -f
        getent -s files ahosts "$1" && exit 1
        for source in $(sed -n 's/#.*//; s/^hosts://p' /etc/nsswitch.conf); do
            case $source in mdns*) getent -s "$source" ahosts "$1" && exit 0 ;; esac
        done
        resolvectl query --protocol=mdns --synthesize=no "$1"
        """#
}

extension PeerAddress {
    /// Whether the host is in the domain that is reserved for multicast DNS (RFC 6762 §3).
    fileprivate var isLinkLocalName: Bool {
        isName && host.lowercased().split(separator: ".").dropFirst().last == "local"
    }
}

extension ServiceDefinition {
    /// Throws if the service has more IPv6 addresses than a busy machine can renew in time.
    ///
    /// `join` does not ask, because a cluster that has more must still be able to replace a machine.
    func rejectTooManyAddresses() throws {
        let count = options.addresses.count { $0.address.family == .ipv6 }
        let limit = CommandReport.maximumIPv6Addresses
        guard count > limit else { return }
        throw CommandError(
            "\(count) floating IPv6 addresses would expire when the machine is busy; use at most "
                + "\(limit), or route a prefix to one floating address")
    }
}

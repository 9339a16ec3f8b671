import RaftPOSIX
import RaftConfiguration
import RaftDaemon
import RaftResources

// Prepares the resources that `--floating-ip` and `--unit` name.
extension RunOptions {
    /// Looks up the service's systemd units, and opens handles for them and for the floating
    /// addresses.
    ///
    /// - Returns: The daemon's options with the units filled in, and the handles.
    /// - Throws: `ResourceError` or `MissingGateDropInsError`, whose message says what to do.
    func prepareResources() throws -> (DaemonOptions, LeaderResources) {
        if let problem = floatingAddressConflict { throw problem }
        var daemonOptions = daemonOptions
        for unit in try service.units.map(InstalledUnit.init(_:))
        where !daemonOptions.guardOptions.units.map(\.name).contains(unit.name) {
            daemonOptions.guardOptions.units.append(unit)
        }
        let cluster = configuration.cluster
        let ungated = try daemonOptions.guardOptions.units
            .filter { !$0.settings.hasGate(UnitGate($0.name, cluster: cluster)) }
            .map { try GatedUnit($0.name, cluster: cluster) }
        guard ungated.isEmpty else { throw MissingGateDropInsError(units: ungated) }
        return (
            daemonOptions,
            try LeaderResources(daemonOptions.guardOptions, cluster: cluster, id: "\(id)")
        )
    }

    /// An error if a floating IP address is also the address of a peer.
    ///
    /// That peer would lose its address to the leader. The value is `nil` if there is no such
    /// conflict.
    var floatingAddressConflict: ResourceError? {
        guard !service.addresses.isEmpty else { return nil }
        let peers = configuration.peers.flatMap { peer in
            let found = try? resolve(host: peer.address.host, port: peer.address.port)
            return (found ?? []).map { (id: peer.id, address: $0) }
        }
        for floating in service.addresses {
            // This machine's own name may resolve to 127.0.1.1, so also check whether the machine
            // needs the address to reach the other peers.
            let owner =
                peers.first { $0.address.hostBytes == floating.address.hostBytes }?.id
                ?? (floating.isOnlySourceAddress(toReach: peers.map(\.address)) ? id : nil)
            guard let owner else { continue }
            return ResourceError(
                "--floating-ip \(floating.host) is the address of peer \(owner): choose an address "
                    + "that no machine has")
        }
        return nil
    }
}

/// An error that reports systemd units without a gate.
///
/// The gate is the drop-in that keeps a unit from starting without the leader's lease.
struct MissingGateDropInsError: Error, CustomStringConvertible {
    let units: [GatedUnit]

    var description: String {
        units.map(\.gate)
            .map { "\($0.unit) could start without the lease: write the drop-in \($0.dropInPath)" }
            .joined(separator: "; ") + " as below, and run systemctl daemon-reload"
    }

    /// The contents of the drop-in files that the operator has to write, each preceded by a comment
    /// with its path.
    var dropIns: String { units.map { "# \($0.gate.dropInPath)\n\($0.dropIn)" }.joined() }
}

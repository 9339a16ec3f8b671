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
        if let problem = try floatingAddressConflict() { throw problem }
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

    /// Returns an error if a floating IP address is also the address of a peer.
    ///
    /// That peer would lose its address to the leader. A name that resolves to a floating address
    /// proves nothing, because the leader's name may do so. And an error that rests on a lookup may
    /// be transient.
    func floatingAddressConflict() throws(SystemError) -> ResourceError? {
        let peers = configuration.peers.map(\.address)
        let literals = peers.map(\.literal)
        let network = LocalNetwork()
        for floating in service.addresses {
            let listed = literals.firstIndex { $0?.hostBytes == floating.address.hostBytes }
            if let listed { return floating.conflictError(with: configuration.peers[listed].id) }
            if network.needs(floating, toReach: literals.compactMap(\.self)) {
                return floating.conflictError(with: id)
            }
        }
        guard service.addresses.contains(where: network.has) else { return nil }
        var resolver = try NameResolver(peers, addressBook)
        try resolver.waitUntilDeadline(for: peers)
        let resolved = peers.flatMap(resolver.addresses)
        return service.addresses.first { network.needs($0, toReach: resolved) }?
            .conflictError(with: id, mayBeTransient: true)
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

import RaftPOSIX
import RaftConfiguration
import RaftDaemon
import RaftMembers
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
        for floating in service.addresses {
            let listed = configuration.peers.first {
                $0.address.literal?.hostBytes == floating.address.hostBytes
            }
            if let listed { return floating.conflictError(with: listed.id) }
            guard floating.isAssignedLocally else { continue }
            if floating.isOnlySourceAddress(toReach: peers.compactMap(\.literal)) {
                return floating.conflictError(with: id)
            }
            var resolver = try NameResolver(peers, addressBook)
            try resolver.waitUntilDeadline(for: peers)
            if floating.isOnlySourceAddress(toReach: peers.flatMap(resolver.addresses)) {
                return floating.conflictError(with: id, mayBeTransient: true)
            }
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

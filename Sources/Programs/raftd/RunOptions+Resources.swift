import RaftPOSIX
import RaftConfiguration
import RaftDaemon
import RaftResources

// What a peer needs of its machine for `--floating-ip` and `--unit`.
extension RunOptions {
    /// Opens the addresses and units, and returns them with the complete options.
    ///
    /// - Throws: `ResourceProblem` or ``MissingGates``, which says what to do.
    func prepareResources() throws -> (DaemonOptions, HeldResources) {
        if let problem = addressOfPeer { throw problem }
        var options = options
        for unit in try service.units.map(InstalledUnit.init(_:))
        where !options.guarding.units.map(\.name).contains(unit.name) {
            options.guarding.units.append(unit)
        }
        let missing = options.guarding.units.compactMap(missingGate)
        guard missing.isEmpty else { throw MissingGates(gates: missing) }
        let cluster = configuration.cluster
        return (options, try HeldResources(options.guarding, cluster: cluster, id: "\(id)"))
    }

    /// The problem if a floating address is that of a peer, which would lose it to the leader.
    var addressOfPeer: ResourceProblem? {
        guard !service.addresses.isEmpty else { return nil }
        let peers = configuration.peers.flatMap { peer in
            let found = try? resolve(host: peer.address.host, port: peer.address.port)
            return (found ?? []).map { (id: peer.id, address: $0) }
        }
        for floating in service.addresses {
            // This machine's own name may lead to 127.0.1.1.
            let owner =
                peers.first { $0.address.hostBytes == floating.address.hostBytes }?.id
                ?? (floating.isNeeded(toReach: peers.map(\.address)) ? id : nil)
            guard let owner else { continue }
            return ResourceProblem(
                "--floating-ip \(floating.host) is the address of peer \(owner): choose an address "
                    + "that no machine has")
        }
        return nil
    }

    /// The gate of the unit, if systemd has not loaded its drop-in.
    private func missingGate(of unit: InstalledUnit) -> UnitGate? {
        let gate = UnitGate(unit.name, cluster: configuration.cluster)
        return unit.rules.has(gate) ? nil : gate
    }
}

/// Some units could start on a machine without the lease.
struct MissingGates: Error, CustomStringConvertible {
    let gates: [UnitGate]

    var description: String {
        gates.map { "\($0.unit) could start without the lease: write the drop-in \($0.dropInPath)" }
            .joined(separator: "; ") + " as below, and run systemctl daemon-reload"
    }

    /// The drop-ins, each after a comment with its path.
    var dropIns: String { gates.map { "# \($0.dropInPath)\n\($0.dropIn)" }.joined() }
}

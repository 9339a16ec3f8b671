internal import RaftGuard
internal import RaftService

/// The floating address while it is assigned to a simulated machine.
struct SimulatedFloatingAddress: Sendable {
    /// The time at which the kernel removes the address, unless the guard renews it first.
    var expiry: TrueTime
}

// The floating address is the IP address that moves with the leadership. The guard process adds and
// renews it, the daemon removes it if the guard cannot, and the kernel lets it expire.
extension SimulatedCluster {
    /// Adds or renews the floating address on a machine, and returns the result for the guard
    /// process.
    mutating func addOrRenewFloatingAddress(at index: Int) -> GuardInput {
        if isInjecting(.commandEnd), generators.processes.oneIn(32) {
            return .addressRefused("no network")
        }
        if now < peers[index].offlineUntil { return .addressRefused("no network") }
        let isNew = peers[index].address == nil
        // The kernel may be a second late.
        let lifetime = Int64(GuardPlan.addressLifetime) * 1_000_000
        let lateness = generators.processes.number(in: 0...1_000_000)
        assignAddress(to: index, for: lifetime + lateness)
        if isNew { record(.custom(.command, "adds the floating address"), at: index) }
        if isNew, guardPlan.service == .nothing { beginServiceRun(at: index) }
        reportViolations(
            checker.commands.checkAddressHeld(of: index, at: localTime(of: index)), by: index)
        return .addressHeld(isNew: isNew)
    }

    /// Assigns the floating address to a machine until `lifetime` microseconds from now.
    mutating func assignAddress(to index: Int, for lifetime: Int64) {
        let expiry = now + lifetime
        peers[index].address = SimulatedFloatingAddress(expiry: expiry)
        schedule(at: expiry) { cluster in
            if cluster.peers[index].address?.expiry == expiry { cluster.removeAddress(at: index) }
        }
    }

    /// Directs the clients' traffic for the floating address to this machine, if the machine has
    /// that address.
    ///
    /// On a real network, this happens when the machine announces the address or answers a client.
    mutating func directClientsToAddressHolder(at index: Int) {
        guard peers[index].address != nil, neighbourCache != index else { return }
        neighbourCache = index
        record(.custom(.command, "draws the clients of the floating address"), at: index)
    }

    /// Simulates an outage of the network that carries a machine's floating address.
    ///
    /// The machine loses the address, and the network stays down until `end`. A network manager
    /// causes such an outage when it reloads.
    mutating func disconnectFloatingAddressNetwork(at index: Int, until end: TrueTime) {
        peers[index].offlineUntil = end
        removeAddress(at: index)
        handle(.networkChanged(problem: "no network"), at: index)
        schedule(at: end) { $0.handle(.networkChanged(problem: nil), at: index) }
    }

    mutating func removeAddress(at index: Int) {
        guard peers[index].address.take() != nil else { return }
        if guardPlan.service == .nothing { endServiceRun(at: index) }
        record(.custom(.command, "no longer has the floating address"), at: index)
        reportViolations(
            checker.commands.checkAddressRelease(of: index, at: localTime(of: index)), by: index)
    }
}

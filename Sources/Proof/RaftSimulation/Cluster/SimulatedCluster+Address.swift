internal import Raft
internal import RaftGuard
internal import RaftService

/// The floating address on one machine.
struct SimulatedFloatingAddress: Sendable {
    /// When the kernel removes it, unless it is renewed.
    var expiry: TrueTime
}

// The floating address: the guard holds it, the peer removes it in the guard's place, and it expires.
extension SimulatedCluster {
    mutating func holdAddress(at index: Int) -> GuardInput {
        if suffers(.commandEnd), chance.processes.oneIn(32) { return .addressRefused("no network") }
        if now < peers[index].offlineUntil { return .addressRefused("no network") }
        let isNew = peers[index].address == nil
        // The kernel may be a second late.
        let lifetime = Int64(GuardPlan.addressLifetime) * 1_000_000
        let lateness = chance.processes.number(in: 0...1_000_000)
        keepAddress(at: index, for: lifetime + lateness)
        if isNew { record(.told(.command, "adds the floating address"), at: index) }
        report(checker.commands.noteAddress(of: index, at: clock(index)), by: index)
        return .addressHeld(isNew: isNew)
    }

    /// Gives a machine the address for this many microseconds from now on.
    mutating func keepAddress(at index: Int, for lifetime: Int64) {
        let expiry = now + lifetime
        peers[index].address = SimulatedFloatingAddress(expiry: expiry)
        plan(at: expiry) { cluster in
            if cluster.peers[index].address?.expiry == expiry { cluster.removeAddress(at: index) }
        }
    }

    /// Points the clients to a machine that has the address, as an announcement or an answer does.
    mutating func claimAddress(at index: Int) {
        guard peers[index].address != nil, neighbourCache != index else { return }
        neighbourCache = index
        record(.told(.command, "draws the clients of the floating address"), at: index)
    }

    /// Removes the address and its network for a while, as a network manager does when it reloads.
    mutating func loseNetwork(at index: Int, until end: TrueTime) {
        peers[index].offlineUntil = end
        removeAddress(at: index)
        take(.networkChanged(problem: "no network"), at: index)
        plan(at: end) { $0.take(.networkChanged(problem: nil), at: index) }
    }

    mutating func removeAddress(at index: Int) {
        guard peers[index].address.take() != nil else { return }
        record(.told(.command, "no longer has the floating address"), at: index)
        report(checker.commands.noteRelease(of: index, at: clock(index)), by: index)
    }
}

internal import Raft

/// A machine that a hypervisor has paused, so that not even its clocks notice.
struct FrozenMachine: Sendable {
    let index: Int

    /// How long the kernel would still have kept the floating address, in microseconds.
    let addressLifetime: Int64?
}

extension SimulatedCluster {
    /// Longer than any run, in microseconds.
    private static let indefinitely: Int64 = 86_400_000_000

    /// Stops a machine's daemon, guard and clock, and the expiry of its floating address.
    ///
    /// Other processes and the disk finish what they have begun. The daemon and the guard learn of
    /// that when they wake, so for them it takes no time.
    mutating func freeze(_ index: Int) -> FrozenMachine {
        let lifetime = peers[index].address.map { $0.expiry - now }
        peers[index].address?.expiry = .never
        pause(index, for: Self.indefinitely)
        _ = stopGuard(of: index, for: Self.indefinitely)
        peers[index].clock.stop(at: now)
        checker.leases.noteStoppedClock(of: index, in: peers[index].node.durable.term)
        record(.told(.trial, "is paused, and its clock stands still"), at: index)
        return FrozenMachine(index: index, addressLifetime: lifetime)
    }

    /// Lets a frozen machine go on; its daemon and its guard wake in any order within `jitter` µs.
    mutating func thaw(_ machine: FrozenMachine, jitter: Int64) {
        let index = machine.index
        peers[index].clock.resume(at: now)
        record(.told(.trial, "wakes, and its clock goes on"), at: index)
        if let lifetime = machine.addressLifetime { keepAddress(at: index, for: lifetime) }
        plan(after: chance.faults.number(in: 0...jitter)) { $0.resume(index) }
        guard let incarnation = peers[index].guardian?.incarnation else { return }
        plan(after: chance.faults.number(in: 0...jitter)) { $0.resumeGuard(index, incarnation) }
    }
}

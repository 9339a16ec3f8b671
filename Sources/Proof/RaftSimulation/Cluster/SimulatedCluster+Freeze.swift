internal import Raft

/// A virtual machine that its hypervisor has suspended, so that even its clock stands still.
struct FrozenMachine: Sendable {
    let index: Int

    /// The time that the floating address had left before its expiry, in microseconds.
    ///
    /// This is `nil` if the machine did not have the address.
    let addressLifetime: Int64?
}

extension SimulatedCluster {
    /// A duration in microseconds that is longer than any simulation run.
    static let indefinitely: Int64 = 86_400_000_000

    /// Freezes a machine, as a hypervisor does when it suspends a virtual machine.
    ///
    /// The daemon, the guard process and the clock stop, and the floating address does not expire.
    /// Other processes and the disk finish what they have begun. The daemon and the guard see the
    /// results when they wake up. Because the clock has stopped, that work seems to have taken no
    /// time.
    mutating func freeze(_ index: Int) -> FrozenMachine {
        let lifetime = peers[index].address.map { $0.expiry - now }
        peers[index].address?.expiry = .never
        suspendDaemon(index, for: Self.indefinitely)
        _ = suspendGuard(of: index, for: Self.indefinitely)
        peers[index].clock.stop(at: now)
        checker.leases.recordStoppedClock(of: index, in: peers[index].node.durable.term)
        record(.custom(.trial, "is paused, and its clock stands still"), at: index)
        return FrozenMachine(index: index, addressLifetime: lifetime)
    }

    /// Resumes a frozen machine, whose daemon and guard process wake up in random order within
    /// `jitter` microseconds.
    mutating func thaw(_ machine: FrozenMachine, jitter: Int64) {
        let index = machine.index
        peers[index].clock.resume(at: now)
        record(.custom(.trial, "wakes, and its clock goes on"), at: index)
        if let lifetime = machine.addressLifetime { assignAddress(to: index, for: lifetime) }
        schedule(after: generators.faults.number(in: 0...jitter)) { $0.resumeDaemon(index) }
        guard let incarnation = peers[index].guardProcess?.incarnation else { return }
        schedule(after: generators.faults.number(in: 0...jitter)) {
            $0.resumeGuard(index, incarnation)
        }
    }
}

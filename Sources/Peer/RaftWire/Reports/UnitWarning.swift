/// A problem with one of the service's systemd units that a peer either has or does not have.
///
/// A peer finds these when it inspects its units, and sends them in its ``CommandReport``.
package enum UnitWarning: Hashable, Sendable, CaseIterable {
    /// A unit has no working gate, the drop-in that keeps it from starting without the lease.
    case lacksGate
    /// A unit has work outside its control group that nothing would end.
    case unstoppableWork
    /// A unit is certain to leave a container running on a former leader.
    case leavesContainer
    /// A gate either runs as root unnecessarily, or may fail inside the unit's sandbox.
    case outdatedGate
}

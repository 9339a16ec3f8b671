/// A scenario that changes the members of a simulated cluster, either on purpose or through a loss.
///
/// The raw value is the name that appears in summaries and traces.
enum MembershipChangeKind: String, Hashable, Sendable, CaseIterable {
    /// Peer ids are added and removed.
    ///
    /// The new peers may be a majority, and the operator may return to the previous cluster file.
    case ids
    /// A member's disk is replaced by an empty disk.
    case disk
    /// A new machine takes over a member's id, under a new address or under the same host name.
    ///
    /// The old machine may keep running.
    case machine
    /// A member moves to another address and keeps its disk.
    case move
    /// The cluster grows with a cluster file that also changes the keys or the timing.
    case settings
    /// A majority is lost, and the surviving peers recover without it.
    ///
    /// The lost machines then return, possibly after they have been replaced.
    case recovery
    /// Some machines boot without their data volumes, which are mounted again later.
    case volumes
    /// New machines take over the ids of a majority, or of all members, while the old machines keep
    /// running.
    case majority
    /// One survivor continues alone and is then lost, after which another member continues alone.
    case halves
    /// A member discards its damaged log, and the other members are then down for a while.
    case damage
    /// The cluster file is reduced to a drained peer, which must not lead, and is then restored.
    case drained
    /// A wrong template gives each address the id of its neighbour, and the cluster file is then
    /// restored.
    case renumbering

    /// The relative frequency with which this kind of change is chosen, and the minimum number of
    /// members that it needs.
    var selectionRule: (weight: Int, members: Int) {
        switch self {
        case .ids: (10, 1)
        case .disk: (4, 2)
        case .machine: (4, 3)
        case .move, .settings: (1, 1)
        case .recovery: (2, 3)
        case .volumes, .halves, .damage: (1, 2)
        case .majority, .drained, .renumbering: (1, 3)
        }
    }
}

/// A scenario that changes the members of a simulated cluster, either on purpose or through a loss.
///
/// The raw value is the name that appears in summaries and traces.
enum MembershipChangeKind: String, Hashable, Sendable, CaseIterable {
    /// Peer ids are added to and removed from the cluster file.
    ///
    /// The added peers may form a majority. Sometimes the operator reverts the change.
    case ids
    /// A member's disk is replaced by an empty disk.
    case disk
    /// A new machine takes over a member's id, under a new address or under the same host name.
    ///
    /// The old machine may keep running.
    case machine
    /// A member moves to another address and keeps its disk.
    case move
    /// The cluster grows, and the new cluster file also changes the authentication keys or the
    /// timing settings.
    case settings
    /// A majority of the members is lost, and the survivors recover the cluster without them.
    ///
    /// The lost machines then return, possibly after they have been replaced.
    case recovery
    /// Some machines boot without their data volumes, which are mounted again later.
    case volumes
    /// New machines take over the ids of a majority, or of all members, while the old machines keep
    /// running.
    case majority
    /// All members but one are lost, and the survivor continues alone.
    ///
    /// Then the survivor is lost too, and one of the other members comes back and continues alone.
    case halves
    /// A member discards its damaged log, and the other members are then down for a while.
    case damage
    /// The cluster file temporarily lists only one peer, which has been drained (asked not to
    /// lead).
    case drained
    /// The cluster file is temporarily wrong, and gives each peer the id of its neighbour.
    case renumbering

    /// The rule for choosing this kind of change at random.
    ///
    /// `weight` is its relative frequency, and `members` is the smallest cluster size that it
    /// needs.
    var selectionRule: (weight: Int, members: Int) {
        switch self {
        case .ids: (10, 1)
        case .disk: (4, 2)
        case .machine: (4, 3)
        case .move, .settings: (1, 1)
        case .recovery: (2, 3)
        case .volumes: (2, 2)
        case .halves, .damage: (1, 2)
        case .majority, .drained, .renumbering: (1, 3)
        }
    }
}

/// What an operator does to the members, or what happens to them.
///
/// The raw value is the name in a summary and in a trace.
enum ChangeKind: String, Hashable, Sendable, CaseIterable {
    /// Ids come and go; the newcomers may be a majority, and the file may go back.
    case ids
    /// A member gets an empty disk.
    case disk
    /// A new machine gets a member's id, by an address or by a name; the old one may run on.
    case machine
    /// A member's disk moves to another address.
    case move
    /// The cluster grows with a file that also has other keys or another timing.
    case settings
    /// A majority is lost and the rest recovers. The lost machines return, perhaps beside successors.
    case recovery
    /// Some volumes are missing at a boot, and come back.
    case volumes
    /// New machines get the ids of a majority, or of all members, while the old ones run on.
    case majority
    /// Two survivors go on alone, one after the other.
    case halves
    /// A member drops its damaged log, and the others are gone for a while.
    case damage
    /// The members shrink to drained peers, and the file goes back.
    case drained
    /// A template gives each address the id of its neighbour, and the file goes back.
    case renumbering

    /// How often it is drawn, and how many members it needs.
    var demands: (weight: Int, members: Int) {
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

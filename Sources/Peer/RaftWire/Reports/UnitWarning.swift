/// A problem with one of the service's systemd units that a peer either has or does not have.
///
/// A peer finds these when it inspects its units, and sends them in its ``CommandReport``. This
/// table is all that datagrams, the JSON of `raftctl state` and its manual page know about them.
package struct UnitWarning: Hashable, Sendable, CaseIterable {
    let wireKey: String
    package let jsonKey: String

    /// The condition in the words of the manual page, where it follows "true if".
    package let condition: String

    package static let lacksGate = Self(
        wireKey: "lacksGate", jsonKey: "lacksGate",
        condition:
            "a unit has no working gate, the drop-in that keeps it from starting without the lease")

    package static let unstoppableWork = Self(
        wireKey: "unstoppable", jsonKey: "unstoppableWork",
        condition: "a unit has work outside its control group that nothing would end")

    package static let leavesContainer = Self(
        wireKey: "leavesContainer", jsonKey: "leavesContainer",
        condition: "a unit is certain to leave a container running on a former leader")

    /// A gate either runs as root unnecessarily, or may fail inside the unit's sandbox.
    package static let outdatedGate = Self(
        wireKey: "oldGate", jsonKey: "gateOutdated", condition: "a unit's gate should be renewed")

    package static let allCases: [Self] = [
        .lacksGate, .unstoppableWork, .leavesContainer, .outdatedGate,
    ]
}

internal import RaftClient
internal import RaftWire

// The findings about the service's systemd units and their gates.
extension Finding.Code {
    /// A systemd unit lacks a working gate, the drop-in that keeps the unit from starting
    /// without the leader lease.
    package static let gateLost = Finding.Code(
        "gateLost", .outage, detection: .peers(with: .lacksGate)
    ) {
        Sentence(
            "\($0.names) \($0.have) lost the gate of a unit, or the gate does not work, so the unit may run twice",
            remedy: $0.view.isInstalled
                ? "write the gate's drop-in again with \($0.invitations)" : installPrintedGate)
    }

    /// The service can start without the leader lease, because its systemd unit is only a
    /// wrapper.
    ///
    /// The unit that does the real work lacks the drop-in that checks the lease.
    package static let ungatedUnit = Finding.Code(
        "ungatedUnit", .fault, holdsRollout: false,
        detection: .peers(groupedBy: { $0.command?.ungatedUnit })
    ) {
        Sentence(
            "the unit on \($0.names) only pulls in \($0.detail), which has no gate and may run twice",
            remedy: $0.view.isInstalled
                ? "name that unit instead, with \(.setup("update", $0.view.cluster, "--unit", "UNIT"))"
                : "give raftd that unit instead"
        )
    }

    /// A unit's container has a restart policy, has no name, or has nothing that stops it.
    package static let leavesContainer = Finding.Code(
        "leavesContainer", .fault, holdsRollout: false, detection: .peers(with: .leavesContainer)
    ) {
        Sentence(
            "the unit on \($0.names) would leave its container running after a crash or a power cut, so the service would run twice",
            remedy: "run \(.raftdCheck) there to see what to change")
    }

    /// A unit's gate, the systemd drop-in that checks the leader lease, should be rewritten.
    package static let gateOutdated = Finding.Code(
        "gateOutdated", .warning, detection: .peers(with: .outdatedGate)
    ) {
        Sentence(
            "\($0.names) \($0.have) an outdated gate, which may give the service's account root or keep the unit from starting",
            remedy: $0.view.isInstalled
                ? "run \(.setup("update", $0.view.cluster, on: .mentioned)) there; it restarts nothing"
                : installPrintedGate)
    }

    /// Another user could gain root by changing a script, or a path that a unit's gate depends on.
    ///
    /// The gate is the systemd drop-in that checks the leader lease, and here it runs as root.
    package static let gateExposesRoot = Finding.Code(
        "gateExposesRoot", .fault, holdsRollout: false,
        detection: .peers(groupedBy: { $0.command?.pathThatExposesRoot })
    ) {
        Sentence(
            "a script or a gate on \($0.names) runs as root, so a user who can change \($0.detail) can become root",
            remedy:
                "let only root change that path and its directories, or run a script as its owner with systemd-run --uid"
        )
    }

    /// A unit has work outside its control group that nothing would end after a kill.
    package static let unstoppableWork = Finding.Code(
        "unstoppableWork", .warning, causes: [.onSamePeers(.leavesContainer)],
        detection: .peers(with: .unstoppableWork)
    ) {
        Sentence(
            "the unit on \($0.names) starts work outside its control group, which would survive a crash of raftd",
            remedy: "run \(.raftdCheck) there to see what to change")
    }

    /// The advice for a cluster that was set up by hand, where `update` and `join` do not work.
    private static let installPrintedGate: Remedy =
        "run \(.raftdCheck) there with the peer's options, and install the drop-in that it prints"
}

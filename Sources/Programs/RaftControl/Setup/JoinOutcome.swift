internal import Raft
internal import RaftCommandLine

/// What `raftctl join` has done on a machine, and what it leaves to the operator.
struct JoinOutcome {
    let paths: SetupPaths
    let id: NodeID

    /// Whether the new file lists this machine's peer.
    var isListed = true

    /// Whether the peer ran before; otherwise `join` has started it.
    var hasReloaded = false

    /// The changed keys of the file that a reload does not apply.
    var restartKeys: [String] = []

    /// Whether the peer that ran before has other flags or another command.
    var isServiceOutdated = false

    /// Whether the `ExecStart=` of another drop-in counts, and has another service.
    var isOverridden = false

    /// The gates of units that the service no longer has; the running peer may still need them.
    var formerGates: [String] = []

    /// The units of the service that this machine has installed, although it is a witness.
    var blockedUnits: [String] = []

    var sentences: [String] {
        let peer = "peer \(id) of \(paths.name)"
        let done =
            hasReloaded ? "This machine has reloaded \(peer)." : "This machine has started \(peer)."
        let gates = formerGates.map {
            "\($0) blocks a unit that is no longer part of the service; after the peer's restart, "
                + "disable that unit and remove the file."
        }
        let blocked = blockedUnits.map { "\($0) is stopped, and cannot start on this witness." }
        return [done] + [overriding, restart, leaving].compactMap(\.self) + blocked + gates
    }

    private var overriding: String? {
        guard isOverridden else { return nil }
        return "Another drop-in replaces the invitation's flags and command; see systemctl cat "
            + "raftd@\(paths.name)."
    }

    private var restart: String? {
        let changes = restartKeys + (isServiceOutdated && !isOverridden ? ["the service"] : [])
        guard hasReloaded, !changes.isEmpty else { return nil }
        return "The change of \(changes.listed(with: "and")) needs a restart, on one machine at a "
            + "time: systemctl restart raftd@\(paths.name)"
    }

    private var leaving: String? {
        guard !isListed else { return nil }
        return "The file no longer lists this machine. When raftctl members --wait has returned, "
            + "type here: raftctl leave \(paths.name)"
    }
}

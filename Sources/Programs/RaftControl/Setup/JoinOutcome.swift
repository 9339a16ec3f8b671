internal import Raft
internal import RaftCommandLine

/// What `raftctl join` or `update` has done on a machine, and what it leaves to the operator.
struct JoinOutcome {
    let paths: SetupPaths
    let id: NodeID

    /// What sentences call this machine: `db2`, or `peer 2` if the hosts have no names.
    let machine: String

    /// Whether the new file lists this machine's peer.
    var isListed = true

    /// Whether the peer ran before; otherwise `join` has started it.
    var hasReloaded = false

    /// The changed keys of the file that a reload does not apply.
    var restartKeys: [String] = []

    /// Whether the peer that ran before has other flags or another command than its unit.
    var isServiceOutdated = false

    /// Whether the `ExecStart=` of another drop-in counts, and has another service.
    var isOverridden = false

    /// The gates of units that the service no longer has; the running peer may still need them.
    var formerGates: [String] = []

    /// The units of the service that this machine has installed, although it is a witness.
    var blockedUnits: [String] = []

    var isChanged = false

    /// What was removed and added, and the warnings of the check, a sentence each.
    var differences: [String] = [], doubts: [String] = []

    /// Peers with different values for these keys ignore each other, so their order matters.
    private static let timingKeys: Set = ["heartbeatMilliseconds", "electionTimeoutMilliseconds"]

    var needsRestart: Bool { hasReloaded && (isServiceOutdated || !restartKeys.isEmpty) }

    /// What `join` says.
    var sentences: [String] {
        // A file that omits this machine has no name for it.
        let name = isListed ? " as \(machine)" : ""
        let done =
            "This machine has \(hasReloaded ? "reloaded" : "started") raftd@\(paths.name)\(name)."
        return [done] + differences + [restart, leaving].compactMap(\.self) + warnings
    }

    /// What `join --dry-run` says after the steps.
    var forecast: [String] { differences + [restart].compactMap(\.self) + warningsOfChecks }

    /// The warnings that hold even if nothing is changed.
    var warningsOfChecks: [String] {
        [overriding].compactMap(\.self) + doubts.map { "Warning: \($0)." }
    }

    var readiness: String { "The cluster is ready\(needsRestart ? " for that restart" : "")." }

    var warnings: [String] {
        let gates = formerGates.map {
            "\($0) blocks a unit that is no longer part of the service, so that it cannot run twice. "
                + "To free it after the peer's restart, disable that unit and remove the file."
        }
        let blocked = blockedUnits.map { "\($0) is stopped, and cannot start on this witness." }
        return blocked + gates + warningsOfChecks
    }

    private var overriding: String? {
        guard isOverridden else { return nil }
        return "Another drop-in replaces the invitation's flags and command; see systemctl cat "
            + "raftd@\(paths.name)."
    }

    private var restart: String? {
        guard needsRestart else { return nil }
        let changes = restartKeys + (isServiceOutdated ? ["the service"] : [])
        let order =
            restartKeys.contains(where: Self.timingKeys.contains)
            ? "in the order that raftctl update has printed; raftctl state names the next machine."
            : "on one machine at a time, the leader last: systemctl restart raftd@\(paths.name)"
        return "The change of \(changes.listed(with: "and")) needs a restart, \(order)"
    }

    private var leaving: String? {
        guard !isListed else { return nil }
        return
            "\(paths.configuration) no longer lists this machine. When raftctl members --wait has returned, "
            + "type here: raftctl leave \(paths.name)"
    }
}

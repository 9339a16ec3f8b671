internal import Raft
internal import RaftCommandLine
internal import RaftControlKit

/// A summary of what `raftctl join` or `update` changes on this machine, and of what the operator
/// still has to do.
struct SetupOutcome {
    let paths: SetupPaths
    let id: NodeID

    /// The name of this machine in messages, such as `db2`, or `peer 2` if the cluster file has no
    /// host names.
    let machineName: String

    /// This machine's host name or address, quoted for a shell.
    ///
    /// `join` usually runs through `ssh`, so its advice is read on the inviting machine. A command
    /// without the host would act on that machine.
    var host = "MACHINE"

    /// Whether the new cluster file lists this machine's peer.
    var isListed = true

    /// Whether the peer was already running, in which case the command reloads it.
    ///
    /// Otherwise `join` starts the peer, whereas `update` leaves it stopped.
    var wasPeerRunning = false

    /// The changed settings in the cluster file that take effect only after the peer restarts.
    var restartKeys: [String] = []

    /// Whether the command gives this machine another name or address.
    var hasMoved = false

    /// Whether the service's definition in the systemd unit has changed since the running peer was
    /// started.
    var isServiceOutdated = false

    /// Whether another systemd drop-in overrides the `ExecStart=` line from `raftctl`, so that the
    /// peer would run a different service.
    var isOverridden = false

    /// The paths of the gate drop-ins for units that are no longer part of the service.
    ///
    /// A gate keeps a unit from starting without the leader's lease. These gates stay in place,
    /// because the running peer may still need them.
    var formerGates: [String] = []

    /// The former units of a service that is now only an address with a health check.
    ///
    /// That check probably tests them, but their gates keep them from running anywhere.
    var strandedUnits: [String] = []

    /// The service's systemd units that are installed on this machine but must not run, because the
    /// machine is a witness.
    var blockedUnits: [String] = []

    /// Whether the command changes anything on this machine, which `--json` reports as `changed`.
    var isChanged = false

    /// The settings that the command removes, adds or resets, with one line per setting.
    var differences: [String] = []

    /// The line with which `join` says that it has accepted a new health check without a trial.
    var untriedCheckNotice: String?

    /// The warnings of `raftd --check`, with one sentence per element.
    var preflightWarnings: [String] = []

    /// The keys of the cluster file that set the timing.
    ///
    /// Peers with different timings ignore each other, so after a change the order of the restarts
    /// matters.
    static let timingKeys: Set = ["heartbeatMilliseconds", "electionTimeoutMilliseconds"]

    /// Whether the running peer has to be restarted for the new configuration to take full effect.
    var needsRestart: Bool {
        guard wasPeerRunning else { return false }
        return isServiceOutdated || !restartKeys.isEmpty
    }

    /// The lines that `join` prints after it has set up the machine.
    var summaryLines: [String] {
        // If the cluster file omits this machine, there is no name to print for it.
        let name = isListed ? " as \(machineName)" : ""
        let done =
            "This machine has \(wasPeerRunning ? "reloaded" : "started") raftd@\(paths.name)\(name)."
        return [done] + differences
            + [untriedCheckNotice, restartAdvice, leaveAdvice].compactMap(\.self) + warnings
    }

    /// The lines that `join --dry-run` prints after the list of planned steps.
    var dryRunLines: [String] {
        differences + [untriedCheckNotice, restartAdvice].compactMap(\.self) + validationWarnings
    }

    /// The warnings that apply even if nothing is changed, so that a dry run prints them too.
    var validationWarnings: [String] {
        [overrideWarning, strandedUnitsWarning].compactMap(\.self)
            + preflightWarnings.map { "Warning: \($0)." }
    }

    /// The line with which `join` ends if the cluster is ready.
    var readyMessage: String { "The cluster is ready\(needsRestart ? " for that restart" : "")." }

    /// All warnings that the command prints after it has changed the machine.
    var warnings: [String] {
        let gates = formerGates.map {
            "\($0) blocks a unit that is no longer part of the service, so that it cannot run twice. "
                + "To free it after the peer's restart, disable that unit and remove the file."
        }
        let blocked = blockedUnits.map { "\($0) is stopped, and cannot start on this witness." }
        return blocked + gates + validationWarnings
    }

    private var strandedUnitsWarning: String? {
        guard !strandedUnits.isEmpty else { return nil }
        return
            "Warning: if you only restart the peers, \(strandedUnits.joinedAsList(with: "and")) will "
            + "run nowhere. For a server that may run on all machines at once, follow "
            + "\(RolloutInstructions.wayBackToAddress)."
    }

    private var overrideWarning: String? {
        guard isOverridden else { return nil }
        return "Another drop-in replaces the invitation's flags and command; see systemctl cat "
            + "raftd@\(paths.name)."
    }

    private var restartAdvice: String? {
        // For stranded units, a restart is not enough. Their warning names the procedure.
        guard needsRestart, strandedUnits.isEmpty else { return nil }
        let changes = restartKeys + (isServiceOutdated ? ["the service"] : [])
        let order =
            restartKeys.contains(where: Self.timingKeys.contains)
            ? "in the order that raftctl update has printed; raftctl state names the next machine."
            : "on one machine at a time, the leader last. Unless you are running the commands that "
                + "raftctl update has printed, run: ssh \(host) systemctl restart raftd@\(paths.name)"
        return "The change of \(changes.joinedAsList(with: "and")) needs a restart, \(order)"
    }

    private var leaveAdvice: String? {
        guard !isListed else { return nil }
        return
            "\(paths.clusterFile) no longer lists this machine. When raftctl members --wait has returned, "
            + "run: ssh \(host) raftctl leave \(paths.name)"
    }
}

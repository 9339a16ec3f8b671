internal import RaftConfiguration
internal import RaftControlKit
internal import RaftResources
internal import RaftVerdict

/// The steps with which `raftctl init`, `join`, `update` or `leave` changes this machine, and what
/// to do if one of them fails.
///
/// All four commands first read the machine, then compute a plan, and only then change anything.
/// For example, `raftctl update` works as follows:
///
/// 1. **Edit.** `Installation` takes the setup lock and reads the current `SharedClusterFiles`.
///    `ClusterFileEditor` and `ServiceDefinition` apply the arguments to them in memory.
/// 2. **Validate.** `Installation.validateSetup` runs `raftd --check` on temporary copies of the
///    new files, and returns a `ValidatedSetup`.
/// 3. **Read the facts.** `Installation.readMachineFacts` records the relevant files, units and
///    processes in `MachineFacts`.
/// 4. **Try the health check.** If the check is new and `HealthCheckTrial` decides that a trial is
///    meaningful here, the check must pass. An error up to this point leaves the machine unchanged.
/// 5. **Plan.** `updating(to:on:)` is a pure function from the setup and the facts to a list of
///    `SetupStep` values. `SetupOutcome` predicts whether the peer will need a restart.
/// 6. **Execute.** `SetupExecutor` performs the steps, which write the files and reload the peer.
///    With `--dry-run`, the steps are only printed.
/// 7. **Undo.** If a step fails, the executor restores the files from their copies in the facts.
///    `UndoStrategy` explains why it must do no more than that.
/// 8. **Roll out.** So far, only this machine has changed, and nothing has restarted. Every other
///    machine now gets an `Invitation`, with which `join` goes through stages 2 to 7 there, and the
///    peers restart in a safe order. With `--everywhere`, `UpdateSteps` does that. Otherwise,
///    `RolloutInstructions` prints the commands for the operator.
struct SetupPlan: Equatable {
    /// What the executor does when a step of the plan fails.
    ///
    /// Only the undo of a sole member may remove a gate, start a unit or delete data. A gate is the
    /// drop-in that keeps a unit from starting without the leader's lease.
    ///
    /// Suppose that peer 1 leads in term 5 and runs nginx, and that `join` fails on peer 2 after it
    /// has written the gate for nginx. If the undo removed that gate and started nginx, the service
    /// would run on two machines. If the undo deleted the data directory, peer 2 would forget that
    /// it has voted for peer 1 in term 5, and could vote for peer 3 in the same term. So a failed
    /// `join` or `update` only restores files, and nginx on peer 2 stays blocked.
    ///
    /// `init` can safely do more, because its cluster has a single member. No other machine can be
    /// running the service under its lease, or be relying on its vote. As soon as a second member
    /// has joined, `undoingInit(on:data:)` refuses to undo anything.
    enum UndoStrategy: Equatable {
        /// Nothing is undone.
        ///
        /// Every step is safe to repeat, so the operator can run the command again.
        case nothing
        /// The given steps restore the files that the plan has changed.
        case restoreFiles([SetupStep])

        /// The given steps return the addresses to the program that had them, raft or keepalived.
        ///
        /// All steps run, even if one of them fails. `outcome` is the last message if none does.
        case revert([SetupStep], outcome: String)

        /// Returns the machine to its state before `init`.
        ///
        /// The data directory is deleted, except for the paths in `keepingData`. The steps of this
        /// undo depend on how far `init` got, so they are planned only after the failure.
        case undoInit(keepingData: [String])
    }

    var steps: [SetupStep]
    var undo = UndoStrategy.nothing

    /// The gates that `join` or `update` adds, which stay even if a later step fails.
    var newGates: [UnitGate] = []

    /// Returns the lines with which `--dry-run` describes the steps, without duplicates.
    func dryRunLines(_ paths: SetupPaths) -> [String] {
        steps.compactMap { $0.dryRunLine(paths) }.distinct
    }
}

// The parts that `init`, `join` and `update` share.
extension SetupPlan {
    /// Returns the step that writes the key file.
    ///
    /// The user `raft` may read the file only if the peer runs as that user rather than as root.
    static func keyFileStep(keys: String, path: String, isForRoot: Bool) -> SetupStep {
        .write(
            path, text: keys, permissions: isForRoot ? 0o600 : 0o640,
            group: isForRoot ? nil : "raft")
    }

    /// Returns the steps that write the cluster file and the systemd drop-ins for the peer's unit
    /// and the service's units.
    static func writeFileSteps(for setup: ValidatedSetup, on facts: MachineFacts) -> [SetupStep] {
        var steps: [SetupStep] = [
            .write(facts.paths.clusterFile, text: setup.files.clusterFileText)
        ]
        for gate in setup.gates {
            steps.append(.write(facts.gateDropInPath(of: gate.unit), text: gate.text))
        }
        // Until it is restarted, the peer may still run a unit that is no longer part of the
        // service, so the drop-in covers the old gates too.
        let gates = Set(facts.gatedUnits + setup.units).map { UnitGate($0, cluster: facts.cluster) }
            .sorted { $0.dropInPath < $1.dropInPath }
        let hasNames = setup.configuration.peers.map(\.address).contains(where: \.isName)
        let isWitness = setup.service != setup.files.service
        let dropIn = setup.service.dropInText(
            basedOn: setup.execStart, gates: gates,
            othersAddresses: isWitness && hasNames ? setup.files.service.options.addresses : [])
        let order = tunnelSection(for: setup, on: facts)
        return steps + [.write(facts.paths.dropIn, text: dropIn + order)]
    }

    /// Returns the end of the peer's drop-in, which makes a tunnel outlast the peer at a shutdown.
    ///
    /// It has no `Requires=`, because a failure or a restart of the tunnel must not stop the peer.
    private static func tunnelSection(for setup: ValidatedSetup, on facts: MachineFacts) -> String {
        let start = "[Unit]\nAfter="
        let serviceUnits = setup.units.map(\.description)
        let units = setup.tunnelUnits.filter { !serviceUnits.contains($0) }
        guard units.isEmpty else { return start + units.joined(separator: " ") + "\n" }
        // A tunnel that is down at the moment is not found, so the line that it has got stays.
        let lines = facts.files[facts.paths.dropIn]?.text.split(separator: "\n") ?? []
        let section = lines.suffix(2).map { $0 + "\n" }.joined()
        return section.hasPrefix(start) ? section : ""
    }

    /// Returns the steps that enable the peer's systemd unit, and keep the service's own units from
    /// starting at boot.
    static func enablePeerSteps(for setup: ValidatedSetup, on facts: MachineFacts) -> [SetupStep] {
        let links = facts.allBootLinks(of: setup.units.map(\.description))
        return [.enablePeer] + links.map { .remove($0.path) } + [.reloadSystemd]
    }

    /// Returns the steps that start the peer.
    ///
    /// They first tell the operator which running units the peer is going to stop.
    static func startPeerSteps(on facts: MachineFacts) -> [SetupStep] {
        facts.runningUnits.isEmpty
            ? [.restartPeer] : [.announceStop(of: facts.runningUnits), .restartPeer]
    }
}

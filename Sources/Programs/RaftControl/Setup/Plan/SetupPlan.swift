internal import RaftCommandLine
internal import RaftConfiguration
internal import RaftResources

/// What `init`, `join`, `update` or `leave` is going to do, computed from ``MachineFacts``.
struct SetupPlan: Equatable {
    /// What happens if a step fails.
    ///
    /// Only `init` may undo itself by removing a gate, starting a unit or deleting data. Suppose that
    /// a `join` fails on db2 while db1 leads. Starting db2's unit again would run a second copy of
    /// the service, and deleting its data would let it vote twice in one term.
    enum Undo: Equatable {
        /// The command is typed again. Each of its steps can be repeated.
        case nothing
        case restoreFiles([SetupStep])

        /// The steps depend on how far `init` came, so they are planned after the failure.
        case undoInit(keepingData: [String])
    }

    var steps: [SetupStep]
    var undo = Undo.nothing

    /// The lines for `--dry-run`.
    func preview(_ paths: SetupPaths) -> [String] {
        var seen: Set<String> = []
        return steps.compactMap { $0.preview(paths) }.filter { seen.insert($0).inserted }
    }
}

// The parts that `init`, `join` and `update` share.
extension SetupPlan {
    /// The user `raft` can read the key file only if the peer runs as that user.
    static func writing(keys: String, to path: String, isForRoot: Bool) -> SetupStep {
        .write(
            path, text: keys, permissions: isForRoot ? 0o600 : 0o640,
            group: isForRoot ? nil : "raft")
    }

    /// Writes the configuration, the gates and the peer's drop-in.
    static func writingFiles(of setup: CheckedSetup, on facts: MachineFacts) -> [SetupStep] {
        var steps: [SetupStep] = [
            .write(facts.paths.configuration, text: setup.files.configuration)
        ]
        for gate in setup.gates {
            steps.append(.write(facts.gatePath(of: gate.unit), text: gate.text))
        }
        // Until its restart, the peer may run a unit that the service no longer has.
        let gates = Set(facts.gatedUnits + setup.units).map { UnitGate($0, cluster: facts.cluster) }
            .sorted { $0.dropInPath < $1.dropInPath }
        let dropIn = setup.service.dropIn(startedLike: setup.line, gates: gates)
        return steps + [.write(facts.paths.dropIn, text: dropIn)]
    }

    /// Has the peer start at boot instead of the units.
    static func enablingPeer(of setup: CheckedSetup, on facts: MachineFacts) -> [SetupStep] {
        let links = facts.links(of: setup.units.map(\.description))
        return [.enablePeer] + links.map { .remove($0.path) } + [.reloadSystemd]
    }

    static func startingPeer(on facts: MachineFacts) -> [SetupStep] {
        facts.runningUnits.isEmpty
            ? [.restartPeer] : [.awaitStop(of: facts.runningUnits), .restartPeer]
    }
}

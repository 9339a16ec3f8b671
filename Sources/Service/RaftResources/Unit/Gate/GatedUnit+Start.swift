internal import RaftPOSIX

// Whether a unit could start on this machine, as far as that shows without starting it.
extension GatedUnit {
    /// Why a start would fail, in a few words; `nil` if nothing says that it would.
    ///
    /// A false alarm would make `raftctl check` fail for good, so this is `nil` in doubt.
    ///
    /// Unless the unit `isAlone` in its service, another unit may mount a disk for it.
    package func obstacleToStart(isAlone: Bool) -> String? {
        if let problem = Self.description(ofLoadState: rules["LoadState"].text) {
            return "\(gate.unit) \(problem)"
        }
        if let required = brokenRequirement,
            let problem = Self.description(ofLoadState: required.loadState)
        {
            return "the required \(required.name) \(problem)"
        }
        if let setting = settingThatShutsGate {
            return "\(setting) keeps its gate shut"
        }
        let othersMayProvideFiles = !isAlone || rules.startsOtherWork
        let missing = (requiredEnvironmentFiles + firstProgram).first { path in
            !automounts.contains(path) && WholeFile.isMissing(path)
                && !Self.mayAppear(path, othersMayProvideFiles)
        }
        return missing.map { "\($0) does not exist" }
    }

    private static func description(ofLoadState state: String) -> String? {
        switch state {
        case "masked": "is masked"
        case "not-found": "is not installed"
        case "bad-setting", "error": "has an error in its unit file"
        default: nil
        }
    }

    private var requiredEnvironmentFiles: [String] {
        rules["EnvironmentFiles"].list.filter { $0[1].number == 0 }.map { $0[0].text }
            .filter { !$0.contains(where: "*?[".contains) }
    }

    /// The program of the unit's first command, if the start fails without it.
    ///
    /// A later program may be installed by an earlier command, so it says nothing.
    private var firstProgram: [String] {
        let commands = ["ExecCondition", "ExecStartPre", "ExecStart"].flatMap { rules[$0].list }
        guard let first = commands.first(where: { !gate.isOwnCondition($0[1].texts) }) else {
            return []
        }
        let program = first[0].text
        let ignoresFailure = first[2].number != 0
        guard program.hasPrefix("/"), !ignoresFailure, !rules.mountsOwnFiles(at: program) else {
            return []
        }
        return [program]
    }

    /// Whether a file that `raftd` does not find may still be there when the unit starts.
    private static func mayAppear(_ path: String, _ othersMayProvideFiles: Bool) -> Bool {
        // `raftd` has temporary directories of its own, and /run fills when units start.
        if ["/run", "/var/run", "/tmp", "/var/tmp"].contains(where: path.isAtOrBelow) {
            return true
        }
        // Only packages write these directories, but a link there can lead to another disk.
        let isPackaged = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"].contains(
            where: path.isAtOrBelow)
        let isLink = (try? FileOwnership(of: path, followsLink: false))?.isSymbolicLink == true
        return othersMayProvideFiles && (isLink || !isPackaged)
    }
}

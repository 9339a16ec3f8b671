internal import RaftPOSIX

// Predicts whether a unit could start on this machine, without starting it.
extension GatedUnit {
    /// Returns a short reason why the unit would fail to start on this machine, or `nil` if no
    /// reason is known.
    ///
    /// Uncertain cases return `nil`, because a false alarm would make `raftctl check` fail
    /// permanently.
    ///
    /// `isAlone` is true if this is the service's only unit. With several units, a missing file may
    /// be harmless, because another unit could mount the disk that holds it.
    package func reasonStartWouldFail(isAlone: Bool) -> String? {
        if let problem = Self.description(ofLoadState: settings["LoadState"].text) {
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
        let othersMayProvideFiles = !isAlone || settings.startsUnitsThatMayProvideFiles
        let missing = (requiredEnvironmentFiles + firstProgram).first { path in
            !automounts.contains(path) && FileUtilities.isMissing(path)
                && !Self.fileMayExistWhenUnitStarts(path, othersMayProvideFiles)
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
        settings["EnvironmentFiles"].list.filter { $0[1].number == 0 }.map { $0[0].text }
            .filter { !$0.contains(where: "*?[".contains) }
    }

    /// The path of the first program that the unit runs, if the start would fail without that
    /// program.
    ///
    /// Otherwise the list is empty.
    ///
    /// Only the first program is certain to be needed in advance, because it may install the later
    /// ones.
    private var firstProgram: [String] {
        let commands = ["ExecCondition", "ExecStartPre", "ExecStart"].flatMap { settings[$0].list }
        guard let first = commands.first(where: { !gate.isOwnExecCondition($0[1].texts) }) else {
            return []
        }
        let program = first[0].text
        let ignoresFailure = first[2].number != 0
        guard program.hasPrefix("/"), !ignoresFailure, !settings.hasPrivateMount(covering: program)
        else {
            return []
        }
        return [program]
    }

    /// Returns whether a file that `raftd` cannot find now might still exist when the unit starts.
    private static func fileMayExistWhenUnitStarts(_ path: String, _ othersMayProvideFiles: Bool)
        -> Bool
    {
        // `raftd` has private temporary directories, and files appear in /run as units start.
        if ["/run", "/var/run", "/tmp", "/var/tmp"].contains(where: path.isAtOrBelow) {
            return true
        }
        // Only packages install files in these directories, but a symbolic link there can point to
        // another disk.
        let isPackaged = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"].contains(
            where: path.isAtOrBelow)
        let isLink = (try? FileOwnership(of: path, followsLink: false))?.isSymbolicLink == true
        let mayBeOnOtherDisk = isLink || !isPackaged
        return othersMayProvideFiles && mayBeOnOtherDisk
    }
}

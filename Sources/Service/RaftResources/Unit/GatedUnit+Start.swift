internal import RaftPOSIX

// Whether a unit could start on this machine, as far as that shows without starting it.
extension GatedUnit {
    /// Why a start would fail, in a few words; `nil` if nothing says that it would.
    ///
    /// A false alarm would make `raftctl check` fail for good, so this is `nil` in doubt.
    ///
    /// - Parameter isAlone: whether the service has no other unit, which could mount a disk.
    package func obstacleToStart(isAlone: Bool) -> String? {
        if let words = Self.words(forLoadState: rules["LoadState"].text) {
            return "\(gate.unit) \(words)"
        }
        if let required = brokenRequirement,
            let words = Self.words(forLoadState: required.loadState)
        {
            return "the required \(required.name) \(words)"
        }
        if let setting = settingThatShutsGate {
            return "\(setting) may keep its gate shut until raftctl update renews it"
        }
        let othersMayProvideFiles = !isAlone || rules.startsOtherWork
        let missing = (requiredEnvironmentFiles + firstProgram).first { path in
            WholeFile.isMissing(path) && !Self.mayAppear(path, othersMayProvideFiles)
        }
        return missing.map { "\($0) does not exist" }
    }

    private static func words(forLoadState state: String) -> String? {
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

extension UnitRules {
    /// The services without which systemd refuses to start this unit.
    var requiredServices: [UnitName] {
        ["Requires", "Requisite", "BindsTo"].flatMap { self[$0].texts }
            .filter { $0.hasSuffix(".service") }.compactMap(UnitName.init)
    }

    /// Whether a start also starts a unit that could mount a disk or write files.
    fileprivate var startsOtherWork: Bool {
        // systemd adds these mounts by itself, as for `PrivateTmp=` and `StateDirectory=`.
        let harmless = [
            "-.mount", "run.mount", "tmp.mount", "usr.mount", "var.mount", "var-log.mount",
            "var-tmp.mount", "sysinit.target", "basic.target", "network.target",
            "network-online.target", "nss-lookup.target", "time-sync.target",
        ]
        return ["Wants", "Requires", "BindsTo"].flatMap { self[$0].texts }.contains { name in
            !harmless.contains(name) && !name.hasSuffix(".slice") && !name.hasSuffix(".socket")
        }
    }

    /// Whether the unit may see another file at this path than the rest of the machine does.
    fileprivate func mountsOwnFiles(at path: String) -> Bool {
        let roots = ["RootDirectory", "RootImage"].map { self[$0].text }
        let images = ["MountImages", "ExtensionImages", "ExtensionDirectories"].map {
            self[$0].list
        }
        let bindTargets = ["BindPaths", "BindReadOnlyPaths"].flatMap { self[$0].list }
            .map { $0[1].text }
        return roots.contains { !$0.isEmpty } || images.contains { !$0.isEmpty }
            || bindTargets.contains(where: path.isAtOrBelow)
    }
}

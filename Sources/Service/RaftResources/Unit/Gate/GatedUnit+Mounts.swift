internal import RaftPOSIX

// Determines whether the unit's own view of the file system hides the gate file.
extension GatedUnit {
    /// An explanation of how the unit's sandbox hides its gate, or `nil` if it does not seem to.
    package var hiddenGateWarning: String? {
        guard let setting = settingThatCoversGate else { return nil }
        let remedy =
            setting == "RootDirectory"
            ? "add RootDirectoryStartOnly=yes to the unit"
            : "add BindReadOnlyPaths=/run/raft to the unit, and make sure that the sandbox has "
                + UnitGate.programs.joined(separator: " and ")
        return "the sandbox of \(gate.unit) (\(setting)=) keeps its gate shut, so the unit cannot "
            + "start even on the leader. On every machine, \(remedy)"
    }

    /// The name of the setting that puts another file system over the gate or its programs.
    var settingThatCoversGate: String? {
        let bound = settings.bindTargets
        let isGateBound = bound.contains(where: gate.path.isAtOrBelow)
        let emptied = settings["TemporaryFileSystem"].list.map { $0[0].text }
        if !isGateBound, emptied.contains(where: gate.path.isAtOrBelow) {
            return "TemporaryFileSystem"
        }
        guard settings["RootDirectoryStartOnly"].number == 0 else { return nil }
        if !isGateBound, !settings["RootImage"].text.isEmpty { return "RootImage" }

        let root = settings["RootDirectory"].text
        guard !root.isEmpty, !MountTable.ofThisMachine.isAutomounted(root) else { return nil }
        let programs = UnitGate.programs.filter { program in
            !bound.contains {
                program.isAtOrBelow($0) || FileUtilities.realPath(program).isAtOrBelow($0)
            }
        }
        // The administrator may have mounted /run, or a part of it, inside the root directory.
        let seesGate =
            isGateBound
            || ["/run/raft", "/run/systemd/system"].contains { !FileUtilities.isMissing(root + $0) }
        return seesGate && programs.allSatisfy { !FileUtilities.isMissing(root + $0) }
            ? nil : "RootDirectory"
    }
}

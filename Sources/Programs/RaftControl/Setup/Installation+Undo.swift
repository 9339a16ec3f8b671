internal import RaftCommandLine
internal import RaftPOSIX
internal import RaftResources

// The way back from `init`. Each step can be repeated, and the note goes last.
extension Installation {
    /// The shell commands that bring back what installing a plan replaces, disables or stops.
    func restoration(before plan: Plan) throws -> [String] {
        let units = plan.units.map(\.description)
        let gates = (plan.units + gatedUnits(of: paths.name)).map {
            UnitGate($0, cluster: paths.name).dropInPath
        }
        let files = ([paths.dropIn] + gates).filter(WholeFile.exists)
        let links = ([paths.unit] + units).flatMap(bootLinks)
        var commands = (files + links).map { "mkdir -p -m 755 \($0.directory.inShell)" }
        commands += try files.map {
            "umask 22; printf %s \(try text(of: $0).inShell) >\($0.inShell)"
        }
        commands += try links.map {
            "ln -sfn \(try shell("readlink \($0.inShell)").inShell) \($0.inShell)"
        }
        for address in plan.service.options.addresses where address.isHere {
            let words = try SystemProgram("ip", ["-o", "address", "show", "to", address.host])
                .output
                .split(separator: " ").map { String($0).inShell }
            if words.count > 3, words[2].hasPrefix("inet") {
                commands.append("ip address replace \(words[3]) dev \(words[1])")
            }
        }
        return try commands + starting(running(with: units))
    }

    /// The running ones of these units, and of all that stop with them.
    func running(with units: [String]) throws -> [String] {
        var (all, index) = (units, 0)
        while index < all.count {
            let shown = try shell(
                "systemctl show --value -p RequiredBy,BoundBy,ConsistsOf -- \(all[index].inShell) | xargs"
            )
            all += shown.split(separator: " ").map(String.init).filter { !all.contains($0) }
            index += 1
        }
        return try all.filter { unit in
            let state = try systemctl("show", "--value", "--property=ActiveState", "--", unit)
            return ["active\n", "activating\n", "reloading\n"].contains(state)
        }
    }

    /// The shell commands that start units, even after the peer has used up their start limit.
    func starting(_ units: [String]) -> [String] {
        ["systemctl daemon-reload"]
            + units.map {
                "systemctl reset-failed \($0.inShell) 2>/dev/null; systemctl start \($0.inShell)"
            }
    }

    /// Stops the peer and the units that `isKept` rejects, disables them, and removes all drop-ins.
    func uninstall(_ cluster: String, isKept: (UnitName) -> Bool) throws {
        try systemctl("disable", "--now", paths.unit)
        _ = try? systemctl("reset-failed", paths.unit)
        for unit in gatedUnits(of: cluster) {
            let state = try systemctl("show", "--value", "--property=LoadState", "\(unit)")
            if !isKept(unit), !["not-found\n", "masked\n"].contains(where: state.hasSuffix) {
                // Disabling also removes a unit whose file is linked from another directory.
                let file = WholeFile.resolved("/etc/systemd/system/\(unit)")
                for verb in ["stop", "disable"] { try systemctl(verb, "\(unit)") }
                if WholeFile.exists(file) { _ = try? systemctl("link", file) }
            }
            try remove(dropIn: UnitGate(unit, cluster: cluster).dropInPath)
        }
        try remove(dropIn: paths.dropIn)
        try systemctl("daemon-reload")
    }

    /// Undoes an unfinished `init`, unless others have joined it; `clearData` deals with the data.
    func undoInit(clearData: () throws -> Void) throws {
        guard var note = traces.note, note.unfinished == .founding else { return }
        guard traces.voters.count <= 1 else {
            (note.unfinished, note.undo) = (nil, nil)
            try write(note)
            throw CommandError(
                "other machines have joined \(paths.name), so it stays; see raftctl update")
        }
        // 0.3.0 noted nothing, but left the units enabled.
        let gated = gatedUnits(of: paths.name).map(\.description)
        let commands =
            try note.undo
            ?? starting(gated.filter { !bootLinks(of: $0).isEmpty } + running(with: gated))
        try uninstall(paths.name) { _ in true }
        try finishUndo(commands, removing: [paths.newKey], clearData)
    }

    /// Runs all commands, and removes the cluster's files even if one of them fails.
    func finishUndo(_ commands: [String], removing keys: [String], _ clearData: () throws -> Void)
        throws
    {
        let failures = try commands.map { try SystemProgram("sh", ["-c", $0]) }.filter {
            !$0.hasSucceeded
        }
        for path in [paths.configuration] + keys { try WholeFile.remove(path) }
        try clearData()
        try WholeFile.remove(paths.note)
        if let failure = failures.first {
            throw CommandError("\(paths.name) is removed, but: \(failure.summary)")
        }
    }

    /// Moves the content of the data directory, which can be a mount point, and says where to.
    func setDataAside(_ console: Console) throws {
        guard WholeFile.exists(paths.data) else { return }
        let place = "\(paths.data).undone/\(WallClock.millisecondsSince1970)"
        try shell(
            "mkdir -p -m 700 \(place) && find \(paths.data)/ -mindepth 1 -maxdepth 1 -exec mv -t \(place) {} +"
        )
        WholeFile.removeIfEmpty(paths.data)
        try console.write(lines: ["The former data of \(paths.name) is in \(place)."])
    }
}

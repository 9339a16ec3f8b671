internal import RaftPOSIX

// Whether the gate's conditions can run as the unit's user, inside the unit's sandbox.
//
// Only the settings that the prefix `+` lifts matter here. `RootDirectory=`, `BindPaths=` and
// `TemporaryFileSystem=` apply to a command with that prefix too.
extension UnitRules {
    /// The system calls of the loader, `test` and the shell that a filter can forbid.
    static let systemCallsOfGate: Set<String> = [
        "access", "close", "faccessat", "fcntl", "fstat", "getcwd", "ioctl", "mprotect",
        "newfstatat", "openat", "pread64", "read", "rt_sigaction", "rt_sigprocmask", "statx",
        "sysinfo", "uname",
    ]

    var runsAsRoot: Bool {
        ["", "root", "0"].contains(self["User"].text) && self["DynamicUser"].number == 0
    }

    /// A setting that may keep the gate shut without the prefix `+`; `nil` if there is none.
    ///
    /// In doubt, this names the setting: a gate that stays shut is noticed only at a failover.
    func settingThatMayBlock(_ gate: UnitGate) -> String? {
        // Only the kernel knows what these allow.
        for key in [
            "AppArmorProfile", "SELinuxContext", "SmackProcessLabel", "RestrictFileSystems",
        ]
        where !self[key][1].text.isEmpty || !self[key][1].list.isEmpty {
            return "\(key)="
        }
        if filtersSystemCallsOfGate { return "SystemCallFilter=" }
        if !paths(of: "NoExecPaths").isEmpty, !Self.codeOfGate.allSatisfy(mayExecute) {
            return "NoExecPaths="
        }
        for hidden in paths(of: "InaccessiblePaths")
        where (Self.codeOfGate + [gate.path]).contains(where: { $0.isAtOrBelow(hidden) }) {
            return "InaccessiblePaths="
        }
        return settingThatAwaitsPreparation
    }

    private var filtersSystemCallsOfGate: Bool {
        let filter = self["SystemCallFilter"]
        let isAllowList = filter[0].number != 0
        // An entry can name the error of its call, as in `mount:EPERM`.
        let listed = filter[1].texts.map { String($0.prefix { $0 != ":" }) }
        return isAllowList
            ? !Self.systemCallsOfGate.isSubset(of: listed)
            : !Self.systemCallsOfGate.isDisjoint(with: listed)
    }

    /// Whether `NoExecPaths=` and `ExecPaths=` allow a file; the longer matching path decides.
    private func mayExecute(_ file: String) -> Bool {
        func longestMatch(in key: String) -> Int {
            paths(of: key).filter(file.isAtOrBelow).map(\.count).max() ?? 0
        }
        let forbidden = longestMatch(in: "NoExecPaths")
        return forbidden == 0 || longestMatch(in: "ExecPaths") > forbidden
    }

    /// A setting that works only after an `ExecStartPre=+`, which runs after the gate.
    ///
    /// For example, `ExecStartPre=+chown app /srv/app` lets the user enter `WorkingDirectory=`.
    private var settingThatAwaitsPreparation: String? {
        let preparesAsRoot = self["ExecStartPreEx"].list.contains { command in
            !Set(command[2].texts).isDisjoint(with: ["privileged", "no-setuid"])
        }
        guard preparesAsRoot else { return nil }
        if !runsAsRoot, workingDirectory.hasPrefix("/"),
            workingDirectory.pathAndParents.contains(where: Self.onlyRootMayEnter)
        {
            return "WorkingDirectory="
        }
        for key in ["ReadOnlyPaths", "InaccessiblePaths", "ExecPaths", "NoExecPaths"] {
            // A path with the prefix `-` may be missing. One below /run is gone after a boot.
            let required = self[key].texts.filter { $0.hasPrefix("/") }
            if required.contains(where: { $0.hasPrefix("/run/") || WholeFile.isMissing($0) }) {
                return "\(key)="
            }
        }
        return nil
    }

    private static func onlyRootMayEnter(_ directory: String) -> Bool {
        guard let status = try? FileOwnership(of: directory), status.user == 0 else { return false }
        let groupMayEnter = status.group != 0 && status.permissions & 0o010 != 0
        return !groupMayEnter && status.permissions & 0o001 == 0
    }

    /// The paths of a setting, without their prefixes and symbolic links.
    private func paths(of key: String) -> [String] {
        self[key].texts.map { WholeFile.resolved(String($0.drop { "-+".contains($0) })) }
    }

    /// The gate's programs, and the C library and the loader, which this process uses too.
    private static let codeOfGate: [String] = {
        let maps = (try? WholeFile.read("/proc/self/maps", atMost: .max)) ?? []
        let libraries = String(systemBytes: maps).split(whereSeparator: \.isWhitespace).filter {
            let name = String($0).lastPathComponent
            return name.hasPrefix("libc.so") || name.hasPrefix("ld-")
        }
        return UnitGate.programs.map(WholeFile.resolved) + Set(libraries).map(String.init)
    }()
}

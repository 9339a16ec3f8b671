internal import RaftPOSIX

// Determines whether the gate's `ExecCondition=` commands can run as the unit's user, inside the
// unit's sandbox.
//
// Only the settings that the prefix `+` lifts matter here. `RootDirectory=`, `BindPaths=` and
// `TemporaryFileSystem=` apply even to a command with that prefix.
extension UnitSettings {
    /// The system calls that the gate's `ExecCondition=` commands need.
    ///
    /// They are made by the dynamic loader, `test` and the shell, so the unit's `SystemCallFilter=`
    /// must allow them. Calls that systemd always allows are left out.
    static let systemCallsOfGate: Set<String> = {
        let always: Set = [
            "access", "arch_prctl", "brk", "close", "faccessat", "fcntl", "fstat", "getcwd",
            "getegid", "geteuid",
            "getgid", "getpid", "getppid", "getrandom", "getuid", "ioctl", "mmap", "mprotect",
            "munmap", "newfstatat",
            "openat", "pread64", "prlimit64", "read", "rseq", "rt_sigaction", "set_robust_list",
            "set_tid_address", "statx",
        ]
        let isBash = FileUtilities.realPath("/bin/sh").lastPathComponent == "bash"
        return isBash ? always.union(["getpgrp", "rt_sigprocmask", "sysinfo", "uname"]) : always
    }()

    var runsAsRoot: Bool {
        ["", "root", "0"].contains(self["User"].text) && self["DynamicUser"].number == 0
    }

    /// Returns a sandbox setting that might make the gate's `ExecCondition=` commands fail, or
    /// `nil` if there is none.
    ///
    /// Running the commands as root (prefix `+`) avoids the failure.
    ///
    /// If in doubt, this method returns the setting. Otherwise the unit might be unable to start,
    /// and nobody would notice until a failover.
    func settingThatMayBreakGate(_ gate: UnitGate) -> String? {
        // Only the kernel knows what these security profiles allow.
        for key in [
            "AppArmorProfile", "SELinuxContext", "SmackProcessLabel", "RestrictFileSystems",
        ]
        where !self[key][1].text.isEmpty || !self[key][1].list.isEmpty {
            return "\(key)="
        }
        if filtersSystemCallsOfGate { return "SystemCallFilter=" }
        return settingThatHidesFiles(of: gate) ?? settingThatNeedsRoot
    }

    /// Returns a sandbox setting that blocks a file needed by the gate's `ExecCondition=` commands,
    /// or `nil` if there is none.
    ///
    /// With such a setting, the commands are certain to fail unless they run as root (prefix `+`).
    func settingThatHidesFiles(of gate: UnitGate) -> String? {
        if !paths(inSetting: "NoExecPaths").isEmpty, !Self.executablesOfGate.allSatisfy(mayExecute)
        {
            return "NoExecPaths="
        }
        // The gate's programs find the dynamic loader through links in these directories.
        let directories = ["/bin", "/lib", "/lib64"].filter(FileUtilities.exists).map(
            FileUtilities.realPath)
        let needed = Self.executablesOfGate + directories + [gate.path]
        for hidden in paths(inSetting: "InaccessiblePaths")
        where needed.contains(where: { $0.isAtOrBelow(hidden) }) {
            return "InaccessiblePaths="
        }
        return nil
    }

    private var filtersSystemCallsOfGate: Bool {
        let filter = self["SystemCallFilter"]
        let isAllowList = filter[0].number != 0
        // An entry can specify the error that its system call returns, as in `mount:EPERM`.
        let listed = filter[1].texts.map { String($0.prefix { $0 != ":" }) }
        return isAllowList
            ? !Self.systemCallsOfGate.isSubset(of: listed)
            : !Self.systemCallsOfGate.isDisjoint(with: listed)
    }

    /// Returns whether `NoExecPaths=` and `ExecPaths=` allow a file to be executed.
    ///
    /// The setting with the longest matching path wins.
    private func mayExecute(_ file: String) -> Bool {
        func longestMatchingPathLength(in key: String) -> Int {
            paths(inSetting: key).filter(file.isAtOrBelow).map(\.count).max() ?? 0
        }
        let forbidden = longestMatchingPathLength(in: "NoExecPaths")
        return forbidden == 0 || longestMatchingPathLength(in: "ExecPaths") > forbidden
    }

    /// A sandbox setting that may depend on preparations that the unit makes as root, or `nil` if
    /// there is none.
    ///
    /// For example, `ExecStartPre=+chown app /srv/app` lets the unit's user enter
    /// `WorkingDirectory=`. The gate's `ExecCondition=` commands run before that step, so they
    /// could fail unless they run as root too.
    ///
    /// Running them as root adds no risk here, because the unit already runs a root command with
    /// the same environment.
    ///
    /// Only the settings are examined, not the files. The files look different while this machine
    /// leads and has a disk mounted.
    private var settingThatNeedsRoot: String? {
        let commands = self["ExecStartPreEx"].list + self["ExecStartEx"].list
        let flags = Set(commands.flatMap { $0[2].texts })
        guard !flags.isDisjoint(with: ["privileged", "no-setuid"]) else { return nil }
        if !runsAsRoot, workingDirectory != "/" { return "WorkingDirectory=" }
        // A path with the prefix `-` may be missing.
        return ["ReadOnlyPaths", "InaccessiblePaths", "ExecPaths", "NoExecPaths"]
            .first { key in self[key].texts.contains { $0.hasPrefix("/") && $0 != "/" } }
            .map { "\($0)=" }
    }

    /// Returns the paths in a setting, with the prefixes `-` and `+` removed and symbolic links
    /// resolved.
    private func paths(inSetting key: String) -> [String] {
        self[key].texts.map { FileUtilities.realPath(String($0.drop { "-+".contains($0) })) }
    }

    /// The paths of all files that the gate's commands execute.
    ///
    /// These are the programs themselves, and the C library and the dynamic loader, which are found
    /// in this process's own memory map.
    private static let executablesOfGate: [String] = {
        let maps = (try? FileUtilities.text(of: "/proc/self/maps")) ?? ""
        let libraries = maps.split(whereSeparator: \.isWhitespace).filter {
            let name = String($0).lastPathComponent
            return name.hasPrefix("libc.so") || name.hasPrefix("ld-")
        }
        return UnitGate.programs.map(FileUtilities.realPath) + Set(libraries).map(String.init)
    }()
}

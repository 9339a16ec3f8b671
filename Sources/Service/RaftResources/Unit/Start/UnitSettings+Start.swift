internal import RaftPOSIX

// The other units, the mounts and the working directory that are involved when a unit starts.
extension UnitSettings {
    /// The mount units that systemd adds as dependencies by itself, for example for `PrivateTmp=`
    /// and `StateDirectory=`.
    static let implicitMounts = ["-", "run", "tmp", "usr", "var", "var-tmp", "var-log"].map {
        "\($0).mount"
    }

    /// The `PATH` that systemd gives to a unit that does not set its own, and in which it looks for
    /// the unit's programs.
    static let defaultSearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    /// The working directory of the unit's commands, in which `~` stands for the home directory of
    /// the unit's user.
    var workingDirectory: String {
        // systemd puts `!` before a directory that may be missing.
        let directory = String(self["WorkingDirectory"].text.drop { $0 == "!" })
        return directory.isEmpty ? "/" : directory
    }

    /// Whether starting this unit also starts another unit that could run any program, and so could
    /// create files or accounts.
    var startsOtherPrograms: Bool { !unitsThatMayRunPrograms.isEmpty }

    /// The units that start together with this unit, except those known to run no other program.
    var unitsThatMayRunPrograms: [String] {
        let harmless = [
            "sysinit", "basic", "network", "network-online", "nss-lookup", "time-sync",
        ].map { "\($0).target" }
        return ["Wants", "Requires", "BindsTo"].flatMap { self[$0].texts }.filter { name in
            !harmless.contains(name)
                && ![".slice", ".socket", ".mount"].contains(where: name.hasSuffix)
        }
    }

    /// The directories at which systemd mounts a disk for this unit, such as `/srv/my-app` for
    /// `srv-my\x2dapp.mount`.
    var mountPoints: [String] {
        let names = dependencies(ofType: "mount") + dependencies(ofType: "automount")
        return names.filter { !Self.implicitMounts.contains($0) }.map { name in
            // This reverses the "String Escaping for Inclusion in Unit Names" of systemd.unit(5).
            let stem = name[..<(name.lastIndex(of: ".") ?? name.endIndex)]
            let path = "/" + stem.split(separator: "-").joined(separator: "/")
            return String(unescaping: path.utf8, prefix: #"\x"#, digits: 2, radix: 16)
        }
    }

    /// The directories that systemd creates before it runs the unit's commands.
    var createdDirectories: [String] {
        let settings = [
            ("StateDirectory", "/var/lib"), ("CacheDirectory", "/var/cache"),
            ("LogsDirectory", "/var/log"), ("ConfigurationDirectory", "/etc"),
        ]
        return settings.flatMap { key, parent -> [String] in
            let names = self[key].texts + self["\(key)Symlink"].list.map { $0[1].text }
            return names.flatMap { ["\(parent)/\($0)", "\(parent)/private/\($0)"] }
        } + self["TemporaryFileSystem"].list.map { $0[0].text }
    }

    /// The paths at which the unit sees a bind mount.
    var bindTargets: [String] {
        ["BindPaths", "BindReadOnlyPaths"].flatMap { self[$0].list }.map { $0[1].text }
    }

    /// Returns whether one of the unit's private mounts may cover this path.
    ///
    /// If so, the unit may see a different file there than the rest of the machine does.
    func hasPrivateMount(covering path: String) -> Bool {
        let roots = ["RootDirectory", "RootImage"].map { self[$0].text }
        let images = ["MountImages", "ExtensionImages", "ExtensionDirectories"].map {
            self[$0].list
        }
        return roots.contains { !$0.isEmpty } || images.contains { !$0.isEmpty }
            || bindTargets.contains(where: path.isAtOrBelow)
    }
}

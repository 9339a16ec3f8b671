// The other units, the mounts and the working directory that are involved when a unit starts.
extension UnitSettings {
    /// The mount units that systemd adds as dependencies by itself, for example for `PrivateTmp=`
    /// and `StateDirectory=`.
    static let implicitMounts = ["-", "run", "tmp", "usr", "var", "var-tmp", "var-log"].map {
        "\($0).mount"
    }

    /// The working directory of the unit's commands, in which `~` stands for the home directory of
    /// the unit's user.
    var workingDirectory: String {
        // systemd puts `!` before a directory that may be missing.
        let directory = String(self["WorkingDirectory"].text.drop { $0 == "!" })
        return directory.isEmpty ? "/" : directory
    }

    /// The services without which systemd refuses to start this unit.
    var requiredServices: [UnitName] {
        ["Requires", "Requisite", "BindsTo"].flatMap { self[$0].texts }
            .filter { $0.hasSuffix(".service") }.compactMap(UnitName.init)
    }

    /// Whether starting this unit also starts another unit that could mount a disk or write files.
    var startsUnitsThatMayProvideFiles: Bool {
        let harmless =
            Self.implicitMounts
            + ["sysinit", "basic", "network", "network-online", "nss-lookup", "time-sync"].map {
                "\($0).target"
            }
        return ["Wants", "Requires", "BindsTo"].flatMap { self[$0].texts }.contains { name in
            !harmless.contains(name) && !name.hasSuffix(".slice") && !name.hasSuffix(".socket")
        }
    }

    /// Returns whether one of the unit's private mounts may cover this path.
    ///
    /// If so, the unit may see a different file there than the rest of the machine does.
    func hasPrivateMount(covering path: String) -> Bool {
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

internal import Raft
internal import RaftCommandLine
internal import RaftPOSIX

/// Finds risky settings in the service's systemd units.
///
/// With such a setting, the service could keep working after the lease has ended, or a failure
/// could go unnoticed.
///
/// `raftd --check` prints these warnings, and `raftctl init`, `join` and `update` repeat them. They
/// cover work that `raftd` cannot kill, such as kernel threads and mounts. They also cover related
/// units that do not start together or in order, and failures that nothing would detect.
package struct UnitWarnings {
    let units: [UnitSettings]
    let options: ServiceOptions

    /// Returns the properties of a unit of any type, or an empty list if systemd does not reply.
    let properties: (String) -> BusValue

    /// Returns the text of a file, or `nil` if it cannot be read.
    let readFile: (String) -> String?

    /// All warnings about the units, each with its remedy and without a final period.
    ///
    /// If a unit cannot be used at all, the array contains only the reasons for that.
    package var all: [String] {
        let refusals = units.compactMap { $0.reasonToRejectUnit(serviceUnits: units.map(\.name)) }
        guard refusals.isEmpty else { return refusals }
        let working = units.filter { !$0.doesNothing }
        let general = [
            companionWarning, missingStartOrderWarning(about: working),
            missingHealthCheckWarning(about: working),
        ]
        return (units.flatMap(warnings) + general).compactMap(\.self)
    }

    private func warnings(about unit: UnitSettings) -> [String?] {
        [
            warningForWorkOutsideCgroup(of: unit), helperUnitWarning(about: unit),
            mountWarning(about: unit), missingStartTimeoutWarning(about: unit),
        ]
    }

    // MARK: Work that raftd cannot kill

    private func warningForWorkOutsideCgroup(of unit: UnitSettings) -> String? {
        guard unit.remainsAfterExit, !unit.doesNothing,
            !unit.commandLines(inSetting: "ExecStop").isEmpty,
            ContainerAnalysis(of: unit, cleanup: nil, readFile: readFile).startCommand == nil
        else { return nil }
        let isNFS = unit.parsedCommands(inSetting: "ExecStart").contains {
            $0.program == "rpc.nfsd"
        }
        let subject =
            isNFS
            ? "\(unit.name) starts kernel threads outside its control group. That work"
            : "if \(unit.name) starts work outside its control group, that work"
        return "\(subject) outlives a lease until ExecStop= has ended it, so keep the stop short"
    }

    /// Returns a warning if the unit starts helper services that could run without the lease.
    ///
    /// The sign of such helpers is a dependency that systemd also stops together with the unit. An
    /// ordinary dependency, such as `docker.service`, is meant to run on every machine and causes
    /// no warning.
    private func helperUnitWarning(about unit: UnitSettings) -> String? {
        let pulledIn = unit.dependencies().filter { !isPartOfService($0) }
        guard pulledIn.contains(where: unit.dependents.contains) else { return nil }
        let helpers = pulledIn.filter(canBeAddedToService)
        guard !helpers.isEmpty else { return nil }
        return
            "\(unit.name) also starts \(helpers.joinedAsList(with: "and")), which can run without "
            + "the lease. If such a helper is active on the leader, and must never run on two "
            + "machines, add it with --unit"
    }

    private func mountWarning(about unit: UnitSettings) -> String? {
        let kernelPrefixes = ["proc-", "sys-", "dev-"]
        let mounts = unit.dependencies(ofType: "mount").filter { mount in
            !UnitSettings.implicitMounts.contains(mount)
                && !kernelPrefixes.contains { mount.hasPrefix($0) }
        }
        guard !mounts.isEmpty else { return nil }
        return "\(unit.name) asks for \(mounts.joinedAsList(with: "and")), which can stay mounted "
            + "without the lease. A shared disk is not protected, so use a local disk, or a file "
            + "system that several machines may mount at once"
    }

    // MARK: Units that belong together

    /// A warning that some dependent services would stop on the old leader but not start on the new
    /// one.
    ///
    /// The value is `nil` if there are no such services.
    private var companionWarning: String? {
        let pulledIn = units.flatMap { $0.dependencies() }
        let companions = Set(units.flatMap(\.dependents)).sorted()
            .filter { !isPartOfService($0) && !pulledIn.contains($0) && canBeAddedToService($0) }
        guard !companions.isEmpty else { return nil }
        let causes = units.filter { $0.dependents.contains(where: companions.contains) }
        let isOne = companions.count == 1
        return "\(companions.joinedAsList(with: "and")) \(isOne ? "stops" : "stop") with "
            + "\(causes.map(\.name.description).joinedAsList(with: "or")), but the next leader does not "
            + "start \(isOne ? "it" : "them"). To change that, give raftctl update the flags "
            + UnitSettings.unitFlags(for: units.map(\.name.description) + companions)
    }

    private func missingStartOrderWarning(about units: [UnitSettings]) -> String? {
        let names = units.map(\.name.description)
        guard names.count > 1, !StartOrder(properties: properties).areLinkedByOrdering(names) else {
            return nil
        }
        return
            "no After= puts \(names.joinedAsList(with: "and")) in order, so a server could start "
            + "before its data is mounted. If one unit needs another, add After= to it with "
            + "systemctl edit, on every machine"
    }

    private func isPartOfService(_ unit: String) -> Bool {
        units.contains { $0.name.description == unit }
    }

    /// Returns whether this unit could safely be added to the service with `--unit`.
    ///
    /// `raftd` must accept the unit, and the unit must stay active once started.
    ///
    /// A unit with an unmet `Condition...=` never becomes active, which would end the whole
    /// service. An example is `rpc-svcgssd` on a machine without Kerberos.
    private func canBeAddedToService(_ unit: String) -> Bool {
        guard let name = UnitName(unit) else { return false }
        let settings = UnitSettings(name, properties(unit))
        let meetsConditions =
            settings["Conditions"].list.isEmpty || settings["ActiveState"].text == "active"
        return settings["LoadState"].text == "loaded"
            && settings.reasonToRejectUnit(serviceUnits: units.map(\.name)) == nil
            && meetsConditions
    }

    // MARK: Failures that nobody would notice

    private func missingStartTimeoutWarning(about unit: UnitSettings) -> String? {
        guard unit["TimeoutStartUSec"].number == .max else { return nil }
        let waitsForMain = !["simple", "exec", "idle"].contains(unit["Type"].text)
        let keys = ["ExecStartPre", "ExecStartPost"] + (waitsForMain ? ["ExecStart"] : [])
        // PostgreSQL's unit has no start timeout, because these programs have their own timeout of
        // 60 s.
        let canHang = keys.flatMap(unit.parsedCommands).contains {
            !$0.doesNothing && !["pg_ctl", "pg_ctlcluster"].contains($0.program)
        }
        guard canHang else { return nil }
        return "\(unit.name) has no time limit for its start, so a start that hangs never fails "
            + "over. Set TimeoutStartSec= with systemctl edit \(unit.name.description.shellQuoted), "
            + "on every machine"
    }

    private func missingHealthCheckWarning(about units: [UnitSettings]) -> String? {
        let names = units.filter(\.remainsAfterExit).map(\.name.description)
        guard options.check == nil, !names.isEmpty else { return nil }
        return "systemd calls \(names.joinedAsList(with: "and")) active even without a process, so "
            + "raftd can miss a failure. Add a --check-command that tests the service"
    }
}

extension UnitWarnings {
    /// Creates the warnings for the given units, using this machine's systemd and file system.
    package init(units: [InstalledUnit], options: ServiceOptions) {
        self.init(
            units: units.map(\.settings), options: options, properties: Self.readProperties,
            readFile: Self.readText)
    }

    static func readText(of path: String) -> String? {
        // Looking below an automount would mount a disk that the leader may be using.
        guard !MountTable.ofThisMachine.isAutomounted(path) else { return nil }
        return ShellAnalysis.textUnlessBinary(of: path)
    }

    static func readProperties(of unit: String) -> BusValue {
        SystemdConnection.value(of: .getProperties(ofAnyUnit: unit))
    }
}

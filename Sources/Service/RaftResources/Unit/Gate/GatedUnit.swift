internal import Raft
internal import RaftPOSIX

/// A snapshot of a unit's systemd settings, together with the gate that keeps the unit from
/// starting without the lease.
///
/// This type decides whether the gate's `ExecCondition=` commands run as root.
///
/// systemd runs those commands with the unit's environment. If they run as root, the service's
/// account can exploit that environment. For example, the user `app` adds
/// `LD_PRELOAD=/home/app/own.so` to its own `.env` file, and at the next start, root loads that
/// library. So the commands run as the unit's user, unless the unit's sandbox would then keep the
/// gate shut.
package struct GatedUnit: Hashable, Sendable {
    package let gate: UnitGate
    package let settings: UnitSettings

    /// Whether the unit has `PermissionsStartOnly=`, which makes systemd run every `ExecCondition=`
    /// as root.
    var runsConditionsAsRoot = false

    /// Whether only the owner's user and group may enter the directory of the gate file.
    ///
    /// This depends on the `RuntimeDirectoryMode=` of `raftd@NAME`.
    var isGateDirectoryPrivate = false

    /// The units that this unit requires, directly or through other units.
    var requiredUnits: [RequiredUnit] = []

    /// Whether this snapshot can become outdated although no unit file changes, for example when a
    /// required device is plugged in.
    package var canChangeAtRunTime: Bool { requiredUnits.contains(where: \.canChangeAtRunTime) }

    /// Whether systemd has loaded the unit's settings.
    ///
    /// This is false for a masked or missing unit.
    package var isLoaded: Bool { settings["LoadState"].text == "loaded" }

    /// The text of the systemd drop-in that installs the gate for this unit.
    package var dropIn: String { gate.dropInText(asRoot: reasonForRoot != nil) }

    /// Whether the installed gate has the wrong privileges, and should be replaced with ``dropIn``.
    ///
    /// The gate's `ExecCondition=` commands should run as root only if they need to. That can
    /// change after `raftctl init`, if somebody edits the unit's sandbox.
    package var hasOutdatedGate: Bool {
        guard settings.hasGate(gate) else { return false }
        let needsRootPrefix = reasonForRoot != nil
        return loadedGateHasRootPrefix != needsRootPrefix
    }

    /// A file or directory that a non-root user could change in order to become root.
    ///
    /// If the gate's `ExecCondition=` commands run as root, they still get the unit's environment.
    /// A user who can edit an environment file, for example, can then make root load any code.
    ///
    /// The value is `nil` if there is no such path, if the gate does not run as root, or if the
    /// unit itself runs as root.
    package var pathThatExposesRoot: String? {
        guard needsRoot || loadedGateHasRootPrefix, !settings.runsAsRoot else { return nil }
        return settings.dynamicLoaderPathWritableByNonRoot(ignoring: gate.environmentPath)
    }

    /// A warning that a user could become root through ``pathThatExposesRoot``, or `nil` if there
    /// is no such path.
    ///
    /// It is also `nil` if only an outdated gate runs as root, because ``dropIn`` corrects that.
    package var rootWarning: String? {
        guard needsRoot, let path = pathThatExposesRoot else { return nil }
        let reason = reasonForRoot ?? "PermissionsStartOnly="
        return "the gate of \(gate.unit) runs as root because of \(reason), so a user who can "
            + "change \(path) can become root, as with LD_PRELOAD: let only root change that "
            + "path and its directories, or remove \(reason)"
    }

    /// A sandbox setting that keeps the unit from starting even on the leader, or `nil` if none is
    /// certain to.
    ///
    /// Such a setting makes the gate's `ExecCondition=` commands always fail. This happens if the
    /// operator tightens the sandbox after the gate was installed.
    var settingThatShutsGate: String? {
        guard settings.hasGate(gate), !loadedGateHasRootPrefix, !runsConditionsAsRoot else {
            return nil
        }
        // Another unit may fill the root directory when this one starts.
        let mayBeFilled = settings.startsOtherPrograms || !settings.mountPoints.isEmpty
        let covering = mayBeFilled ? nil : settingThatCoversGate
        return settings.settingThatHidesFiles(of: gate) ?? covering.map { "\($0)=" }
    }

    /// The systemd setting that makes it necessary to run the gate's `ExecCondition=` commands as
    /// root.
    ///
    /// The drop-in then gives them the prefix `+`. The value is `nil` if they work without that
    /// prefix.
    private var reasonForRoot: String? {
        guard !runsConditionsAsRoot else { return nil }
        if isGateDirectoryPrivate, !settings.runsAsRoot {
            return "the peer's RuntimeDirectoryMode="
        }
        return settings.settingThatMayBreakGate(gate)
    }

    private var needsRoot: Bool { runsConditionsAsRoot || reasonForRoot != nil }

    private var loadedGateHasRootPrefix: Bool {
        settings["ExecConditionEx"].list.contains { command in
            gate.isOwnExecCondition(command[1].texts) && command[2].texts.contains("privileged")
        }
    }
}

extension GatedUnit {
    /// Reads a unit's settings from systemd, even if the unit is masked or missing.
    ///
    /// - Throws: ``ResourceError`` if systemd does not reply.
    package init(_ name: UnitName, cluster: String) throws(ResourceError) {
        self = try ResourceError.wrappingSystemErrors(for: "systemd does not answer") {
            () throws(SystemError) in
            try Self.query(SystemdConnection(), about: UnitGate(name, cluster: cluster))
        }
    }

    private static func query(_ systemd: SystemdConnection, about gate: UnitGate)
        throws(SystemError)
        -> GatedUnit
    {
        let limit = Instant.now + SystemdConnection.timeout
        func result(of call: BusCall) throws(SystemError) -> BusValue {
            let reply = try systemd.sendAndWait([call], until: limit)[0]
            return reply.kind == .reply ? reply.body[0] : .list([])
        }
        let settings = UnitSettings(gate.unit, try result(of: .getProperties(of: gate.unit)))
        var unit = GatedUnit(gate: gate, settings: settings)

        // systemd leaves this deprecated setting out of the list of all properties.
        let startOnly = try result(of: .getProperty("PermissionsStartOnly", of: gate.unit))
        unit.runsConditionsAsRoot = startOnly.number != 0

        if let peer = gate.peerUnit,
            case .number(let mode) = try result(of: .getProperty("RuntimeDirectoryMode", of: peer))
        {
            unit.isGateDirectoryPrivate = mode & 0o001 == 0
        }

        unit.requiredUnits = try RequiredUnit.all(of: settings) { name throws(SystemError) in
            try result(of: .getProperties(ofAnyUnit: name))
        }
        return unit
    }
}

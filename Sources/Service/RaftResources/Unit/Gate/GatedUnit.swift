internal import Raft
internal import RaftPOSIX

/// A unit of the service together with its gate, as systemd reported them at one moment.
///
/// The gate's conditions are programs that systemd runs with the unit's environment. If they run
/// as root, the service's account can use that environment against them. For example, the user
/// `app` adds `LD_PRELOAD=/home/app/own.so` to its own `.env` file, and at the next start, root
/// loads that library. So the conditions run as the unit's user, unless the unit's sandbox would
/// then keep the gate shut.
package struct GatedUnit: Hashable, Sendable {
    package let gate: UnitGate
    package let rules: UnitRules

    /// Whether the unit has `PermissionsStartOnly=`, which runs every condition as root.
    var runsConditionsAsRoot = false

    /// Whether `raftd@NAME` keeps other users out of the directory with the gate's file.
    var isGateDirectoryPrivate = false

    /// A service that this unit requires and that systemd cannot load, with its load state.
    var brokenRequirement: Requirement?

    var automounts = Automounts()

    struct Requirement: Hashable, Sendable {
        let name: String
        let loadState: String
    }

    /// Whether systemd has the unit's settings; it has none of a masked or missing unit.
    package var isLoaded: Bool { rules["LoadState"].text == "loaded" }

    /// The text of the gate's drop-in for this unit.
    package var dropIn: String { gate.dropIn(asRoot: reasonForRoot != nil) }

    /// Whether ``dropIn`` should replace the loaded gate.
    ///
    /// Either that gate runs as root without need, as earlier releases wrote it, or it may not open.
    package var hasOutdatedGate: Bool {
        rules.has(gate) && loadedGateHasRootPrefix != (reasonForRoot != nil)
    }

    /// If the gate has to run as root: a path through which another user can steer it.
    package var pathThatExposesRoot: String? {
        guard runsConditionsAsRoot || reasonForRoot != nil, !rules.runsAsRoot else { return nil }
        return rules.changeableLoaderInput(ignoring: gate.environmentPath)
    }

    /// The warning about ``pathThatExposesRoot``.
    package var rootWarning: String? {
        guard let path = pathThatExposesRoot else { return nil }
        let reason = reasonForRoot ?? "PermissionsStartOnly="
        return "the gate of \(gate.unit) runs as root because of \(reason), so a user who can "
            + "change \(path) can become root, as with LD_PRELOAD: let only root change that "
            + "path and its directories, or remove \(reason)"
    }

    /// A setting that certainly keeps the loaded gate shut, even on the leader; `nil` in doubt.
    ///
    /// This happens if the sandbox was tightened after the gate was written.
    var settingThatShutsGate: String? {
        guard rules.has(gate), !loadedGateHasRootPrefix, !runsConditionsAsRoot else { return nil }
        return rules.settingThatHidesFiles(of: gate)
    }

    /// The setting because of which the gate needs the prefix `+`; `nil` if it opens without.
    private var reasonForRoot: String? {
        guard !runsConditionsAsRoot else { return nil }
        if isGateDirectoryPrivate, !rules.runsAsRoot { return "the peer's RuntimeDirectoryMode=" }
        return rules.settingThatMayBlock(gate)
    }

    private var loadedGateHasRootPrefix: Bool {
        rules["ExecConditionEx"].list.contains { command in
            gate.isOwnCondition(command[1].texts) && command[2].texts.contains("privileged")
        }
    }
}

extension GatedUnit {
    /// Asks systemd for a unit, even if the unit is masked or missing.
    ///
    /// - Throws: ``ResourceProblem``, if systemd does not answer.
    package init(_ name: UnitName, cluster: String) throws(ResourceProblem) {
        self = try ResourceProblem.calling(for: "systemd does not answer") {
            () throws(SystemError) in
            try Self.ask(SystemdConnection(), about: UnitGate(name, cluster: cluster))
        }
    }

    private static func ask(_ systemd: SystemdConnection, about gate: UnitGate) throws(SystemError)
        -> GatedUnit
    {
        let limit = Instant.now + SystemdConnection.timeout
        func answer(to call: BusCall) throws(SystemError) -> BusValue {
            let reply = try systemd.ask([call], until: limit)[0]
            return reply.kind == .reply ? reply.body[0] : .list([])
        }
        let rules = UnitRules(gate.unit, try answer(to: .properties(of: gate.unit)))
        var unit = GatedUnit(gate: gate, rules: rules)
        unit.automounts = .ofThisMachine

        // systemd leaves this deprecated setting out of the list of all properties.
        let startOnly = try answer(to: .property("PermissionsStartOnly", of: gate.unit))
        unit.runsConditionsAsRoot = startOnly.number != 0

        if let peer = gate.peerUnit,
            case .number(let mode) = try answer(to: .property("RuntimeDirectoryMode", of: peer))
        {
            unit.isGateDirectoryPrivate = mode & 0o001 == 0
        }

        let required = rules.requiredServices
        guard !required.isEmpty else { return unit }
        unit.brokenRequirement = try answer(to: .list(required)).list
            .map { Requirement(name: $0[0].text, loadState: $0[2].text) }
            .first { ["masked", "not-found"].contains($0.loadState) }
        return unit
    }
}

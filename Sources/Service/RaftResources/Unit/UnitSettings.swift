internal import RaftCommandLine
internal import RaftPOSIX

/// A unit's systemd properties, with checks of whether `raftd` can restrict the unit to the leader.
///
/// The properties are a snapshot that was read over D-Bus, and the subscript looks them up by
/// systemd's names. `reasonToRejectUnit(serviceUnits:)` rejects units that cannot work as a service
/// at all, such as timer jobs. The extensions analyze the unit's sandbox, environment and
/// dependencies for ``GatedUnit`` and ``UnitWarnings``.
package struct UnitSettings: Hashable, Sendable {
    let name: UnitName
    private let properties: BusValue

    init(_ name: UnitName, _ properties: BusValue) {
        self.name = name
        self.properties = properties
    }

    subscript(key: String) -> BusValue { properties[key] }

    private func unitsListed(in keys: String..., ofType kind: String = "service") -> [String] {
        Set(keys.flatMap { self[$0].list.map(\.text) }).filter { $0.hasSuffix(".\(kind)") }.sorted()
    }

    /// Returns the command lines of a setting such as `ExecStart=`, each as a list of arguments.
    func commandLines(inSetting key: String) -> [[String]] {
        self[key].list.map { $0[1].list.map(\.text) }
    }

    private func treatsAsSuccess(exitStatus status: UInt64) -> Bool {
        self["SuccessExitStatus"][0].list.contains(.number(status))
    }

    var isOneshot: Bool { self["Type"].text == "oneshot" }
    var remainsAfterExit: Bool { self["RemainAfterExit"].number != 0 }

    /// The longest time that systemd lets the unit take to stop.
    ///
    /// `TimeoutStopSec=` applies to each stop command, and once more after the stop signal. Each of
    /// these steps counts as at most a day.
    package var longestStop: Duration {
        let timeout = min(Duration.microseconds(self["TimeoutStopUSec"].number), .seconds(86_400))
        return timeout * (self["ExecStop"].list.count + 1 + self["ExecStopPost"].list.count)
    }

    /// Returns the units of the given type that systemd starts together with this unit.
    func dependencies(ofType type: String = "service") -> [String] {
        unitsListed(in: "Wants", "Requires", "BindsTo", ofType: type)
    }

    /// The services that systemd stops together with this unit.
    var dependents: [String] {
        unitsListed(in: "RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf")
    }

    /// Returns the programs that a setting such as `ExecStart=` runs, including those inside `sh
    /// -c`.
    func parsedCommands(inSetting key: String) -> [SimpleCommand] {
        var parser = ShellCommandParser()
        return commandLines(inSetting: key).flatMap { parser.commands(in: $0) }
    }

    /// Whether the unit's own commands have no effect, as with `ExecStart=/bin/true`.
    var doesNothing: Bool {
        ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"].flatMap(parsedCommands)
            .allSatisfy(\.doesNothing)
    }

    /// Returns whether the unit has the gate's drop-in, which keeps it from starting without the
    /// lease.
    ///
    /// A drop-in that another release wrote counts too.
    package func hasGate(_ gate: UnitGate) -> Bool {
        commandLines(inSetting: "ExecCondition").contains { $0.dropFirst() == ["-e", gate.path] }
    }

    /// Returns the drop-in of another cluster's gate, such as one that `raftctl leave` has kept.
    package func gateDropIn(otherThan gate: UnitGate) -> String? {
        let clusters = commandLines(inSetting: "ExecCondition").compactMap(\.last)
            .filter { $0.hasPrefix("/run/raft/") && !$0.isAtOrBelow(gate.directory) }
            .compactMap { $0.split(separator: "/").dropFirst(2).first }
        return self["DropInPaths"].texts.first { path in
            clusters.contains { path.lastPathComponent == "raft-\($0).conf" }
        }
    }

    /// Returns whether removing the gate file really keeps the unit from starting.
    ///
    /// The gate's `ExecCondition=` commands exit with 1 or 254 if the file is missing. If the unit
    /// lists those statuses in `SuccessExitStatus=`, systemd starts it anyway.
    package func canStartBeBlocked(by gate: UnitGate) -> Bool {
        let isBlockedByTest = hasGate(gate) && !treatsAsSuccess(exitStatus: 1)
        let hasScript = commandLines(inSetting: "ExecCondition").contains {
            $0.last == gate.conditionScript
        }
        let isBlockedByScript = hasScript && !treatsAsSuccess(exitStatus: 254)
        return isBlockedByTest || isBlockedByScript
    }

    /// Returns the units that do the real work if this is only an umbrella unit.
    ///
    /// For example, `postgresql` only pulls in `postgresql@15-main`. systemd starts such a worker
    /// before it checks the umbrella's gate, so the worker could run on any machine.
    ///
    /// Units in `held` are left out, because they are already part of the service. The result is
    /// empty for a unit that does work of its own, such as `nfs-server`.
    package func workersBehindUmbrellaUnit(excluding held: [UnitName]) -> [String] {
        guard isOneshot, remainsAfterExit,
            parsedCommands(inSetting: "ExecStart").allSatisfy(\.doesNothing)
        else {
            return []
        }
        let parts = unitsListed(in: "ConsistsOf")
        let areAllDependenciesWorkers = doesNothing && parts.isEmpty
        let workers =
            areAllDependenciesWorkers ? dependencies() : dependencies().filter(parts.contains)
        return workers.filter { !held.map(\.description).contains($0) }
    }

    /// Returns why `raftd` cannot run this unit as part of the service, or `nil` if it can.
    ///
    /// `held` lists all units of the service.
    package func reasonToRejectUnit(serviceUnits held: [UnitName]) -> String? {
        if name.description.hasPrefix("raftd@") { return "\(name) is a peer, and not a service" }
        if case let workers = workersBehindUmbrellaUnit(excluding: held), !workers.isEmpty {
            return
                "\(name) only pulls in \(workers.joinedAsList(with: "and")), which would run on any machine: "
                + "write \(Self.unitFlags(for: workers)) instead"
        }
        let timer = unitsListed(in: "TriggeredBy", ofType: "timer").first
        let isTimerJob = timer != nil && self["Restart"].text != "always"
        let isOneshotJob = isOneshot && !remainsAfterExit
        if isTimerJob || isOneshotJob {
            return
                "\(name) is a job\(timer.map { " of \($0)" } ?? ""), which the leader would repeat "
                + "without end: see \"Run a job once a night\" in the manual"
                + (isOneshot ? "" : "; if it is a server, stop and disable the timer")
        }
        guard treatsAsSuccess(exitStatus: 1), treatsAsSuccess(exitStatus: 254) else { return nil }
        return
            "\(name) would ignore its gate, and could start without the lease: remove 1 or 254 from its SuccessExitStatus="
    }

    static func unitFlags(for units: [String]) -> String {
        units.map { "--unit \($0.shellQuoted)" }.joined(separator: " ")
    }
}

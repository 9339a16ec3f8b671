internal import RaftCommandLine

/// The settings of a unit, and how far a lease can hold a unit that has them.
package struct UnitRules: Hashable, Sendable {
    let name: UnitName
    private let properties: BusValue

    init(_ name: UnitName, _ properties: BusValue) {
        self.name = name
        self.properties = properties
    }

    subscript(key: String) -> BusValue { properties[key] }

    private func units(_ keys: String..., of kind: String = "service") -> [String] {
        Set(keys.flatMap { self[$0].list.map(\.text) }).filter { $0.hasSuffix(".\(kind)") }.sorted()
    }

    func commands(_ key: String) -> [[String]] {
        self[key].list.map { $0[1].list.map(\.text) }
    }

    private func succeeds(with status: UInt64) -> Bool {
        self["SuccessExitStatus"][0].list.contains(.number(status))
    }

    private var isOneshot: Bool { self["Type"].text == "oneshot" }
    var remainsAfterExit: Bool { self["RemainAfterExit"].number != 0 }

    /// How long systemd lets the unit stop, up to a day for each step.
    ///
    /// `TimeoutStopSec=` applies to each stop command, and once more after the stop signal.
    package var longestStop: Duration {
        let timeout = min(Duration.microseconds(self["TimeoutStopUSec"].number), .seconds(86_400))
        return timeout * (self["ExecStop"].list.count + 1 + self["ExecStopPost"].list.count)
    }

    /// The units of this type that systemd starts together with this one.
    func dependencies(ofType type: String = "service") -> [String] {
        units("Wants", "Requires", "BindsTo", of: type)
    }

    /// The services that systemd stops together with this one.
    var dependents: [String] { units("RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf") }

    /// What a setting such as `ExecStart=` runs, also inside `sh -c`.
    func programs(_ key: String) -> [SimpleCommand] {
        var reader = CommandReader()
        return commands(key).flatMap { reader.commands(in: $0) }
    }

    /// Whether the unit's own commands have no effect, as with `ExecStart=/bin/true`.
    var doesNothing: Bool {
        ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"].flatMap(programs)
            .allSatisfy(\.doesNothing)
    }

    /// Whether systemd has loaded a drop-in with this gate, of any version.
    package func has(_ gate: UnitGate) -> Bool {
        commands("ExecCondition").contains { $0.dropFirst() == ["-e", gate.path] }
    }

    /// Whether the gate stops a start; `SuccessExitStatus=` applies to its conditions too.
    package func isHeld(by gate: UnitGate) -> Bool {
        has(gate) && !succeeds(with: 1)
            || commands("ExecCondition").contains { $0.last == gate.script } && !succeeds(with: 254)
    }

    /// The units that do the work of this one, and are not among those of the service.
    ///
    /// systemd starts them before it looks at the gate. A unit that does work of its own, such as
    /// `nfs-server`, has helpers but no workers.
    package func workers(besides held: [UnitName]) -> [String] {
        guard isOneshot, remainsAfterExit, programs("ExecStart").allSatisfy(\.doesNothing) else {
            return []
        }
        let parts = units("ConsistsOf")
        let workers =
            doesNothing && parts.isEmpty ? dependencies() : dependencies().filter(parts.contains)
        return workers.filter { !held.map(\.description).contains($0) }
    }

    /// Why the unit cannot be a part of a service with these units; `nil` if it can.
    package func reasonToRefuse(among held: [UnitName]) -> String? {
        if name.description.hasPrefix("raftd@") { return "\(name) is a peer, and not a service" }
        if case let workers = workers(besides: held), !workers.isEmpty {
            return
                "\(name) only pulls in \(workers.listed(with: "and")), which would run on any machine: "
                + "write \(Self.flags(for: workers)) instead"
        }
        let timer = units("TriggeredBy", of: "timer").first
        if timer != nil && self["Restart"].text != "always" || isOneshot && !remainsAfterExit {
            return
                "\(name) is a job\(timer.map { " of \($0)" } ?? ""), which the leader would repeat "
                + "without end: see \"Run a job once a night\" in the manual"
                + (isOneshot ? "" : "; if it is a server, stop and disable the timer")
        }
        guard succeeds(with: 1), succeeds(with: 254) else { return nil }
        return "no gate can hold \(name): remove 1 or 254 from its SuccessExitStatus="
    }

    static func flags(for units: [String]) -> String {
        units.map { "--unit \($0.inShell)" }.joined(separator: " ")
    }
}

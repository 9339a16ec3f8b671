internal import RaftCommandLine

/// The settings of a unit, and how far a lease can hold a unit that has them.
package struct UnitRules: Hashable, Sendable {
    private let name: UnitName
    private let properties: BusValue

    init(_ name: UnitName, _ properties: BusValue) {
        (self.name, self.properties) = (name, properties)
    }

    subscript(key: String) -> BusValue {
        properties.list.first { $0[0].text == key }?[1] ?? .list([])
    }

    private func units(_ keys: String..., of kind: String = "service") -> [String] {
        Set(keys.flatMap { self[$0].list.map(\.text) }).filter { $0.hasSuffix(".\(kind)") }.sorted()
    }

    private func commands(_ key: String) -> [[String]] {
        self[key].list.map { $0[1].list.map(\.text) }
    }

    private func succeeds(with status: UInt64) -> Bool {
        self["SuccessExitStatus"][0].list.contains(.number(status))
    }

    private var isOneshot: Bool { self["Type"].text == "oneshot" }
    private var remains: Bool { self["RemainAfterExit"].number != 0 }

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
    /// systemd starts them before it looks at the gate.
    package func workers(besides held: [UnitName]) -> [String] {
        guard isOneshot, remains else { return [] }
        let (wanted, parts) = (units("Wants", "Requires", "BindsTo"), units("ConsistsOf"))
        let all = ["ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop"].flatMap(commands)
        let doesNothing = all.allSatisfy {
            ["true", "echo"].contains($0.first?.split(separator: "/").last)
        }
        let workers = doesNothing && parts.isEmpty ? wanted : parts.filter(wanted.contains)
        return workers.filter { !held.map(\.description).contains($0) }
    }

    /// Why the unit cannot be a part of a service with these units; `nil` if it can.
    package func objection(among held: [UnitName]) -> String? {
        if name.description.hasPrefix("raftd@") { return "\(name) is a peer, and not a service" }
        if case let workers = workers(besides: held), !workers.isEmpty {
            return
                "\(name) only pulls in \(workers.listed(with: "and")), which would run on any machine: "
                + "write \(Self.flags(workers)) instead"
        }
        let timer = units("TriggeredBy", of: "timer").first
        if timer != nil && self["Restart"].text != "always" || isOneshot && !remains {
            return
                "\(name) is a job\(timer.map { " of \($0)" } ?? ""), which the leader would repeat "
                + "without end: see \"Run a job once a night\" in the manual"
                + (isOneshot ? "" : "; if it is a server, stop and disable the timer")
        }
        guard succeeds(with: 1), succeeds(with: 254) else { return nil }
        return "no gate can hold \(name): remove 1 or 254 from its SuccessExitStatus="
    }

    /// A sentence for each thing that does not follow the lease together with these units.
    package func doubts(among held: [UnitName]) -> [String] {
        if let objection = objection(among: held) { return [objection] }
        let companions = units("RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf")
            .filter { !held.map(\.description).contains($0) }
        // systemd adds these by itself, as for `PrivateTmp=` and `StateDirectory=`.
        let usual = ["-", "run", "tmp", "usr", "var", "var-tmp", "var-log"].map { "\($0).mount" }
        let mounts = units("Wants", "Requires", "BindsTo", of: "mount").filter {
            !usual.contains($0)
        }
        return companions.map {
            "\($0) stops with \(name), but does not follow the lease: give raftctl update the flags "
                + "\(Self.flags(held.map(\.description) + companions))"
        }
            + mounts.map {
                "\(name) asks for \($0), which can be mounted on any machine, and outlives a lease: "
                    + "a shared disk is not protected"
            }
            + (remains && !commands("ExecStop").isEmpty
                ? [
                    "if \(name) starts work outside its control group, that work outlives a lease until "
                        + "ExecStop= has ended it"
                ] : [])
    }

    private static func flags(_ units: [String]) -> String {
        units.map { "--unit \($0.inShell)" }.joined(separator: " ")
    }
}

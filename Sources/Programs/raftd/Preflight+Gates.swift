import RaftCommandLine
import RaftConfiguration
import RaftResources

extension Preflight {
    /// Checks that each unit has a gate that holds, and that gives the service's account nothing.
    mutating func checkGates(of installed: [InstalledUnit]) {
        let units: [GatedUnit]
        do {
            units = try installed.map { try GatedUnit($0.name, cluster: run.configuration.cluster) }
        } catch {
            return checklist.add(.bad, "\(error)")
        }
        for warning in units.compactMap(\.rootWarning) { checklist.add(.doubtful, warning) }

        // `init`, `join` and `update` are about to write new gates.
        guard !run.isBeforeSetup else { return }
        for unit in units where unit.hasOutdatedGate {
            checklist.add(
                .doubtful,
                "the gate of \(unit.gate.unit) is out of date: run raftctl update "
                    + "\(run.configuration.cluster.inShell), or replace its drop-in as below")
        }
        let missing = units.filter { !$0.rules.isHeld(by: $0.gate) }
        if !missing.isEmpty { checklist.add(.bad, "\(MissingGates(units: missing))") }
        let toWrite = units.filter { $0.hasOutdatedGate || missing.contains($0) }
        if !toWrite.isEmpty { appendix = MissingGates(units: toWrite).dropIns }
    }
}

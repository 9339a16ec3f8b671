import RaftCommandLine
import RaftConfiguration
import RaftResources

extension Preflight {
    /// Checks the gate of each systemd unit, which is a drop-in that keeps the unit from starting
    /// without the leader's lease.
    ///
    /// Each gate must be effective and up to date. It must also not give the service's account a
    /// way to gain root privileges.
    mutating func checkGateDropIns(of installed: [InstalledUnit]) {
        let units: [GatedUnit]
        do {
            units = try installed.map {
                try GatedUnit($0.name, cluster: runOptions.configuration.cluster)
            }
        } catch {
            return report.add(.bad, "\(error)")
        }
        for warning in units.compactMap(\.rootWarning) { report.add(.doubtful, warning) }

        // `raftctl init`, `join` and `update` are about to write new gates, so the old ones do not
        // matter.
        guard !runOptions.isBeforeSetup else { return }
        if runOptions.installedService != nil {
            for reason in units.compactMap({ $0.reasonStartWouldFail(isAlone: units.count == 1) }) {
                report.add(.bad, "the service cannot start: \(reason)")
            }
        }
        for unit in units where unit.hasOutdatedGate {
            report.add(
                .doubtful,
                "the gate of \(unit.gate.unit) is out of date: run raftctl update "
                    + "\(runOptions.configuration.cluster.shellQuoted), or replace its drop-in as below"
            )
        }
        let missing = units.filter { !$0.settings.canStartBeBlocked(by: $0.gate) }
        if !missing.isEmpty { report.add(.bad, "\(MissingGateDropInsError(units: missing))") }
        let toWrite = units.filter { $0.hasOutdatedGate || missing.contains($0) }
        if !toWrite.isEmpty { appendix = MissingGateDropInsError(units: toWrite).dropIns }
    }
}

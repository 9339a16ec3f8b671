import RaftCommandLine
import RaftConfiguration
import RaftDaemon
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
        for warning in units.compactMap(\.rootWarning) + units.compactMap(\.hiddenGateWarning) {
            report.add(.doubtful, warning)
        }
        checkStart(of: units)

        // `raftctl init`, `join` and `update` are about to write new gates, so the old ones do not
        // matter.
        guard !runOptions.isBeforeSetup else { return }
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

    /// Reports what the units lack on this machine.
    ///
    /// Before a setup, that is only a warning, because the cluster may need this machine's vote.
    private mutating func checkStart(of units: [GatedUnit]) {
        let isBeforeSetup = runOptions.isBeforeSetup
        guard isBeforeSetup || runOptions.installedService != nil,
            let peer = runOptions.configuration.peer(runOptions.id), peer.priority != 0
        else { return }
        let prediction = StartPrediction(units, ignoringRefusals: isBeforeSetup)
        let location = isBeforeSetup ? " on \(peer.address.host)" : ""
        for blocker in prediction.blockers {
            report.add(
                isBeforeSetup ? .doubtful : .bad, "the service cannot start\(location): \(blocker)")
        }
        let disproved = DisprovedDoubtsFile(in: runOptions.daemonOptions.directory).doubts
        for doubt in prediction.doubts where !disproved.contains(doubt) {
            report.add(.doubtful, "the service may be unable to start\(location): \(doubt)")
        }
    }
}

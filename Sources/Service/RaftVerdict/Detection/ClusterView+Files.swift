internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

// Whether the peers and this machine use the same `cluster.json`.
extension ClusterView {
    var fileFindings: [Finding] {
        find(.reloadRefused, by: \.refusal) + find(.needsRestart, by: \.restartKeys) + differences
            + mixedBootstrap + sharedHosts
    }

    /// The peers whose file differs from this machine's, which is the one that the operator sees.
    private var differences: [Finding] {
        let files = reports.compactMap(\.configuration)
        guard let own = configuration ?? leaderReport?.configuration ?? files.first else {
            return []
        }
        // A peer that waits for a restart has the old timing, even if this machine's file has it too.
        let old = reports.first { $0.restartKeys != nil }?.configuration
        let new = old.flatMap { old in ([own] + files).first { !$0.hasSameTiming(as: old) } } ?? own
        return find(.otherTiming) { $0.configuration?.hasSameTiming(as: new) == false }
            + find(.awaitsReload) { $0.configuration?.hasSameIDs(as: own) == false }
            + find(.otherLayout) {
                $0.configuration?.safety == own.safety && $0.configuration?.layout != own.layout
            }
    }

    private var mixedBootstrap: [Finding] {
        let lacking = ids(where: \.mayBootstrap)
        guard mayBootstrap ? lacking.count < reports.count : !lacking.isEmpty else { return [] }
        let owners =
            (lacking.isEmpty ? [] : [machines.names(lacking)])
            + (mayBootstrap ? ["this machine"] : [])
        return [Finding(.mixedBootstrap, lacking, detail: owners.joined(separator: " and of "))]
    }

    /// The hosts with so many members that the rest is no majority; loopback is for trying things out.
    private var sharedHosts: [Finding] {
        let hosts = members.map { id in
            address(of: id).flatMap { $0.isLoopback ? nil : $0.host.lowercased() }
        }
        return hosts.compactMap(\.self).distinct.compactMap { host in
            let ids = zip(members, hosts).filter { $1 == host }.map(\.0)
            guard ids.count > 1, members.count - ids.count < quorum else { return nil }
            return Finding(.sharedHost, ids, detail: host)
        }
    }
}

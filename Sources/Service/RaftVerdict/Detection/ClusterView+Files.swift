internal import RaftAuthentication
package import RaftClient
package import RaftConfiguration
internal import RaftWire

// Checks whether the peers and the client's own machine use the same cluster file (`cluster.json`),
// and whether the peers have the same options for the service.
extension ClusterView {
    /// The findings about the cluster files, such as files that differ.
    var clusterFileFindings: [Finding] {
        fileMismatchFindings
            + mixedBootstrapFindings + sharedHostFindings + serviceMismatchFindings
    }

    /// Returns the findings about peers that believe unsigned datagrams.
    ///
    /// Only the reports show who has a key, because a peer may get its key from `--key-file`.
    package func keyFindings(for file: ClusterConfiguration) -> [Finding] {
        let accepting = makeFindings(.acceptsUnsigned) {
            $0.key != nil && ($0.acceptsUnsigned || file.unsigned == .accepted)
        }
        guard file.bootstrapConditions.needsKey else { return accepting }
        return accepting
            + makeFindings(.noKey) { $0.lacksKey && !$0.hasEmptyDisk }
    }

    /// The finding about peers that would run a different service than the leader.
    ///
    /// A digest cannot say which side is newer, so the detail names the machines on the other side.
    private var serviceMismatchFindings: [Finding] {
        func digest(of peer: StateReport) -> String? { mayLead(peer) ? peer.serviceDigest : nil }
        let reference = leaderReport.flatMap(digest) ?? reports.compactMap(digest).first
        let differing = ids { digest(of: $0) != nil && digest(of: $0) != reference }
        guard !differing.isEmpty else { return [] }
        let others = machines.namesJoinedByAnd(ids { digest(of: $0) == reference })
        return [Finding(.serviceDiffers, differing, detail: others)]
    }

    /// The findings about peers whose cluster file differs from the client's.
    ///
    /// The client's file is the reference, because it is the file that the operator sees.
    private var fileMismatchFindings: [Finding] {
        let files = reports.compactMap(\.configuration)
        guard let reference = configuration ?? leaderReport?.configuration ?? files.first else {
            return []
        }
        // A peer that is waiting for a restart still uses the old timing. It must be reported even
        // if the client's file has the old timing too, so the new timing may have to come from
        // another peer.
        let old = reports.first { $0.restartKeys != nil }?.configuration
        let new =
            old.flatMap { old in ([reference] + files).first { !$0.hasSameTiming(as: old) } }
            ?? reference
        return makeFindings(.otherTiming) { $0.configuration?.hasSameTiming(as: new) == false }
            + makeFindings(.awaitsReload) { $0.configuration?.hasSameIDs(as: reference) == false }
            + makeFindings(.otherLayout) {
                $0.configuration?.safety == reference.safety
                    && $0.configuration?.layout != reference.layout
            }
    }

    /// The finding that only some cluster files have `"bootstrap": false`, or an empty list if they
    /// all agree.
    ///
    /// The setting prevents a second cluster only if every file has it.
    private var mixedBootstrapFindings: [Finding] {
        let lacking = ids(where: \.mayBootstrap)
        let isMixed = mayBootstrap ? lacking.count < reports.count : !lacking.isEmpty
        guard isMixed else { return [] }
        let owners =
            (lacking.isEmpty ? [] : [machines.namesJoinedByAnd(lacking)])
            + (mayBootstrap ? ["this machine"] : [])
        return [Finding(.mixedBootstrap, lacking, detail: owners.joined(separator: " and of "))]
    }

    /// The findings about hosts that are a single point of failure.
    ///
    /// Such a host runs so many members that losing it would leave no majority. Loopback addresses
    /// are exempt, because such a cluster is only an experiment.
    private var sharedHostFindings: [Finding] {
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

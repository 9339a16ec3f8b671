internal import RaftCommandLine
package import RaftControlKit
internal import RaftPOSIX
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension Flag {
    /// The `--here` flag of `raftctl metrics`, which limits the output to this machine's peer.
    static let metricsHere = Flag(
        "--here", .optional("ID"), "print only the metrics of this machine's peer, or of peer ID")
}

extension Command {
    /// The `raftctl metrics` command, which prints the peers' metrics in the Prometheus text
    /// format.
    package static let metrics = Command(
        syntax: CommandSyntax(
            "metrics", "print the peers' metrics in the Prometheus text format",
            explanation: """
                Prints the counters and gauges of all peers in the Prometheus text format. For a
                peer that does not answer, it prints only raft_peer_reachable 0. Exits with 1 if no
                peer answers.

                Use --here for the textfile collector of node_exporter. It queries only this
                machine's peer, so that each peer is reported once instead of by every machine.
                Add --all, so that it keeps working when the machine gets a second cluster. Replace
                the old file even if the exit status is 1, as the example does, or the file keeps
                showing the last metrics of a dead peer.
                """,
            flags: [.metricsHere, .all], excluding: [.json],
            examples: [
                "cd /var/lib/node_exporter && raftctl metrics --here --all >raft.new; "
                    + "mv raft.new raft.prom"
            ])
    ) { context in
        let client = try context.makeClient()
        var asked = Array(client.configuration.peers.indices)
        let isHere = context.arguments.has(.metricsHere)
        if isHere {
            let ids = try context.localPeerIDs(
                client, named: context.peerID(from: .metricsHere, client), suggesting: "--here ID")
            asked = ids.compactMap(client.index)
        }
        // No metric shows the output of a health check, and asking for it can cost a round trip.
        client.wantsCheckOutput = false
        let deadline = context.withFreshDeadline.deadline
        let (targets, view) = try client.fetchReplies(
            to: .metrics(after: 0), ofPeersAt: asked, until: deadline
        ) {
            try isHere
                ? client.fetchClusterView(ofPeersAt: asked, until: deadline)
                : client.pollClusterHealth(until: deadline, isGood: \.verdict.isConclusive).view
        }
        let text = client.configuration.metricsText(
            of: targets, at: asked, fullView: isHere ? nil : view, partialView: view)
        try context.console.write(text)
        guard targets.containsCompleteMetrics else {
            throw client.configuration.noReplyError(fromPeersAt: asked, within: context.timeout)
        }
        return .done
    }
}

extension ClusterConfiguration {
    /// Merges the metrics of the peers at the given indices into one text in the Prometheus format.
    ///
    /// The text also says whether each peer has replied. If `fullView` is given, the text includes
    /// the cluster's overall health and the outages that the peers report. `partialView` covers
    /// only this machine's peers, so it adds only the outages.
    func metricsText(
        of targets: [PeerQuery.Target], at indices: [Int], fullView view: ClusterView? = nil,
        partialView partial: ClusterView? = nil
    ) -> String {
        let texts = indices.map { (peers[$0].id, targets[$0].metrics) }
        var exposition = PrometheusExposition()
        exposition.addReachabilityGauge(for: texts.map { ($0, $1 != nil) }, of: cluster)
        if let view { exposition.add(view.verdict, of: cluster) }
        exposition.add(peerOutages: (view ?? partial)?.outagesKnownToSinglePeers ?? [], of: cluster)
        for (_, text) in texts { exposition.addMetrics(text ?? "") }
        return exposition.text
    }
}

extension [PeerQuery.Target] {
    /// Whether any peer has sent all of its metrics.
    var containsCompleteMetrics: Bool { contains { $0.metrics != nil } }
}

extension PeerQuery.Target {
    /// The peer's metrics, joined from all pages of its reply.
    ///
    /// It is `nil` if the last page has not arrived.
    fileprivate var metrics: String? {
        let pages = replies.compactMap { received -> MetricsPage? in
            if case .metrics(let page) = received.reply { page } else { nil }
        }
        guard let last = pages.last, last.next == nil else { return nil }
        return pages.map(\.text).joined()
    }
}

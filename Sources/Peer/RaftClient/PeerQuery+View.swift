package import Raft
internal import RaftCommandLine
package import RaftConfiguration
internal import RaftPOSIX
package import RaftWire

extension PeerQuery {
    /// Builds a view of the cluster from each peer's latest reply.
    ///
    /// A reply that is older than `limit` counts as missing. Each report says how much time was
    /// left on the peer's election timer and lease. The view subtracts the time that has passed
    /// since then.
    package func makeClusterView(
        of configuration: ClusterConfiguration, at now: Instant, notOlderThan limit: Duration? = nil
    ) -> ClusterView {
        let statuses = targets.map { $0.status(at: now, notOlderThan: limit) }
        let refusing = statuses.compactMap(\.report).flatMap(\.refusingPeers)
        return ClusterView(
            cluster: configuration.cluster,
            peers: configuration.peers.indices.map { index in
                let peer = configuration.peers[index]
                // Linux sends at most one "port unreachable" error per second, and it may have gone
                // to another peer. So the client also relies on the refusals that the peers report.
                let isRefused =
                    statuses[index] == .unreachable(.noAnswer) && refusing.contains(peer.id)
                    && now - targets[index].firstSendTime >= Self.directReplyTimeout
                return PeerView(
                    peer: peer, status: isRefused ? .unreachable(.refused) : statuses[index])
            }, configuration: configuration.digest, hasKeys: configuration.keyFile != nil,
            mayBootstrap: configuration.mayBootstrap,
            needsAllPeers: configuration.bootstrapConditions.needsAllPeers,
            isPreempting: configuration.isPreempting,
            clientVersion: ProgramSyntax.version, fileName: configuration.fileName,
            selectingOptions: configuration.selectingOptions, script: configuration.script,
            isCutByScript: configuration.scriptCutFile.map(FileUtilities.exists) ?? false,
            raftctlCommand: configuration.raftctlCommand)
    }

    /// How long the client waits for a silent peer before it believes other peers' reports that the
    /// silent peer's port is closed.
    private static let directReplyTimeout = Duration.milliseconds(200)

    /// Builds a view of the cluster from only the replies of the last 250 ms.
    ///
    /// This suits a client that is polling for a change.
    package func recentView(of configuration: ClusterConfiguration, at now: Instant) -> ClusterView
    {
        makeClusterView(of: configuration, at: now, notOlderThan: Self.recentReplyAge)
    }

    /// Returns the latest state report of each peer that has answered this query, however old the
    /// report is.
    package func latestReports(at now: Instant) -> [StateReport] {
        targets.compactMap { $0.status(at: now, notOlderThan: nil).report }
    }

    private static let recentReplyAge = Duration.milliseconds(250)
}

extension PeerQuery.Target {
    fileprivate func status(at now: Instant, notOlderThan limit: Duration?) -> PeerView.Status {
        if let unreachable { return .unreachable(unreachable) }
        guard let received = replies.last, case .state(var report) = received.reply
        else { return .unreachable(.noAnswer) }
        // The pieces of a long report, and those of the next one, each take another round trip.
        // With round trips of 100 ms, a joined report may thus be 200 ms older than `limit`.
        let roundTrip = min(received.arrivalTime - received.requestTime, .milliseconds(400))
        let age = now - received.arrivalTime - min(received.timeForPieces, roundTrip) * 2
        if let limit, age > limit { return .unreachable(.noAnswer) }
        report.electionTimer = report.electionTimer.map {
            max(.zero, $0 - (now - received.arrivalTime))
        }
        report.lease = report.lease.map { max(.zero, $0 - (now - received.requestTime)) }
        return .answered(report)
    }

    /// Returns whether the lease that the peer last reported is still valid.
    ///
    /// The lease is measured from when the request was sent, because the reply may have been
    /// delayed. Suppose that a request leaves at 0 ms, and that a reply with a lease of 300 ms
    /// arrives at 200 ms. The peer may have replied at once, so the client can rely on the lease
    /// only until 300 ms. By 500 ms, another peer could be leading.
    func hasLease(at now: Instant) -> Bool {
        guard let received = replies.last, case .state(let report) = received.reply,
            let lease = report.lease
        else { return false }
        return now - received.requestTime < lease
    }
}

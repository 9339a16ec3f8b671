package import Raft
package import RaftConfiguration
internal import RaftWire

extension PeerQuery {
    /// The states of the peers, by their last replies.
    ///
    /// A reply that is older than the limit counts as missing. Timers are reduced by the time since
    /// the reply arrived.
    package func view(
        of configuration: ClusterConfiguration, at now: Instant, notOlderThan limit: Duration? = nil
    ) -> ClusterView {
        let statuses = targets.map { $0.status(at: now, notOlderThan: limit) }
        let refusing = statuses.flatMap { status -> [NodeID] in
            if case .answered(let report) = status { report.refusingPeers } else { [] }
        }
        return ClusterView(
            cluster: configuration.cluster,
            peers: configuration.peers.indices.map { index in
                let peer = configuration.peers[index]
                // Linux sends a client one such refusal per second, and another peer might have got
                // it.
                let isRefused =
                    statuses[index] == .unreachable(.noAnswer) && refusing.contains(peer.id)
                    && now - targets[index].asked >= Self.patience
                return PeerView(
                    peer: peer, status: isRefused ? .unreachable(.refused) : statuses[index])
            }, configuration: configuration.digest, hasKeys: configuration.keyFile != nil,
            mayBootstrap: configuration.mayBootstrap, fileName: configuration.fileName)
    }

    /// How long to wait for a peer before relying on the other peers' reports about it.
    private static let patience = Duration.milliseconds(200)

    /// The view for a client that waits for a change: a reply counts for a quarter of a second.
    package func recentView(of configuration: ClusterConfiguration, at now: Instant) -> ClusterView
    {
        view(of: configuration, at: now, notOlderThan: .milliseconds(250))
    }
}

extension PeerQuery.Target {
    fileprivate func status(at now: Instant, notOlderThan limit: Duration?) -> PeerView.Status {
        if let unreachable { return .unreachable(unreachable) }
        guard let received = replies.last, case .state(var report) = received.reply,
            limit.map({ now - received.at <= $0 }) ?? true
        else { return .unreachable(.noAnswer) }
        report.electionTimer = report.electionTimer.map { max(.zero, $0 - (now - received.at)) }
        report.lease = report.lease.map { max(.zero, $0 - (now - received.asked)) }
        return .answered(report)
    }

    /// Whether the peer's lease still runs; it counts from the request, because a reply may be
    /// slow.
    func hasLease(at now: Instant) -> Bool {
        guard let received = replies.last, case .state(let report) = received.reply,
            let lease = report.lease
        else { return false }
        return now - received.asked < lease
    }
}

internal import Raft
internal import RaftWire

// When an address in the cluster file does not answer, this peer asks the machine there for its
// cluster id.
//
// That machine may have a different cluster file, in which case it ignores this peer's Raft
// messages. However, every release answers a client's GetState request, so this peer sends its
// query as a client.
extension RaftServer {
    /// Sends a GetState query to each of these machines, to learn whether it belongs to a cluster.
    ///
    /// A peer with an empty disk does not sign the query, because the other cluster may have
    /// different keys.
    mutating func queryClusterIDs(at targets: [PeerEndpoint], _ step: inout ServerStep) {
        let interval = node.isEmpty || !node.isMember ? Duration.zero : .seconds(1)
        let now = step.now
        clusterIDQueries = clusterIDQueries.filter {
            now < $1.sendTime + MembersPolicy.observationLifetime
        }
        for (peer, endpoint) in targets {
            let last = clusterIDQueries[endpoint]
            guard last.map({ now >= $0.sendTime + interval }) ?? true else { continue }
            clusterIDQueries[endpoint] = sendStateQuery(at: (peer, endpoint), after: last, &step)
        }
    }

    /// Handles a datagram if it answers one of this peer's cluster id queries, and returns whether
    /// it did.
    mutating func receiveClusterIDReply(_ datagram: IncomingDatagram, _ step: inout ServerStep)
        -> Bool
    {
        guard !clusterIDQueries.isEmpty, let query = clusterIDQueries[datagram.source],
            step.now < query.sendTime + MembersPolicy.observationLifetime,
            let (peer, report) = query.decodeReply(in: datagram, codec)
        else { return false }
        let header = report.configuration?.membershipHeader
        let hasOtherFile =
            report.configuration.map { digest.describeDifference(from: $0) != nil } ?? false
        // A cluster without a membership record has no cluster id, but a term above zero shows that
        // it exists.
        let isClusterWithoutID = node.isEmpty && hasOtherFile && report.term > .zero
        guard header?.clusterID != nil || isClusterWithoutID else { return true }
        let isTrusted = !authentication.hasKeys || query.isSigned
        if isTrusted || node.isEmpty {
            observeForeignPeer(peer, at: datagram.source, header, isAnswer: isTrusted, &step)
        }
        return true
    }
}

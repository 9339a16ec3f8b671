package import RaftPOSIX
package import Raft
package import RaftConfiguration
internal import RaftWire

// Finds peers that are not where the cluster file says. During a membership change, the file may
// omit peers, or list addresses that they do not use yet.
extension ClusterClient {
    /// How long a query waits for answers while it searches for peers whose addresses have changed.
    private static let searchTimeout = Duration.milliseconds(250)

    /// Returns the address from which a peer last replied, if that differs from its address in the
    /// cluster file.
    package func confirmedAlternateAddress(ofPeerAt index: Int) -> SocketAddress? {
        transport.peerAddresses.confirmedAlternateAddress(of: index)
    }

    /// Returns a peer's address for the user, which is the one in the cluster file unless the peer
    /// has replied from another host.
    package func presentAddress(of id: NodeID) -> PeerAddress? {
        guard let index = index(of: id) else { return nil }
        let listed = configuration.peers[index].address
        let hosts = transport.peerAddresses.resolvedAddresses(of: index).map(\.hostText)
        guard let found = confirmedAlternateAddress(ofPeerAt: index), !found.isLoopback,
            !hosts.contains(found.hostText)
        else { return listed }
        return (try? PeerAddress("\(found)")) ?? listed
    }

    /// The peers that currently run on this machine.
    package var localPeers: [NodeID] {
        ((try? localPeerIndices()) ?? []).map { configuration.peers[$0].id }
    }

    /// Returns whether a peer currently runs on this machine.
    ///
    /// The result can change, because a peer may move to another machine.
    package func isLocalPeer(_ id: NodeID) -> Bool { localPeers.contains(id) }

    /// Records the new addresses of the moved peers that a report mentions.
    ///
    /// Pass only a report that a query has accepted, because anybody could forge an unsolicited one.
    ///
    /// - Returns: The indices of the peers that got a new address.
    func recordMovedPeers(reportedIn report: StateReport, by sender: Int) -> [Int] {
        // A peer that was started with the new cluster file reports a member at its old address as
        // a foreign peer.
        let missing = report.foreignPeer.flatMap {
            $0.kind == .member ? MovedPeer($0.id, at: $0.address) : nil
        }
        return (report.moved + [missing].compactMap(\.self)).compactMap { peer in
            guard let index = index(of: peer.id), let address = SocketAddress(text: peer.address)
            else { return nil }
            // A loopback address is useful only if the reporting peer is on this machine.
            let isUsable = !address.isLoopback || transport.peerAddresses.lastReplyWasLocal(sender)
            guard isUsable,
                transport.peerAddresses.setAlternateAddress(index, to: address, at: .now)
            else { return nil }
            return index
        }
    }

    /// Searches for peers that are not at their address in the cluster file, and returns whether it
    /// found any that it did not know of.
    ///
    /// The client asks all peers for their state, because each peer reports which members send from
    /// an unexpected address. A moved peer counts as found once it replies from its new address.
    /// `wanted` is the peer that the caller is missing, if it knows one.
    package func findMovedPeers(wanted: NodeID?, until deadline: Instant) throws(SystemError)
        -> Bool
    {
        let indices = configuration.peers.indices
        let known = indices.map(confirmedAlternateAddress)
        let missing = indices.filter { configuration.peers[$0].id == wanted }
        var search = makeQuery(.state)
        try runQuery(&search, until: min(deadline, .now + Self.searchTimeout)) {
            isSearchFinished($0, for: missing)
        }
        return zip(indices.map(confirmedAlternateAddress), known).contains { $0 != nil && $0 != $1 }
    }

    /// Runs a query until it finishes or the deadline passes.
    ///
    /// A peer that cannot be reached may have moved to another address. In that case, the client
    /// also asks all peers for their state, because their reports can reveal the new address.
    func runSearchingForMovedPeers(_ query: inout PeerQuery, until deadline: Instant)
        throws(SystemError)
    {
        while !query.isFinished, query.missingPeers.isEmpty {
            try advanceQuery(&query, until: deadline)
            if .now >= deadline { break }
        }
        let missing = query.missingPeers
        if !missing.isEmpty {
            var queries = [query, self.makeQuery(.state)]
            let limit = min(deadline, .now + Self.searchTimeout)
            while !queries[1].isFinished, !isSearchFinished(queries[1], for: missing), .now < limit
            {
                try advanceQueries(&queries, until: limit)
            }
            query = queries[0]
        }
        while !query.isFinished, .now < query.extending(deadline) {
            try advanceQuery(&query, until: query.extending(deadline))
        }
        markUnresolvedPeers(in: &query)
    }

    /// Returns whether a search for moved peers can end.
    ///
    /// While one of the `missing` peers has not replied, the search waits for all other peers. For
    /// example, after `raftctl update --move` on peer 1, only peer 1 reports where peer 3 still is.
    ///
    /// The search waits for a missing peer itself only if it has learned a new address for that
    /// peer, which may otherwise simply be dead.
    private func isSearchFinished(_ search: PeerQuery, for missing: [Int]) -> Bool {
        let awaited = search.targets.indices.filter { search.targets[$0].nextSendTime != nil }
        guard search.targets.contains(where: { !$0.replies.isEmpty }),
            !awaited.contains(where: transport.peerAddresses.hasAlternateAddress)
        else { return false }
        let areAllFound = missing.allSatisfy { !search.targets[$0].replies.isEmpty }
        return areAllFound || awaited.allSatisfy(missing.contains)
    }

    /// Makes the client use the addresses that peers on this machine have announced.
    ///
    /// A peer announces its address with a `LocalRedirect` if the cluster file omits the peer or
    /// lists it elsewhere. Further requests for that peer go only to the announced address.
    ///
    /// An omitted peer is added to the configuration. The caller must then restart any query that
    /// is in progress.
    package func followLocalRedirects() throws(SystemError) {
        for redirect in LocalRedirect.all(for: configuration) {
            if index(of: redirect.id) == nil, let address = try? PeerAddress("\(redirect.address)")
            {
                let priority = Membership.defaultPriority
                try setConfiguration(
                    configuration.adding(redirect.id, at: address, priority: priority))
            }
            guard let index = index(of: redirect.id) else { continue }
            transport.peerAddresses.pin(index, to: redirect.address)
        }
    }

    /// Searches for peers that run on this machine although the cluster file does not say so.
    ///
    /// Afterwards, ``localPeerIndices()`` includes them. The search uses at most half of the time
    /// that is left until the deadline.
    package func searchForLocalPeers(until deadline: Instant) throws(SystemError) {
        try followLocalRedirects()
        let now = Instant.now
        guard now < deadline else { return }
        let limit = now + min((deadline - now) / 2, Self.searchTimeout * 4)
        let known = configuration
        // One reply from a peer that knows the leader is enough. It lists the members, and the
        // leader's address if that differs from the cluster file.
        _ = try fetchClusterView(until: limit) { $0.reports.contains { $0.leader != nil } }
        if configuration != known { try resolveNames(until: limit) }
    }
}

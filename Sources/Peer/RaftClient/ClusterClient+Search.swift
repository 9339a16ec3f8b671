package import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

// Finds peers that are not where the cluster file says. During a membership change, the file may
// omit peers, or list addresses that they do not use yet.
extension ClusterClient {
    /// The maximum time that a query spends searching for peers whose addresses have changed.
    private static let searchTimeout = Duration.milliseconds(250)

    /// Returns the address from which a peer last replied, if that differs from its address in the
    /// cluster file.
    package func confirmedAlternateAddress(ofPeerAt index: Int) -> SocketAddress? {
        transport.peerAddresses.confirmedAlternateAddress(of: index)
    }

    /// Returns whether a peer currently runs on this machine.
    ///
    /// The result can change, because a peer may move to another machine.
    package func isLocalPeer(_ id: NodeID) -> Bool {
        (try? localPeerIndices())?.contains { configuration.peers[$0].id == id } ?? false
    }

    /// Learns the new addresses of moved peers from another peer's state report, and returns the
    /// moved peers' indices.
    ///
    /// The report is used only if one of the queries is waiting for it, because anybody could forge
    /// an unsolicited reply.
    func findMovedPeers(in event: PeerQuery.Event, of queries: [PeerQuery]) -> [Int] {
        guard case .reply(.state(let report), let sender, let sequence) = event,
            queries.contains(where: { $0.isAwaitingReply(sequence, from: sender) })
        else { return [] }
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

    /// Finds peers that have moved, by asking all peers where the others' datagrams come from.
    ///
    /// Returns whether any peer replies from an address other than the one in the cluster file.
    package func findMovedPeers(until deadline: Instant) throws(SystemError) -> Bool {
        var search = makeQuery(.state)
        try run(
            &search, until: min(deadline, .now + Self.searchTimeout), isEnough: isSearchFinished)
        return configuration.peers.indices.contains {
            confirmedAlternateAddress(ofPeerAt: $0) != nil
        }
    }

    /// Runs a query until it finishes or the deadline passes, searching for peers that have moved.
    ///
    /// If a peer cannot be reached, the client also asks all peers for their state, because their
    /// reports say where the missing peer is now.
    func runSearchingForMovedPeers(_ query: inout PeerQuery, until deadline: Instant)
        throws(SystemError)
    {
        repeat {
            try advance(&query, until: deadline)
        } while !query.isFinished && !query.hasMissingPeer && .now < deadline
        if query.hasMissingPeer {
            var queries = [query, self.makeQuery(.state)]
            let limit = min(deadline, .now + Self.searchTimeout)
            while !queries[1].isFinished, !isSearchFinished(queries[1]), .now < limit {
                try advance(&queries, until: limit)
            }
            query = queries[0]
        }
        while !query.isFinished, .now < deadline { try advance(&query, until: deadline) }
        markUnresolvedPeers(in: &query)
    }

    /// Returns whether a search for moved peers can end.
    ///
    /// A search waits for the first reply, and then for the peers that are reported at new
    /// addresses. It never waits for a peer that is simply dead.
    private func isSearchFinished(_ search: PeerQuery) -> Bool {
        let hasReply = search.targets.contains { !$0.replies.isEmpty }
        let isWaitingForMovedPeer = search.targets.indices.contains {
            search.targets[$0].nextSendTime != nil
                && transport.peerAddresses.hasAlternateAddress($0)
        }
        return hasReply && !isWaitingForMovedPeer
    }

    /// Sends all further requests for local peers to the addresses that those peers have announced.
    ///
    /// A peer announces its address with a `LocalRedirect` if the cluster file omits the peer or
    /// lists it elsewhere. This method may therefore add peers, in which case the caller must
    /// restart any query that is in progress.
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
        _ = try view(until: limit) { $0.reports.contains { $0.leader != nil } }
        if configuration != known { try resolveNames(until: limit) }
    }
}

package import RaftPOSIX
package import Raft
internal import RaftConfiguration
internal import RaftWire

// While a change is under way, the file omits peers, or has addresses that they do not have yet.
extension ClusterClient {
    /// The longest that a search may take from the question that needs it.
    private static let searchSpan = Duration.milliseconds(250)

    /// Where a peer has answered, if that is not its address in the file.
    package func otherAddress(ofPeerAt index: Int) -> SocketAddress? {
        transport.peerAddresses.otherAddress(of: index)
    }

    /// Whether a peer is on this machine at present; one that was found here may have moved away.
    package func isHere(_ id: NodeID) -> Bool {
        (try? peersHere())?.contains { configuration.peers[$0].id == id } ?? false
    }

    /// Takes the addresses in a reply that a query waits for; returns the peers with a new one.
    ///
    /// Other replies do not count, because anybody can forge them.
    func findMovedPeers(in event: PeerQuery.Event, of queries: [PeerQuery]) -> [Int] {
        guard case .reply(.state(let report), let sender, let sequence) = event,
            queries.contains(where: { $0.awaits(sequence, from: sender) })
        else { return [] }
        // A peer that has started with the new file takes a member at its old address for a stranger.
        let missing = report.stranger.flatMap {
            $0.kind == .member ? MovedPeer($0.id, at: $0.address) : nil
        }
        return (report.moved + [missing].compactMap(\.self)).compactMap { peer in
            guard let index = index(of: peer.id), let address = SocketAddress(text: peer.address),
                !address.isLoopback || transport.peerAddresses.answersHere(sender),
                transport.peerAddresses.note(index, elsewhere: address, at: .now)
            else { return nil }
            return index
        }
    }

    /// Asks the peers where they hear each other; returns whether one answers at another address.
    package func findMovedPeers(until deadline: Instant) throws(SystemError) -> Bool {
        var search = query(.state)
        try run(&search, until: min(deadline, .now + Self.searchSpan), isEnough: isOver)
        return configuration.peers.indices.contains { otherAddress(ofPeerAt: $0) != nil }
    }

    /// Runs a query to its end.
    ///
    /// If a peer is missing, it also asks all peers for their state, which says where that peer is.
    func runSearching(_ query: inout PeerQuery, until deadline: Instant) throws(SystemError) {
        repeat {
            try advance(&query, until: deadline)
        } while !query.isFinished && !query.missesPeer && .now < deadline
        if query.missesPeer {
            var both = [query, self.query(.state)]
            let limit = min(deadline, .now + Self.searchSpan)
            while !both[1].isFinished, !isOver(both[1]), .now < limit {
                try advance(&both, until: limit)
            }
            query = both[0]
        }
        while !query.isFinished, .now < deadline { try advance(&query, until: deadline) }
        noteUnresolved(in: &query)
    }

    /// A search waits for one answer and for the addresses that this names, never for a dead peer.
    private func isOver(_ search: PeerQuery) -> Bool {
        search.targets.contains { !$0.replies.isEmpty }
            && !search.targets.indices.contains {
                search.targets[$0].next != nil && transport.peerAddresses.mayBeElsewhere($0)
            }
    }

    /// Takes the peers that say that they run on this machine, although the file does not.
    ///
    /// This may add peers; a query that is under way must then begin again.
    package func followSignposts() throws(SystemError) {
        for signpost in Signpost.all(for: configuration) {
            if index(of: signpost.id) == nil, let address = try? PeerAddress("\(signpost.address)")
            {
                let priority = Membership.defaultPriority
                try use(configuration.adding(signpost.id, at: address, priority: priority))
            }
            guard let index = index(of: signpost.id) else { continue }
            transport.peerAddresses.pin(index, to: signpost.address)
        }
    }

    /// Looks for peers of this machine that the file omits or moves, for ``peersHere()``.
    ///
    /// It leaves the caller at least half of the time until the deadline.
    package func searchHere(until deadline: Instant) throws(SystemError) {
        try followSignposts()
        let now = Instant.now
        guard now < deadline else { return }
        let limit = now + min((deadline - now) / 2, Self.searchSpan * 4)
        let known = configuration
        // A peer that knows the leader has named the members, and the leader's address if it differs.
        _ = try view(until: limit) { $0.reports.contains { $0.leader != nil } }
        if configuration != known { try resolveNames(until: limit) }
    }
}

package import Authentication
package import POSIX
package import Raft
package import RaftConfiguration
package import RaftWire

/// A client of a cluster: queries one peer or all of them, and finds the leader.
///
/// Everything happens on the calling thread, and only during a call.
package struct ClusterClient: ~Copyable {
    package let configuration: ClusterConfiguration

    /// Whether it signs requests.
    package let isSigning: Bool

    var transport: ClientTransport

    /// Makes a client of this cluster.
    ///
    /// - Parameters:
    ///   - configuration: The cluster.
    ///   - keys: The cluster's keys, to sign requests. With keys, unsigned replies are dropped,
    ///     unless the configuration accepts them.
    /// - Throws: `SystemError`, if this process has too many open files or threads.
    package init(
        _ configuration: ClusterConfiguration, keys: KeyRing? = nil
    ) throws(SystemError) {
        self.configuration = configuration
        isSigning = keys != nil
        transport = try ClientTransport(configuration, keys)
    }

    /// Starts a query to all peers.
    package func query(_ query: Query, _ policy: RetryPolicy = .once) -> PeerQuery {
        // The number is random, so that only a program that sees the request can forge a reply.
        let sequence = UInt64.random(in: 1..<1 << 52)
        return PeerQuery(
            of: configuration.peers.count, query, policy, sequence: sequence, at: .now)
    }

    /// Sends the requests that are due, and waits for the first events.
    ///
    /// - Parameters:
    ///   - query: The query.
    ///   - limit: When to return at the latest.
    ///   - descriptors: Other descriptors that end the wait when they become readable.
    ///   - output: A descriptor that ends the wait when its reader is gone.
    /// - Throws: `SystemError`, if a socket can no longer be used.
    package mutating func advance(
        _ query: inout PeerQuery, until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        var queries = [query]
        try advance(&queries, until: limit, or: descriptors, hangUpOf: output)
        query = queries[0]
    }

    /// Advances several queries at once.
    package mutating func advance(
        _ queries: inout [PeerQuery], until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        for index in queries.indices {
            for request in queries[index].requests(at: .now) { try transport.send(request) }
        }
        let instants = queries.map(\.deadline) + [limit]
        let events = try transport.receive(
            until: instants.compactMap(\.self).min(), or: descriptors, hangUpOf: output)
        for event in events {
            for index in queries.indices { queries[index].handle(event, at: .now) }
        }
    }

    /// Runs a query until the replies are enough, the time is up, or no peer is left to ask.
    package mutating func run(
        _ query: inout PeerQuery, until deadline: Instant,
        isEnough: (PeerQuery) -> Bool = { _ in false }
    ) throws(SystemError) {
        repeat {
            try advance(&query, until: deadline)
        } while !isEnough(query) && !query.isFinished && .now < deadline
        for index in query.targets.indices {
            if let silence = transport.peerAddresses.silence(of: index, at: .now) {
                query.handle(.unreachable(silence, index), at: .now)
            }
        }
    }

    /// Runs a query, and returns all pages of each peer's reply, in the order of the file.
    ///
    /// - Parameters:
    ///   - query: The question.
    ///   - peer: The index of the only peer to ask; `nil` for all.
    ///   - deadline: When to return at the latest.
    /// - Returns: The replies of each peer, or why there are none.
    /// - Throws: `SystemError`, if a socket can no longer be used.
    package mutating func replies(
        to query: Query, ofPeerAt peer: Int? = nil, until deadline: Instant
    ) throws(SystemError) -> [PeerQuery.Target] {
        var query = self.query(query)
        if let peer { query.limit(to: [peer]) }
        try run(&query, until: deadline)
        return query.targets
    }

    /// Asks each peer for its state, once; returns before the deadline if the replies are enough.
    ///
    /// - Parameters:
    ///   - question: ``Query/state``, or ``Query/lease`` for a client that relies on the lease.
    ///   - deadline: When to return at the latest.
    ///   - isEnough: Whether the replies so far are enough.
    /// - Returns: The state of each peer.
    /// - Throws: `SystemError`, if a socket can no longer be used.
    package mutating func view(
        asking question: Query = .state, until deadline: Instant,
        isEnough: (ClusterView) -> Bool = { _ in false }
    ) throws(SystemError) -> ClusterView {
        var query = query(question)
        let configuration = configuration
        try run(&query, until: deadline) { isEnough($0.view(of: configuration, at: .now)) }
        return query.view(of: configuration, at: .now)
    }

    /// Whether a peer holds a lease, on which the caller may rely until it expires.
    ///
    /// The query has a cost: a successor then waits until the lease has expired, and so does the
    /// peer itself before it hands off. So ask only a peer that probably holds a lease.
    package mutating func hasLease(
        _ id: NodeID, until deadline: Instant
    ) throws(SystemError) -> Bool {
        guard let index = index(of: id) else { return false }
        return try replies(to: .lease, ofPeerAt: index, until: deadline)[index]
            .hasLease(at: .now)
    }

    /// Polls until the peers agree on a leader that satisfies `isWanted`, or until the deadline.
    ///
    /// - Returns: The leader, if there is one, and the last view of the cluster.
    package mutating func leader(
        until deadline: Instant,
        where isWanted: (Leadership, PeerQuery) throws(SystemError) -> Bool = { _, _ in true }
    ) throws(SystemError) -> (leadership: Leadership?, view: ClusterView) {
        var query = query(.state, .quick)
        while true {
            try advance(&query, until: deadline)
            let view = query.recentView(of: configuration, at: .now)
            if let leadership = view.agreement.leadership, try isWanted(leadership, query) {
                return (leadership, view)
            }
            if .now >= deadline { return (nil, view) }
        }
    }
}

extension ClusterClient {
    /// The index of a peer in the file.
    package func index(of id: NodeID) -> Int? {
        configuration.peers.firstIndex { $0.id == id }
    }

    /// The address of a peer without the port; `nil` while its name is looked up.
    package func address(ofPeerAt index: Int) -> String? {
        transport.peerAddresses.ownAddresses(of: index).first?.hostText
    }

    /// The indices of the peers that have an address of this machine; a peer whose name has not
    /// been looked up yet is missing.
    package func peersHere() throws(SystemError) -> [Int] {
        let own = try SocketAddress.ownAddresses()
        return configuration.peers.indices.filter { index in
            transport.peerAddresses.addresses(of: index).contains { $0.isLocal(among: own) }
        }
    }

    /// Starts to look up the names of silent peers again; a later call of `advance` takes the
    /// results.
    package mutating func lookUpNames() throws(SystemError) {
        for index in configuration.peers.indices {
            try transport.peerAddresses.refresh(index, at: .now)
        }
    }

    /// Waits until all names have been looked up, or the time is up.
    ///
    /// - Returns: The indices of the peers whose names have no address, and the reasons.
    package mutating func resolveNames(
        until deadline: Instant
    ) throws(SystemError) -> [(index: Int, reason: UnreachableReason?)] {
        while !transport.peerAddresses.descriptors.isEmpty, .now < deadline {
            _ = try transport.receive(until: deadline)
        }
        return configuration.peers.indices.filter {
            transport.peerAddresses.addresses(of: $0).isEmpty
        }.map { index in
            let addresses = transport.peerAddresses
            return (index, addresses.failure(of: index) ?? addresses.silence(of: index, at: .now))
        }
    }

    /// Why some peers cannot reach each other at their addresses, a sentence each, as far as this
    /// machine can tell.
    package var addressProblems: [String] {
        configuration.addressProblems { peer in
            guard let index = index(of: peer.id) else { return [] }
            let addresses = transport.peerAddresses.ownAddresses(of: index)
            // The name might resolve to loopback only on this machine, as with Debian's /etc/hosts.
            let isOwnName = peer.address.isName && !peer.address.isLocalhost
            return isOwnName && addresses.allSatisfy(\.isLoopback) ? [] : addresses
        }
    }

    /// Makes the client ask a peer at this machine's addresses too.
    ///
    /// The peer's own address may lead to a router that does not send such datagrams back.
    package mutating func expectHere(_ index: Int) { transport.peerAddresses.noteHere(index) }

    /// The leader that a majority agrees on, or a peer of this machine that leads and holds the
    /// lease, whichever is known first.
    ///
    /// A lease needs no confirmation. At the deadline, the local peer's view is used.
    ///
    /// - Parameters:
    ///   - expected: The index of this machine's peer; `nil` to find it by its address.
    ///   - deadline: When to return at the latest.
    /// - Returns: The leader, if there is one, and the last view of the cluster.
    /// - Throws: `SystemError`, if a socket can no longer be used.
    package mutating func leaderHere(
        expecting expected: Int?, until deadline: Instant
    ) throws(SystemError) -> (leadership: Leadership?, view: ClusterView) {
        var query = query(.state)
        while true {
            try advance(&query, until: deadline)
            let view = query.view(of: configuration, at: .now)
            let here = if let expected { [expected] } else { try peersHere() }
            let reports = here.compactMap { view.peers[$0].report }
            let leader = reports.first { $0.isLeader && $0.holdsLease }
            if let leadership = leader?.leadership ?? view.agreement.leadership {
                return (leadership, view)
            }
            guard !query.isFinished, .now < deadline else {
                return (reports.compactMap(\.leadership).first, view)
            }
        }
    }
}

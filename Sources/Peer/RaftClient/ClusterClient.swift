package import RaftAuthentication
package import RaftPOSIX
package import Raft
package import RaftConfiguration
package import RaftWire

/// A client of a cluster: queries one peer or all of them, and finds the leader.
///
/// Everything happens on the calling thread, and only during a call. A call throws if a socket can
/// no longer be used, or if this process has too many open files or threads.
package final class ClusterClient {
    /// The file, and the members that the file omits, as far as the peers have named them.
    package private(set) var configuration: ClusterConfiguration

    package private(set) var keys: KeyRing?

    package var isSigning: Bool { keys != nil }

    package var transport: ClientTransport

    /// The index of the peer that the caller has named as this machine's.
    private(set) var expected: Int?

    /// With keys, it signs requests, and drops unsigned replies unless the configuration accepts them.
    package init(_ configuration: ClusterConfiguration, keys: KeyRing? = nil) throws(SystemError) {
        self.configuration = configuration
        self.keys = keys
        transport = try ClientTransport(configuration, keys)
    }

    /// Goes on with other peers; a query that is under way must begin again.
    package func use(_ other: ClusterConfiguration) throws(SystemError) {
        let here = expected.map { configuration.peers[$0] }
        let other = other.including(here.map { [$0] } ?? [])
        let known = transport.peerAddresses
        transport = try ClientTransport(other, keys)
        transport.peerAddresses.inherit(from: known)
        configuration = other
        expected = here.flatMap { index(of: $0.id) }
        if let expected { transport.peerAddresses.noteHere(expected) }
    }

    /// Goes on with other keys; a query that is under way must begin again.
    package func use(keys other: KeyRing?) throws(SystemError) {
        let old = keys
        keys = other
        do { try use(configuration) } catch {
            keys = old
            throw error
        }
    }

    /// The descriptors that are readable when `advance` has something to take.
    package var descriptors: [CInt] { transport.descriptors }

    /// Starts a query to all peers.
    package func query(_ query: Query, _ policy: RetryPolicy = .once) -> PeerQuery {
        // The number is random, so that only a program that sees the request can forge a reply.
        let sequence = UInt64.random(in: 1..<1 << 52)
        return PeerQuery(
            of: configuration.peers.count, query, policy, sequence: sequence, at: .now)
    }

    /// Sends the requests that are due, and waits for the first events.
    ///
    /// The wait also ends at the limit, when one of the descriptors becomes readable, and when the
    /// reader of `output` is gone.
    package func advance(
        _ query: inout PeerQuery, until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        var queries = [query]
        try advance(&queries, until: limit, or: descriptors, hangUpOf: output)
        query = queries[0]
    }

    /// Advances several queries at once.
    package func advance(
        _ queries: inout [PeerQuery], until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        for index in queries.indices {
            for request in queries[index].requests(at: .now) { try transport.send(request) }
        }
        let instants = queries.map(\.deadline) + [limit]
        let events = try transport.receive(
            until: instants.compactMap(\.self).min(), or: descriptors, hangUpOf: output)
        let found = events.flatMap { findMovedPeers(in: $0, of: queries) }
        for index in queries.indices {
            for event in events { queries[index].handle(event, at: .now) }
            for peer in found { queries[index].askAgain(peer, at: .now) }
        }
    }

    /// Runs a query until the replies are enough, the time is up, or no peer is left to ask.
    package func run(
        _ query: inout PeerQuery, until deadline: Instant,
        isEnough: (PeerQuery) -> Bool = { _ in false }
    ) throws(SystemError) {
        repeat {
            try advance(&query, until: deadline)
        } while !isEnough(query) && !query.isFinished && .now < deadline
        noteUnresolved(in: &query)
    }

    /// Gives a query that ends the reason for each peer whose name is still being looked up.
    func noteUnresolved(in query: inout PeerQuery) {
        for index in query.targets.indices {
            if let silence = transport.peerAddresses.silence(of: index, at: .now) {
                query.handle(.unreachable(silence, index), at: .now)
            }
        }
    }

    /// Runs a query, and returns all pages of each peer's reply, in the order of the file.
    ///
    /// If there are indices, only these peers are asked.
    package func replies(
        to query: Query, ofPeersAt indices: [Int]? = nil, until deadline: Instant
    ) throws(SystemError) -> [PeerQuery.Target] {
        var query = self.query(query)
        if let indices { query.limit(to: indices) }
        try runSearching(&query, until: deadline)
        return query.targets
    }

    /// Asks only the peers at these indices for their states; the others count as silent.
    package func view(
        ofPeersAt indices: [Int], until deadline: Instant
    ) throws(SystemError) -> ClusterView {
        var query = query(.state)
        query.limit(to: indices)
        if !indices.isEmpty { try run(&query, until: deadline) }
        return query.view(of: configuration, at: .now)
    }

    /// Asks each peer for its state, once; returns before the deadline if the replies are enough.
    ///
    /// A client that relies on the lease asks ``Query/lease``.
    package func view(
        asking question: Query = .state, until deadline: Instant,
        isEnough: (ClusterView) -> Bool = { _ in false }
    ) throws(SystemError) -> ClusterView {
        var query = query(question)
        try run(&query, until: deadline) { query in
            let view = query.view(of: configuration, at: .now)
            return view.hasUnknownMembers || isEnough(view)
        }
        let first = query.view(of: configuration, at: .now)
        guard first.hasUnknownMembers, .now < deadline else { return first }
        _ = followMembers(in: first, until: deadline)
        query = self.query(question)
        try run(&query, until: deadline) { isEnough($0.view(of: configuration, at: .now)) }
        return query.view(of: configuration, at: .now)
    }

    /// Whether a peer holds a lease, on which the caller may rely until it expires.
    ///
    /// The query has a cost: a successor then waits until the lease has expired, and so does the
    /// peer itself before it hands off. So ask only a peer that probably holds a lease.
    package func hasLease(
        _ id: NodeID, until deadline: Instant
    ) throws(SystemError) -> Bool {
        guard let index = index(of: id) else { return false }
        var query = query(.lease)
        query.limit(to: [index])
        try run(&query, until: deadline)
        return query.targets[index].hasLease(at: .now)
    }

    /// Polls until the peers agree on a leader that satisfies `isWanted`, or until the deadline.
    ///
    /// - Returns: The leader, if there is one, and the last view of the cluster.
    package func leader(
        until deadline: Instant,
        where isWanted: (Leadership, ClusterView) -> Bool = { _, _ in true }
    ) throws(SystemError) -> (leadership: Leadership?, view: ClusterView) {
        var query = query(.state, .quick)
        while true {
            try advance(&query, until: deadline)
            let view = query.recentView(of: configuration, at: .now)
            if let leadership = view.agreement.leadership, isWanted(leadership, view) {
                return (leadership, view)
            }
            if .now >= deadline { return (nil, view) }
            if followMembers(in: view, until: min(deadline, .now + .milliseconds(500))) {
                query = self.query(.state, .quick)
            }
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

    /// The indices of this machine's peers: the expected one, otherwise all that have an address of
    /// this machine; a peer whose name has not been looked up yet is missing.
    package func peersHere() throws(SystemError) -> [Int] {
        if let expected { return [expected] }
        let own = try SocketAddress.ownAddresses()
        return configuration.peers.indices.filter { index in
            transport.peerAddresses.addresses(of: index).contains { $0.isLocal(among: own) }
        }
    }

    /// Starts to look up the names of silent peers again; a later call of `advance` takes the
    /// results.
    package func lookUpNames() throws(SystemError) {
        for index in configuration.peers.indices {
            try transport.peerAddresses.refresh(index, at: .now)
        }
    }

    /// Waits until all names have been looked up, or the time is up.
    package func resolveNames(until deadline: Instant) throws(SystemError) {
        while !transport.peerAddresses.descriptors.isEmpty, .now < deadline {
            _ = try transport.receive(until: deadline)
        }
    }

    /// Why a peer has no address; `nil` if it has one.
    package func lookupProblem(ofPeerAt index: Int) -> UnreachableReason? {
        let peers = transport.peerAddresses
        guard peers.addresses(of: index).isEmpty else { return nil }
        return peers.failure(of: index) ?? peers.silence(of: index, at: .now)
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

    /// Names this machine's peer, which the client then asks at this machine's addresses too.
    ///
    /// The peer's own address may lead to a router that does not send such datagrams back.
    package func expectHere(_ id: NodeID) {
        expected = index(of: id)
        if let expected { transport.peerAddresses.noteHere(expected) }
    }

    /// The leader that a majority agrees on, or a peer of this machine that leads and holds the
    /// lease, whichever is known first.
    ///
    /// A lease needs no confirmation. At the deadline, the local peer's view is used.
    package func leaderHere(
        until deadline: Instant
    ) throws(SystemError) -> (leadership: Leadership?, view: ClusterView) {
        if try peersHere().isEmpty { try followSignposts() }
        var query = query(.state)
        while true {
            try advance(&query, until: deadline)
            let view = query.view(of: configuration, at: .now)
            let reports = try peersHere().compactMap { view.peers[$0].report }
            let leader = reports.first { $0.isLeader && $0.holdsLease }
            if let leadership = leader?.leadership ?? view.agreement.leadership {
                return (leadership, view)
            }
            if followMembers(in: view, until: deadline) {
                query = self.query(.state)
                continue
            }
            guard !query.isFinished, .now < deadline else {
                return (reports.compactMap(\.leadership).first, view)
            }
        }
    }
}

package import RaftAuthentication
package import RaftPOSIX
package import Raft
package import RaftConfiguration
package import RaftWire

/// A blocking client that queries the peers of a cluster and finds its leader.
///
/// `raftctl` uses this class to talk to the peers. Methods such as
/// ``fetchClusterView(asking:until:isEnough:)`` and ``waitForLeader(until:where:)`` run a whole
/// query, and return a ``ClusterView`` with each peer's state. A caller with its own event loop can
/// instead create a ``PeerQuery`` with ``makeQuery(_:_:toPeersAt:)``, and drive it with
/// `advanceQuery`. The query decides what to send and when, while ``ClientTransport`` owns the
/// sockets and the signatures.
///
/// The cluster file is only a starting point. If the peers report other members, or a member at
/// another address, the client adds them to what it knows. Many methods identify a peer by its
/// index in the peers of ``configuration``.
///
/// The client does its work on the calling thread, and only during a call. A call throws if a
/// socket can no longer be used, or if this process has too many open files or threads.
package final class ClusterClient {
    /// The contents of the cluster file, extended by any further members that the peers have
    /// reported.
    package private(set) var configuration: ClusterConfiguration

    package private(set) var keys: KeyRing?

    package var isSigning: Bool { keys != nil }

    /// Whether reports may have the output of a health check, which can hold a secret.
    package var wantsCheckOutput = true

    package var transport: ClientTransport

    private let book: AddressBook

    /// The index of the peer that the caller has declared to run on this machine.
    ///
    /// It is `nil` if the caller has not named one.
    private(set) var designatedLocalPeer: Int?

    private(set) var silence = SilenceTracker()

    /// A query that advances whenever another one does, so that their round trips overlap.
    private var backgroundQuery: PeerQuery?

    /// Creates a client for a cluster.
    ///
    /// If keys are given, the client signs its requests, and drops unsigned replies unless the
    /// configuration accepts them. `book` is that of the peer on this machine, if there is one.
    package init(
        _ configuration: ClusterConfiguration, keys: KeyRing? = nil,
        book: AddressBook = AddressBook()
    ) throws(SystemError) {
        self.configuration = configuration
        self.keys = keys
        self.book = book
        transport = try ClientTransport(configuration, keys, book)
    }

    /// Switches to another configuration.
    ///
    /// The caller must restart any query that is in progress.
    package func setConfiguration(_ other: ClusterConfiguration) throws(SystemError) {
        let localPeer = designatedLocalPeer.map { configuration.peers[$0] }
        let other = other.addingMissingPeers(localPeer.map { [$0] } ?? [])
        let known = transport.peerAddresses
        transport = try ClientTransport(other, keys, book)
        transport.peerAddresses.copyLearnedAddresses(from: known)
        configuration = other
        silence = SilenceTracker()
        if let localPeer { designateLocalPeer(localPeer.id) }
    }

    /// Switches to other keys.
    ///
    /// The caller must restart any query that is in progress.
    package func replaceKeys(_ other: KeyRing?) throws(SystemError) {
        let old = keys
        keys = other
        do { try setConfiguration(configuration) } catch {
            keys = old
            throw error
        }
    }

    /// The file descriptors that become readable when `advanceQuery` has input to process.
    package var descriptors: [CInt] { transport.descriptors }

    /// Creates a query to the peers at the given indices, or by default to all peers.
    ///
    /// Nothing is sent until the caller runs or advances the query.
    package func makeQuery(
        _ query: Query, _ policy: RetryPolicy = .once, toPeersAt indices: [Int]? = nil
    ) -> PeerQuery {
        // The sequence number is random, so that only a program that sees the request can forge a
        // reply.
        let sequence = AddressSurvey.randomSequence()
        var query = PeerQuery(
            of: configuration.peers.count, query, policy, sequence: sequence, at: .now)
        query.wantsCheckOutput = wantsCheckOutput
        if let indices { query.restrict(toPeersAt: indices) }
        return query
    }

    /// Runs one step of a query: sends the requests that are due, waits for replies or errors, and
    /// records them.
    ///
    /// The wait also ends at `limit`, when one of `descriptors` becomes readable, or when the
    /// reader of `output` closes its end.
    package func advanceQuery(
        _ query: inout PeerQuery, until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        var queries = [query] + (backgroundQuery.map { [$0] } ?? [])
        try advanceQueries(&queries, until: limit, or: descriptors, hangUpOf: output)
        query = queries[0]
        backgroundQuery = queries.dropFirst().first
    }

    /// Runs one step of several queries: sends the requests that are due, waits for replies or
    /// errors, and passes them to every query.
    package func advanceQueries(
        _ queries: inout [PeerQuery], until limit: Instant?, or descriptors: [CInt] = [],
        hangUpOf output: CInt? = nil
    ) throws(SystemError) {
        for index in queries.indices {
            for request in queries[index].takeDueRequests(at: .now) {
                try transport.send(request, wantsCheckOutput: wantsCheckOutput && isSigning)
                silence.recordRequest(to: request.peerIndex, at: .now)
            }
        }
        let instants = queries.map(\.deadline) + [limit]
        let events = try transport.receiveEvents(
            until: instants.compactMap(\.self).min(), or: descriptors, hangUpOf: output)
        for event in events { silence.record(event) }
        var found: [Int] = []
        for index in queries.indices {
            for event in events { queries[index].handle(event, at: .now) }
            for (sender, report) in queries[index].takeFreshReports() {
                found += recordMovedPeers(reportedIn: report, by: sender)
            }
        }
        for index in queries.indices {
            for peer in found { queries[index].askAgain(peer, at: .now) }
        }
    }

    /// Runs a query until `isEnough` returns true, the deadline passes, or no peer is left to ask.
    ///
    /// A peer that has begun its reply may finish it after the deadline.
    package func runQuery(
        _ query: inout PeerQuery, until deadline: Instant,
        isEnough: (PeerQuery) -> Bool = { _ in false }
    ) throws(SystemError) {
        repeat {
            try advanceQuery(&query, until: query.extending(deadline))
        } while !isEnough(query) && !query.isFinished && .now < query.extending(deadline)
        markUnresolvedPeers(in: &query)
    }

    /// Marks peers as unreachable if their host names are still being resolved.
    ///
    /// The query can then report why those peers did not reply.
    func markUnresolvedPeers(in query: inout PeerQuery) {
        for index in query.targets.indices {
            if let reason = transport.peerAddresses.unresolvedHostReason(of: index, at: .now) {
                query.handle(.unreachable(reason, index), at: .now)
            }
        }
    }

    /// Runs a query, and returns all pages of each peer's reply, in the order of the cluster file.
    ///
    /// If `indices` is not `nil`, only the peers at those indices are asked.
    package func fetchReplies(
        to query: Query, ofPeersAt indices: [Int]? = nil, until deadline: Instant
    ) throws(SystemError) -> [PeerQuery.Target] {
        var query = makeQuery(query, toPeersAt: indices)
        try runSearchingForMovedPeers(&query, until: deadline)
        return query.targets
    }

    /// Fetches all pages of the replies to a query, while `body` asks the peers something else.
    package func fetchReplies<Result>(
        to query: Query, ofPeersAt indices: [Int], until deadline: Instant,
        meanwhile body: () throws -> Result
    ) throws -> (targets: [PeerQuery.Target], result: Result) {
        var query = makeQuery(query, toPeersAt: indices)
        backgroundQuery = query
        defer { backgroundQuery = nil }
        let result = try body()
        query = backgroundQuery.take() ?? query
        try runSearchingForMovedPeers(&query, until: deadline)
        return (query.targets, result)
    }

    /// Asks only the peers at the given indices for their state.
    ///
    /// All other peers appear in the view as not having replied.
    package func fetchClusterView(
        ofPeersAt indices: [Int], until deadline: Instant
    ) throws(SystemError) -> ClusterView {
        var query = makeQuery(.state, toPeersAt: indices)
        if !indices.isEmpty { try runQuery(&query, until: deadline) }
        return query.makeClusterView(of: configuration, at: .now)
    }

    /// Asks every peer for its state, and returns the replies as a view of the cluster.
    ///
    /// The call returns early once `isEnough` accepts the view. To rely on the leader's lease, pass
    /// `Query.lease` as `request`. The leader then promises not to hand over leadership before the
    /// reported lease expires.
    package func fetchClusterView(
        asking request: Query = .state, until deadline: Instant,
        isEnough: (ClusterView) -> Bool = { _ in false }
    ) throws(SystemError) -> ClusterView {
        let start = Instant.now
        var query = makeQuery(request)
        try runQuery(&query, until: deadline) { query in
            let view = query.makeClusterView(of: configuration, at: .now)
            return view.hasUnknownMembers || isEnough(view)
        }
        let first = query.makeClusterView(of: configuration, at: .now)
        guard first.hasUnknownMembers, .now < deadline else { return first }
        _ = discoverMembers(in: first, until: deadline)
        query = self.makeQuery(request)
        try runQuery(&query, until: deadlineAfterDiscovery(deadline, startedAt: start)) {
            isEnough($0.makeClusterView(of: configuration, at: .now))
        }
        return query.makeClusterView(of: configuration, at: .now)
    }

    /// Returns the deadline for asking all peers again, after a search for unknown members.
    ///
    /// From far away, that search can use up the whole timeout. Without more time, the new query
    /// would then conclude that nobody answers.
    func deadlineAfterDiscovery(_ deadline: Instant, startedAt start: Instant) -> Instant {
        max(deadline, .now + min(max(deadline, start) - start, .milliseconds(500)))
    }

    /// Asks a peer whether it holds the leader lease.
    ///
    /// Asking has a cost, because the reply is a promise. Until the reported lease expires, the
    /// peer cannot hand over leadership, and any successor must wait. So ask only a peer that
    /// probably holds the lease.
    package func askWhetherPeerHasLease(
        _ id: NodeID, until deadline: Instant
    ) throws(SystemError) -> Bool {
        guard let index = index(of: id) else { return false }
        var query = makeQuery(.lease, toPeersAt: [index])
        // Even the shortest reply has the lease, which could expire during a second round trip.
        query.wantsWholeReport = false
        try runQuery(&query, until: deadline)
        return query.targets[index].hasLease(at: .now)
    }

    /// Polls until the peers agree on a leader that satisfies `isWanted`, or until the deadline.
    ///
    /// - Returns: The leader and the last view of the cluster. The leader is `nil` if the deadline
    ///   passed first.
    package func waitForLeader(
        until deadline: Instant,
        where isWanted: (LeaderAndTerm, ClusterView) -> Bool = { _, _ in true }
    ) throws(SystemError) -> (leadership: LeaderAndTerm?, view: ClusterView) {
        var query = makeQuery(.state, .fastPolling)
        while true {
            try advanceQuery(&query, until: deadline)
            let view = query.recentView(of: configuration, at: .now)
            if let agreedLeader = view.agreement.agreedLeader, isWanted(agreedLeader, view) {
                return (agreedLeader, view)
            }
            if .now >= deadline { return (nil, view) }
            if discoverMembers(in: view, until: min(deadline, .now + .milliseconds(500))) {
                query = self.makeQuery(.state, .fastPolling)
            }
        }
    }
}

extension ClusterClient {
    /// Returns the index of a peer in the configuration, or `nil` if the peer is unknown.
    package func index(of id: NodeID) -> Int? {
        configuration.peers.firstIndex { $0.id == id }
    }

    /// Returns a peer's IP address without the port, or `nil` if its host name has not been
    /// resolved.
    package func address(ofPeerAt index: Int) -> String? {
        transport.peerAddresses.resolvedAddresses(of: index).first?.hostText
    }

    /// Returns the indices of the peers that run on this machine.
    ///
    /// If the caller has used ``designateLocalPeer(_:)``, the result is just the designated peer.
    /// Otherwise it is every peer whose address belongs to this machine. A peer can be missed while
    /// its host name is not resolved yet.
    package func localPeerIndices() throws(SystemError) -> [Int] {
        if let index = designatedLocalPeer { return [index] }
        let own = try SocketAddress.ownAddresses()
        return configuration.peers.indices.filter { index in
            transport.peerAddresses.addresses(of: index).contains { $0.isLocal(among: own) }
        }
    }

    /// Starts a new host name lookup for each peer that has stopped replying.
    ///
    /// A later call of `advanceQuery` picks up the results.
    package func refreshNameLookups() throws(SystemError) {
        for index in configuration.peers.indices {
            try transport.peerAddresses.refreshNameLookup(index, at: .now)
        }
    }

    /// Waits until all host name lookups have finished, or until the deadline.
    package func resolveNames(until deadline: Instant) throws(SystemError) {
        while !transport.peerAddresses.descriptors.isEmpty, .now < deadline {
            _ = try transport.receiveEvents(until: deadline)
        }
    }

    /// Returns the reason why a peer's host name has not been resolved, or `nil` if the peer has an
    /// address.
    package func lookupProblem(ofPeerAt index: Int) -> UnreachableReason? {
        let peers = transport.peerAddresses
        guard peers.addresses(of: index).isEmpty else { return nil }
        return peers.lookupFailure(of: index) ?? peers.unresolvedHostReason(of: index, at: .now)
    }

    /// Messages about configured addresses that keep peers from reaching each other.
    ///
    /// They cover only the problems that this machine can detect.
    package var addressProblems: [String] {
        configuration.addressProblems { peer in
            guard let index = index(of: peer.id) else { return [] }
            let addresses = transport.peerAddresses.resolvedAddresses(of: index)
            // The name might resolve to loopback only on this machine, as with Debian's /etc/hosts.
            let isOrdinaryName = peer.address.isName && !peer.address.isLocalhost
            return isOrdinaryName && addresses.allSatisfy(\.isLoopback) ? [] : addresses
        }
    }

    /// Declares that a peer runs on this machine.
    ///
    /// The client then also tries this machine's own addresses for that peer. This helps behind
    /// NAT. There the peer's configured address belongs to the router, which may not forward a
    /// datagram back to the machine that sent it.
    package func designateLocalPeer(_ id: NodeID) {
        designatedLocalPeer = index(of: id)
        if let index = designatedLocalPeer { transport.peerAddresses.markAsLocal(index) }
    }

    /// Finds the leader, relying on a peer on this machine where possible.
    ///
    /// If a local peer leads and holds the lease, it is returned at once, because a lease needs no
    /// confirmation from other peers. Otherwise the client waits for a majority to agree on a
    /// leader. If the query ends without agreement, the result is the leader that the local peer
    /// reports.
    package func leaderPreferringLocalPeer(
        until deadline: Instant
    ) throws(SystemError) -> (leadership: LeaderAndTerm?, view: ClusterView) {
        let start = Instant.now
        var deadline = deadline
        if try localPeerIndices().isEmpty { try followLocalRedirects() }
        var query = makeQuery(.state)
        while true {
            try advanceQuery(&query, until: deadline)
            let view = query.makeClusterView(of: configuration, at: .now)
            let reports = try localPeerIndices().compactMap { view.peers[$0].report }
            let leader = reports.first { $0.isLeader && $0.holdsLease }
            if let agreedLeader = leader?.leaderAndTerm ?? view.agreement.agreedLeader {
                return (agreedLeader, view)
            }
            if discoverMembers(in: view, until: deadline) {
                query = self.makeQuery(.state)
                deadline = deadlineAfterDiscovery(deadline, startedAt: start)
                continue
            }
            guard !query.isFinished, .now < deadline else {
                return (reports.compactMap(\.leaderAndTerm).first, view)
            }
        }
    }
}

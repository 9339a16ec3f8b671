internal import RaftControlKit
internal import RaftHTTP
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// Serves one cluster's web page and HTTP endpoints for `raftctl serve`.
///
/// It connects three parts. `ClusterRequestHandler` knows the HTTP requests that are waiting and
/// formats their responses, `QueryScheduler` decides when the peers have to be queried, and
/// `ClusterClient` exchanges the datagrams with the peers.
///
/// In every iteration of its loop, `WebServer` calls `startQueries`, then
/// `sendQueriesAndAwaitReply`, and then `answerHTTPRequests`. While there are HTTP clients, the
/// site also follows changes to the cluster file, the keys and the membership, so the server does
/// not have to be restarted for them.
final class ClusterWebsite {
    /// The cluster's state and metrics, if they are available in the current iteration of the
    /// server's loop.
    ///
    /// The start page of `serve --all` is built from them.
    struct QueryResults {
        var view: ClusterView?
        var metrics: String?
    }

    /// The minimum time between two searches for peers, and between two reloads of the cluster
    /// file.
    private static let refreshInterval = Duration.seconds(1)

    /// How long after its last HTTP client the site keeps asking a silent peer, which is longer
    /// than the usual interval between two scrapes.
    private static let silenceWatchTime = Duration.seconds(120)

    let client: ClusterClient
    private(set) var handler: ClusterRequestHandler
    private var scheduler: QueryScheduler
    private var lastLocalPeerSearch: Instant?
    private var nextMemberLookup = Instant.zero
    /// The earliest time at which to ask all peers again for the address of this machine's peer.
    ///
    /// That is necessary if the cluster file omits this machine's peer.
    private var nextDiscoveryQuery = Instant.zero
    private var nextFileReload = Instant.zero
    private var silenceWatchEnd = Instant.zero
    /// The indices of the peers that the query of the kind `silentPeers` asks.
    private var silentPeers: [Int] = []

    /// The command's context, which says where to reload the cluster file and the keys from.
    ///
    /// If it is `nil`, they are never reloaded. Otherwise they are reloaded only while there are
    /// HTTP clients.
    var context: CommandContext?

    /// The result of the most recent state query, and the time at which it became available.
    private var lastView: (view: ClusterView, at: Instant)?

    /// Whether the leader history has to be queried again, because the cluster has changed or a new
    /// client is watching.
    private var needsHistoryRefresh = false

    /// The peers on this machine, whose power nobody needs to check.
    private lazy var localPeers = client.localPeers

    /// Creates a site that waits up to `timeout` for the peers to answer a query.
    ///
    /// `name` identifies the cluster in URL paths. It is `nil` if the server has only this cluster.
    init(_ client: ClusterClient, named name: String?, hosts: AllowedHostNames, timeout: Duration) {
        self.client = client
        // Visitors of the page have no key.
        client.wantsCheckOutput = false
        handler = ClusterRequestHandler(client.configuration, named: name, hosts: hosts)
        scheduler = QueryScheduler(maximumResultAge: handler.maximumResultAge, timeout: timeout)
    }

    /// Lends the shared HTTP server to this cluster's request handler while `body` runs.
    private func lendServerToHandler<Value>(_ server: inout HTTPServer, _ body: () -> Value)
        -> Value
    {
        swap(&server, &handler.server)
        defer { swap(&server, &handler.server) }
        return body()
    }

    // MARK: Peers

    /// The next time at which a request to a peer is due or a query times out.
    ///
    /// It is `nil` if there is nothing to wait for.
    var deadline: Instant? {
        let requests = scheduler.activeKinds.map { scheduler.queriesByKind[$0]?.query.deadline }
        return (requests + [scheduler.deadline]).compactMap(\.self).min()
    }

    /// Starts the peer queries that this cluster's HTTP clients need, plus those in `others`.
    ///
    /// A query is skipped if it is already in progress or has a fresh result.
    func startQueries(
        for server: inout HTTPServer, and others: [QueryScheduler.QueryKind], at now: Instant
    ) {
        lendServerToHandler(&server) {
            var neededQueries = handler.neededQueries + others
            if !neededQueries.isEmpty {
                reloadClusterFileAndKeys(at: now)
                silenceWatchEnd = now + Self.silenceWatchTime
            }
            let needsLocalPeers = neededQueries.contains(.localState) || hasReadinessRequest
            if needsLocalPeers { findLocalPeers(at: now) }
            // If the cluster file omits this machine's peer, only the other peers can report its
            // address.
            if needsLocalPeers, handler.localPeerIndices.isEmpty, now >= nextDiscoveryQuery {
                nextDiscoveryQuery = now + Self.refreshInterval
                neededQueries.append(.state)
            }
            // The metrics include the cluster's health verdict, which is computed from the state.
            if neededQueries.contains(.metrics) { neededQueries.append(.state) }
            for kind in neededQueries where scheduler.needsNewQuery(kind, at: now) {
                startQuery(kind, at: now)
            }
            if handler.watchers.isEmpty { scheduler.endRepeatingStateQuery() }
        }
        keepAskingSilentPeers(at: now)
    }

    /// Asks the silent peers between two HTTP requests too.
    ///
    /// The next request then knows at once whether they are still silent. This begins before the
    /// timeout of the query that has noticed the silence, so that there is no pause.
    private func keepAskingSilentPeers(at now: Instant) {
        let silent =
            now < silenceWatchEnd ? client.indicesOfPeers(silentFor: scheduler.timeout / 2) : []
        guard silent != silentPeers else { return }
        silentPeers = silent
        scheduler.discardQuery(.silentPeers)
        if !silent.isEmpty { startQuery(.silentPeers, at: now) }
    }

    private var hasReadinessRequest: Bool {
        handler.waitingRequests.contains { $0.path == "/ready" }
    }

    /// Sends the requests that are due to the peers, and waits for a reply.
    ///
    /// The wait also ends at `limit`, or when one of `descriptors` becomes readable.
    func sendQueriesAndAwaitReply(until limit: Instant?, or descriptors: [CInt] = [])
        throws(SystemError)
    {
        let activeKinds = scheduler.activeKinds
        var queries = activeKinds.compactMap { scheduler.queriesByKind[$0]?.query }
        try client.advanceQueries(&queries, until: limit, or: descriptors)
        for (kind, query) in zip(activeKinds, queries) { scheduler.updateQuery(kind, query) }
    }

    private func startQuery(_ kind: QueryScheduler.QueryKind, at now: Instant) {
        // One peer's reply may become stale while the server waits for another peer or for a
        // connectivity check, so the requests are repeated.
        let policy = RetryPolicy(
            retries: RetryPolicy.once.retries, pollInterval: scheduler.maximumResultAge)
        switch kind {
        case .localState:
            var query = client.makeQuery(.state, policy)
            query.restrict(toPeersAt: handler.localPeerIndices)
            scheduler.beginQuery(kind, query, at: now)
        case .state:
            let isWatched = !handler.watchers.isEmpty
            scheduler.beginQuery(
                kind, client.makeQuery(.paths, isWatched ? .slowPolling : policy),
                isRepeated: isWatched,
                at: now)
        case .metrics: scheduler.beginQuery(kind, client.makeQuery(.metrics(after: 0)), at: now)
        case .history:
            scheduler.beginQuery(kind, client.makeQuery(.history), at: now)
        case .silentPeers:
            let interval = Duration.milliseconds(100)
            var query = client.makeQuery(
                .state, RetryPolicy(retries: [interval], pollInterval: interval))
            query.restrict(toPeersAt: silentPeers)
            scheduler.beginQuery(kind, query, isRepeated: true, at: now)
            scheduler.markResultDelivered(kind)
        }
    }

    /// Determines which peers run on this machine, at most once per `refreshInterval`.
    ///
    /// The search has to be repeated, because host names may resolve late and the machine's
    /// addresses may change.
    private func findLocalPeers(at now: Instant) {
        if let lastSearch = lastLocalPeerSearch, now - lastSearch < Self.refreshInterval { return }
        if (try? client.localPeerIndices())?.isEmpty == true {
            try? client.followLocalRedirects()
            if client.configuration != handler.configuration { resetQueries() }
        }
        lastLocalPeerSearch = now
        // This fails if no file descriptor is available. The previous result then stays in use.
        if let found = try? client.localPeerIndices() { handler.localPeerIndices = found }
        if handler.localPeerIndices.isEmpty { try? client.refreshNameLookups() }
    }

    // MARK: Answers

    /// Answers this cluster's waiting HTTP requests, as far as the peers' replies allow.
    ///
    /// - Returns: The cluster's state and metrics, if they are available.
    func answerHTTPRequests(_ server: inout HTTPServer, at now: Instant) -> QueryResults {
        lendServerToHandler(&server) { answerWaitingRequests(at: now) }
    }

    private func answerWaitingRequests(at now: Instant) -> QueryResults {
        if handler.answerRequestsThatNeedNoQuery(at: now) {
            scheduler.prepareForEventStream()
            needsHistoryRefresh = true
        }
        // A request may be answered from a fresh result without starting a query, so the local
        // peers have to be looked up here too.
        if hasReadinessRequest { findLocalPeers(at: now) }
        answerHealthChecks(at: now)
        let view = answerStateRequests(at: now)
        if let view { lastView = (view, now) }
        let results = QueryResults(view: view, metrics: answerMetricsRequests(at: now))
        updateLeaderHistory(at: now)
        if let view = results.view ?? viewFromLocalPeers(at: now) {
            trackMembershipChanges(in: view, at: now)
        }
        return results
    }

    /// Returns a query's result if it is ready, without waiting again for a silent peer.
    private func deliverResult(
        of kind: QueryScheduler.QueryKind, isKnown: Bool = false, at now: Instant
    ) -> PeerQuery? {
        guard let query = scheduler.queriesByKind[kind]?.query else { return nil }
        let isFinished = client.isFinished(query, exceptForPeersSilentFor: scheduler.timeout)
        return scheduler.deliverResultIfReady(of: kind, isKnown: isKnown || isFinished, at: now)
    }

    private func viewFromLocalPeers(at now: Instant) -> ClusterView? {
        scheduler.queriesByKind[.localState]?.query.makeClusterView(
            of: client.configuration, at: now)
    }

    /// Reloads the cluster file and the keys, and restarts the queries if either has changed.
    ///
    /// A file that cannot be read, or that belongs to another cluster, is ignored.
    private func reloadClusterFileAndKeys(at now: Instant) {
        guard let context, now >= nextFileReload else { return }
        nextFileReload = now + Self.refreshInterval
        if let file = try? context.loadConfiguration(),
            file.cluster == client.configuration.cluster,
            file != client.configuration.withoutAddedPeers,
            (try? client.switchToClusterFile(file)) != nil
        {
            resetQueries()
        }
        // A client without keys stays without them. That way it can read the state of every peer,
        // even while keys are being introduced.
        if client.isSigning, let keys = try? context.loadKeys(for: client.configuration),
            keys != client.keys, (try? client.replaceKeys(keys)) != nil
        {
            resetQueries()
        }
    }

    /// Updates the set of peers to query when the membership differs from the cluster file.
    ///
    /// Members that the file omits are added, and are dropped again once they leave the cluster.
    private func trackMembershipChanges(in view: ClusterView, at now: Instant) {
        guard !client.dropFormerMembers(in: view) else { return resetQueries() }
        guard view.hasUnknownMembers, now >= nextMemberLookup else { return }
        nextMemberLookup = now + Self.refreshInterval
        if client.discoverMembers(in: view, until: now + scheduler.timeout) { resetQueries() }
    }

    /// Discards all queries and the list of local peers, because the client's peers or keys have
    /// changed.
    private func resetQueries() {
        handler.configuration = client.configuration
        handler.localPeerIndices = []
        lastLocalPeerSearch = nil
        silentPeers = []
        for kind in QueryScheduler.QueryKind.allCases { scheduler.discardQuery(kind) }
        needsHistoryRefresh = true
    }

    /// Answers the requests for `/leader` and `/health` once enough of this machine's peers have
    /// replied.
    private func answerHealthChecks(at now: Instant) {
        guard let round = scheduler.queriesByKind[.localState] else { return }
        let isKnown = handler.canAnswerHealthChecks(from: round.query, at: now)
        if let query = deliverResult(of: .localState, isKnown: isKnown, at: now) {
            handler.answerHealthChecks(from: query, at: now)
        } else if !round.hasDeliveredResult {
            handler.answerHealthChecksEarlyIfHealthy(round.query, at: now)
        }
    }

    /// Publishes the leader history on the event stream once the peers have reported it.
    ///
    /// If the history is out of date, this starts a new query.
    private func updateLeaderHistory(at now: Instant) {
        if let query = deliverResult(of: .history, at: now) {
            scheduler.discardQuery(.history)
            let clock = HistoryClock(now: now)
            let timeline = client.configuration.timeline(of: query.targets, clock)
            handler.headlineBuilder.machines.resolvedAddresses = query.targets.indices.map(
                client.address)
            handler.headlineBuilder.reportedOutageStart =
                timeline?.outages.last { $0.state != .over }?.since ?? timeline?.leaderlessSince
            if let timeline {
                handler.publish(
                    history: timeline.historyJSON(
                        of: client.configuration, at: now, clock: clock.timestamp),
                    outages: timeline.outagesJSON(at: now, clock: clock.timestamp),
                    notice: client.configuration.minorityNotice(for: query.targets),
                    time: WallClock.millisecondsSince1970, at: now)
            }
        }
        guard needsHistoryRefresh, !handler.watchers.isEmpty,
            scheduler.queriesByKind[.history] == nil
        else {
            return
        }
        needsHistoryRefresh = false
        startQuery(.history, at: now)
    }

    /// Answers the requests for `/metrics`, and returns the merged metrics.
    ///
    /// The result is `nil` until both the metrics and the cluster's state have arrived. The state
    /// is needed for the health verdict.
    private func answerMetricsRequests(at now: Instant) -> String? {
        guard let round = scheduler.queriesByKind[.metrics] else { return nil }
        let view = lastView.flatMap {
            $0.at + scheduler.maximumResultAge >= round.startedAt ? $0.view : nil
        }
        guard view != nil || now >= round.deadline,
            let targets = deliverResult(of: .metrics, at: now)?.targets
        else { return nil }
        let text = client.configuration.metricsText(
            of: targets, at: Array(targets.indices), fullView: view)
        handler.answerMetricsRequests(with: targets.containsCompleteMetrics ? text : nil, at: now)
        return text
    }

    /// Answers the requests for `/state` and `/ready` once the peers have reported their state.
    ///
    /// - Returns: The cluster's state, or `nil` if it is not available yet.
    private func answerStateRequests(at now: Instant) -> ClusterView? {
        guard let round = scheduler.queriesByKind[.state] else { return nil }
        let maximumAge = round.isRepeated ? scheduler.timeout : nil
        var view = round.query.makeClusterView(
            of: client.configuration, at: now, notOlderThan: maximumAge)
        view.localPeers = localPeers
        let isComplete = client.isComplete(view, exceptForPeersSilentFor: scheduler.timeout)
        guard round.isRepeated else {
            let isKnown =
                isComplete && view.ids(unreachableBecause: .unsigned).isEmpty
                && view.pathFindings.isEmpty
            guard scheduler.deliverResultIfReady(of: .state, isKnown: isKnown, at: now) != nil
            else {
                return nil
            }
            view.markUnansweredProbesAsFailed(of: round.query, since: round.startedAt)
            _ = handler.answerStateRequests(view: view, at: now)
            return view
        }
        guard isComplete || now >= round.deadline else { return nil }
        scheduler.markResultDelivered(.state)
        let requestTime = round.query.targets.map { $0.replies.last?.requestTime }
        if handler.answerStateRequests(view: view, requestTimes: requestTime, at: now) {
            needsHistoryRefresh = true
        }
        var query = round.query
        query.adjustPollingRate(isLeaderLost: view.agreement.agreedLeader == nil, at: now)
        scheduler.updateQuery(.state, query)
        return view
    }
}

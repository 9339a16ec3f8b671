internal import RaftHTTP
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

/// One cluster of `raftctl serve`: queries its peers, and answers the requests about it.
final class ClusterSite {
    /// The results of the queries that have ended in a turn.
    struct Findings {
        var view: ClusterView?
        var metrics: String?
    }

    /// The shortest time between two searches for the peers of this machine.
    private static let pause = Duration.seconds(1)

    let client: ClusterClient
    private(set) var service: WebService
    private var questions: Questions
    private var foundPeersHereAt: Instant?
    private var nextFollowing = Instant.zero

    /// The path of `cluster.json`, which is read again when the peers have another one.
    var path: String?

    /// Whether something has happened since the last query of the history.
    private var isHistoryOld = false

    /// Makes a site that waits this long for the peers; it has a name if there are several.
    init(_ client: ClusterClient, named name: String?, hosts: HostNames, timeout: Duration) {
        self.client = client
        service = WebService(client.configuration, named: name, hosts: hosts)
        questions = Questions(freshness: service.freshness, timeout: timeout)
    }

    /// Lends the connections, which all sites share, to this site's service.
    private func using<Value>(_ server: inout HTTPServer, _ body: () -> Value) -> Value {
        swap(&server, &service.server)
        defer { swap(&server, &service.server) }
        return body()
    }

    // MARK: Peers

    /// When a request to a peer is due, or a query ends.
    var deadline: Instant? {
        let requests = questions.kinds.map { questions.rounds[$0]?.query.deadline }
        return (requests + [questions.deadline]).compactMap(\.self).min()
    }

    /// Begins the queries that the clients need, and these others.
    func beginQuestions(for server: inout HTTPServer, and others: [Questions.Kind], at now: Instant)
    {
        using(&server) {
            for kind in service.needs + others where questions.isNeeded(kind, at: now) {
                begin(kind, at: now)
            }
            if service.waiting.contains(where: { $0.path == "/ready" }) { findPeersHere(at: now) }
            if service.watchers.isEmpty { questions.endWatching() }
        }
    }

    /// Sends the requests that are due, and waits for the peers, the descriptors or the limit.
    func advance(until limit: Instant?, or descriptors: [CInt] = []) throws(SystemError) {
        let kinds = questions.kinds
        var queries = kinds.compactMap { questions.rounds[$0]?.query }
        try client.advance(&queries, until: limit, or: descriptors)
        for (kind, query) in zip(kinds, queries) { questions.update(kind, query) }
    }

    private func begin(_ kind: Questions.Kind, at now: Instant) {
        switch kind {
        case .here:
            findPeersHere(at: now)
            // The answer of one peer may become too old while the server waits for another.
            let policy = RetryPolicy(
                retries: RetryPolicy.once.retries, repetition: questions.freshness)
            var query = client.query(.state, policy)
            query.limit(to: service.peersHere)
            questions.begin(kind, query, at: now)
        case .state:
            let isWatched = !service.watchers.isEmpty
            questions.begin(
                kind, client.query(.state, isWatched ? .calm : .once), isRepeated: isWatched,
                at: now)
        case .metrics: questions.begin(kind, client.query(.metrics(after: 0)), at: now)
        case .history: questions.begin(kind, client.query(.history(after: 0)), at: now)
        }
    }

    /// Finds this machine's peers.
    ///
    /// This is repeated, because names may resolve late, and a machine may get other addresses.
    private func findPeersHere(at now: Instant) {
        guard foundPeersHereAt.map({ now - $0 >= Self.pause }) ?? true else { return }
        foundPeersHereAt = now
        // This fails if no file descriptor is available; the last result then stays in use.
        if let found = try? client.peersHere() { service.peersHere = found }
        if service.peersHere.isEmpty { try? client.lookUpNames() }
    }

    // MARK: Answers

    /// Answers the requests about this cluster, as far as their queries have ended.
    func answer(_ server: inout HTTPServer, at now: Instant) -> Findings {
        using(&server) { answer(at: now) }
    }

    private func answer(at now: Instant) -> Findings {
        if service.answerAtOnce(at: now) {
            questions.beginWatching()
            isHistoryOld = true
        }
        answerHere(at: now)
        let findings = Findings(view: answerState(at: now), metrics: answerMetrics(at: now))
        answerHistory(at: now)
        if let view = findings.view ?? hereView(at: now) { followMembers(in: view, at: now) }
        return findings
    }

    private func hereView(at now: Instant) -> ClusterView? {
        questions.rounds[.here]?.query.view(of: client.configuration, at: now)
    }

    /// Follows a change of the members: reads the file again, and asks the members that it omits.
    private func followMembers(in view: ClusterView, at now: Instant) {
        guard now >= nextFollowing else { return }
        let digest = client.configuration.digest
        guard
            view.hasUnknownMembers
                || view.reports.contains(where: { $0.configuration?.layout != digest.layout })
        else { return }
        nextFollowing = now + Self.pause
        let file = path.flatMap { try? ClusterConfiguration.load($0) }
        if let file, file.cluster == client.configuration.cluster,
            file != client.configuration.asListed
        {
            guard (try? client.use(file)) != nil else { return }
        } else if !client.followMembers(in: view, until: now + questions.timeout) {
            return
        }
        (service.configuration, service.peersHere, foundPeersHereAt) = (
            client.configuration, [], nil
        )
        for kind in Questions.Kind.allCases { questions.end(kind) }
        isHistoryOld = true
    }

    private func answerHere(at now: Instant) {
        guard let round = questions.rounds[.here] else { return }
        let isKnown = service.isKnown(here: round.query, at: now)
        if let query = questions.outcome(of: .here, isKnown: isKnown, at: now) {
            service.answer(here: query, at: now)
        } else if !round.isHandedOut {
            service.answerIfHealthy(round.query, at: now)
        }
    }

    private func answerHistory(at now: Instant) {
        if let query = questions.outcome(of: .history, at: now) {
            questions.end(.history)
            let timeline = client.configuration.timeline(of: query.targets)
            service.watch.machines.addresses = query.targets.indices.map(client.address)
            service.watch.rememberedEnd = timeline?.serviceEnd ?? timeline?.leaderlessSince
            let clock = { WallClock.timestamp(of: $0, at: now) }
            if let changes = timeline?.json(of: client.configuration, at: now, clock: clock) {
                service.publish(history: changes, time: WallClock.millisecondsSince1970, at: now)
            }
        }
        guard isHistoryOld, !service.watchers.isEmpty, questions.rounds[.history] == nil else {
            return
        }
        isHistoryOld = false
        begin(.history, at: now)
    }

    private func answerMetrics(at now: Instant) -> String? {
        guard let targets = questions.outcome(of: .metrics, at: now)?.targets else { return nil }
        let text = client.configuration.exposition(of: targets, at: Array(targets.indices))
        service.answer(metrics: targets.haveMetrics ? text : nil, at: now)
        return text
    }

    private func answerState(at now: Instant) -> ClusterView? {
        guard let round = questions.rounds[.state] else { return nil }
        guard round.isRepeated else {
            guard let query = questions.outcome(of: .state, at: now) else { return nil }
            let view = query.view(of: client.configuration, at: now)
            _ = service.answer(view: view, at: now)
            return view
        }
        let view = round.query.view(
            of: client.configuration, at: now, notOlderThan: questions.timeout)
        guard view.isComplete || now >= round.deadline else { return nil }
        questions.noteTold(.state)
        let asked = round.query.targets.map { $0.replies.last?.asked }
        if service.answer(view: view, asked: asked, at: now) { isHistoryOld = true }
        var query = round.query
        query.change(toFindLeader: view.agreement.leadership == nil, at: now)
        questions.update(.state, query)
        return view
    }
}

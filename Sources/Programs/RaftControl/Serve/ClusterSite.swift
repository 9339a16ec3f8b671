internal import RaftAuthentication
internal import RaftHTTP
internal import RaftJSON
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

/// One cluster of `raftctl serve`: queries its peers, and answers the requests about it.
final class ClusterSite {
    /// The results of the queries that have ended in a turn.
    struct Findings {
        var view: ClusterView?
        var metrics: String?
    }

    /// The shortest time between two searches for peers, and between two readings of the file.
    private static let pause = Duration.seconds(1)

    let client: ClusterClient
    private(set) var service: WebService
    private var questions: Questions
    private var foundPeersHereAt: Instant?
    private var nextFollowing = Instant.zero
    private var nextSurvey = Instant.zero
    private var nextReading = Instant.zero

    /// The command that names `cluster.json` and the keys, which are read again while clients ask.
    var context: CommandContext?

    /// The last result of a query of the state, and when it came.
    private var lastView: (view: ClusterView, at: Instant)?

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
            var needs = service.needs + others
            if !needs.isEmpty { readFiles(at: now) }
            let isAboutHere = needs.contains(.here) || isAskedForReadiness
            if isAboutHere { findPeersHere(at: now) }
            // Only the other peers can name a member of this machine that the file omits.
            if isAboutHere, service.peersHere.isEmpty, now >= nextSurvey {
                nextSurvey = now + Self.pause
                needs.append(.state)
            }
            // The verdict is one of the metrics.
            if needs.contains(.metrics) { needs.append(.state) }
            for kind in needs where questions.isNeeded(kind, at: now) { begin(kind, at: now) }
            if service.watchers.isEmpty { questions.endWatching() }
        }
    }

    private var isAskedForReadiness: Bool { service.waiting.contains { $0.path == "/ready" } }

    /// Sends the requests that are due, and waits for the peers, the descriptors or the limit.
    func advance(until limit: Instant?, or descriptors: [CInt] = []) throws(SystemError) {
        let kinds = questions.kinds
        var queries = kinds.compactMap { questions.rounds[$0]?.query }
        try client.advance(&queries, until: limit, or: descriptors)
        for (kind, query) in zip(kinds, queries) { questions.update(kind, query) }
    }

    private func begin(_ kind: Questions.Kind, at now: Instant) {
        // One answer may become too old while the server waits for another, or for a path's trial.
        let policy = RetryPolicy(retries: RetryPolicy.once.retries, repetition: questions.freshness)
        switch kind {
        case .here:
            var query = client.query(.state, policy)
            query.limit(to: service.peersHere)
            questions.begin(kind, query, at: now)
        case .state:
            let isWatched = !service.watchers.isEmpty
            questions.begin(
                kind, client.query(.paths, isWatched ? .calm : policy), isRepeated: isWatched,
                at: now)
        case .metrics: questions.begin(kind, client.query(.metrics(after: 0)), at: now)
        case .history: questions.begin(kind, client.query(.leaderChanges(after: 0)), at: now)
        }
    }

    /// Finds this machine's peers.
    ///
    /// This is repeated, because names may resolve late, and a machine may get other addresses.
    private func findPeersHere(at now: Instant) {
        guard foundPeersHereAt.map({ now - $0 >= Self.pause }) ?? true else { return }
        if (try? client.peersHere())?.isEmpty == true {
            try? client.followSignposts()
            if client.configuration != service.configuration { beginAnew() }
        }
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
        // A fresh result can answer a request that has begun no query.
        if isAskedForReadiness { findPeersHere(at: now) }
        answerHere(at: now)
        let view = answerState(at: now)
        if let view { lastView = (view, now) }
        let findings = Findings(view: view, metrics: answerMetrics(at: now))
        answerHistory(at: now)
        if let view = findings.view ?? hereView(at: now) { followMembers(in: view, at: now) }
        return findings
    }

    private func hereView(at now: Instant) -> ClusterView? {
        questions.rounds[.here]?.query.view(of: client.configuration, at: now)
    }

    /// Follows changed files; one that cannot be read, or is another cluster's, changes nothing.
    private func readFiles(at now: Instant) {
        guard let context, now >= nextReading else { return }
        nextReading = now + Self.pause
        if let file = try? ClusterConfiguration.load(context.configurationPath),
            file.cluster == client.configuration.cluster, file != client.configuration.asListed,
            (try? client.follow(file: file)) != nil
        {
            beginAnew()
        }
        // Without keys it reads the state of any peer, even while keys are being switched on.
        if client.isSigning, let keys = try? context.keys(of: client.configuration),
            keys != client.keys, (try? client.use(keys: keys)) != nil
        {
            beginAnew()
        }
    }

    /// Asks the members that the file omits, for as long as they are members.
    private func followMembers(in view: ClusterView, at now: Instant) {
        guard !client.dropFormerMembers(in: view) else { return beginAnew() }
        guard view.hasUnknownMembers, now >= nextFollowing else { return }
        nextFollowing = now + Self.pause
        if client.followMembers(in: view, until: now + questions.timeout) { beginAnew() }
    }

    /// Ends all queries, because the client has other peers or keys.
    private func beginAnew() {
        service.configuration = client.configuration
        service.peersHere = []
        foundPeersHereAt = nil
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
                let outages = JSONWriter.lines(timeline?.outages ?? []) { outage, json in
                    outage.write(to: &json, at: now, clock: clock)
                    json.write(Tone.bad.rawValue, "tone")
                }
                service.publish(
                    history: changes, outages: outages, time: WallClock.millisecondsSince1970,
                    at: now)
            }
        }
        guard isHistoryOld, !service.watchers.isEmpty, questions.rounds[.history] == nil else {
            return
        }
        isHistoryOld = false
        begin(.history, at: now)
    }

    private func answerMetrics(at now: Instant) -> String? {
        guard let round = questions.rounds[.metrics] else { return nil }
        let view = lastView.flatMap { $0.at + questions.freshness >= round.began ? $0.view : nil }
        guard view != nil || now >= round.deadline,
            let targets = questions.outcome(of: .metrics, at: now)?.targets
        else { return nil }
        let text = client.configuration.exposition(
            of: targets, at: Array(targets.indices), judging: view)
        service.answer(metrics: targets.haveMetrics ? text : nil, at: now)
        return text
    }

    private func answerState(at now: Instant) -> ClusterView? {
        guard let round = questions.rounds[.state] else { return nil }
        guard round.isRepeated else {
            var view = round.query.view(of: client.configuration, at: now)
            let isKnown =
                view.isComplete && view.ids(.unsigned).isEmpty && view.pathFindings.isEmpty
            guard questions.outcome(of: .state, isKnown: isKnown, at: now) != nil else {
                return nil
            }
            view.giveUpPaths(of: round.query, since: round.began)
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

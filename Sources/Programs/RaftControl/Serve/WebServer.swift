internal import RaftHTTP
internal import RaftHTTPSockets
internal import RaftPOSIX
internal import Raft
internal import RaftClient
internal import RaftWire

/// The loop of `raftctl serve`, which queries the peers and serves the clients.
struct WebServer: ~Copyable {
    /// The shortest time between two searches for the peers of this machine.
    private static let pause = Duration.seconds(1)

    private let client: ClusterClient
    private let listener: TCPListener
    private var sockets: HTTPSockets
    private var service: WebService
    private var questions: Questions
    private var foundPeersHereAt: Instant?
    /// Whether something has happened since the last query of the history.
    private var isHistoryOld = false

    /// Makes a server that answers under these names, and waits this long for the peers.
    init(
        _ client: ClusterClient, _ listener: consuming TCPListener, hosts: HostNames,
        timeout: Duration
    ) throws(SystemError) {
        let sockets = try HTTPSockets(
            listener: listener.descriptor, readBytes: 4_096, acceptances: 64)
        service = WebService(client.configuration, hosts: hosts)
        questions = Questions(freshness: service.freshness, timeout: timeout)
        self.client = client
        self.listener = listener
        self.sockets = sockets
    }

    /// Serves until `isOver` returns `true`; the descriptor becomes readable when it may be time to stop.
    mutating func run(wakingOn descriptor: CInt, until isOver: () -> Bool) throws(SystemError) {
        var hasUnseenRequests = false
        while true {
            try ask(waiting: !hasUnseenRequests, wakingOn: descriptor)
            if isOver() { return }
            service.server.date = WallClock.httpDate
            _ = try sockets.receive(into: &service.server, at: .now) { () throws(SystemError) in
                try listener.accept()
            }
            let now = Instant.now
            answer(at: now)
            service.server.advance(to: now)
            let seen = Set(service.server.waitingNumbers)
            for number in service.server.numbers {
                try sockets.send(to: number, from: &service.server, at: now)
            }
            // A second request in the same packet becomes visible only after the first one is
            // answered.
            hasUnseenRequests = service.server.waitingNumbers.contains { !seen.contains($0) }
        }
    }

    // MARK: Peers

    /// Sends the queries that are needed, and waits for peers, clients and the descriptor, unless
    /// there is something to do at once.
    private mutating func ask(waiting: Bool, wakingOn descriptor: CInt) throws(SystemError) {
        let now = Instant.now
        beginQuestions(at: now)
        let kinds = questions.kinds
        var queries = kinds.compactMap { questions.rounds[$0]?.query }
        let limits = [
            service.server.deadline, questions.deadline, sockets.deadline,
            waiting ? nil : now,
        ]
        try client.advance(
            &queries, until: limits.compactMap(\.self).min(),
            or: [sockets.descriptor, descriptor])
        for (kind, query) in zip(kinds, queries) { questions.update(kind, query) }
    }

    private mutating func beginQuestions(at now: Instant) {
        let needs = service.needs
        for kind in needs where questions.isNeeded(kind, at: now) { begin(kind, at: now) }
        if service.server.waiting.contains(where: { $0.request.path == "/ready" }) {
            findPeersHere(at: now)
        }
        if service.server.streams == 0 { questions.endWatching() }
    }

    private mutating func begin(_ kind: Questions.Kind, at now: Instant) {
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
            let isWatched = service.server.streams > 0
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
    private mutating func findPeersHere(at now: Instant) {
        guard foundPeersHereAt.map({ now - $0 >= Self.pause }) ?? true else { return }
        foundPeersHereAt = now
        // This fails if no file descriptor is available; the last result then stays in use.
        if let found = try? client.peersHere() { service.peersHere = found }
        if service.peersHere.isEmpty { try? client.lookUpNames() }
    }

    // MARK: Answers

    private mutating func answer(at now: Instant) {
        if service.answerAtOnce(at: now) {
            questions.beginWatching()
            isHistoryOld = true
        }
        answerHere(at: now)
        answerState(at: now)
        if let query = questions.outcome(of: .metrics, at: now) {
            service.answer(metrics: metrics(of: query), at: now)
        }
        answerHistory(at: now)
    }

    private mutating func answerHere(at now: Instant) {
        guard let round = questions.rounds[.here] else { return }
        let isKnown = service.isKnown(here: round.query, at: now)
        if let query = questions.outcome(of: .here, isKnown: isKnown, at: now) {
            service.answer(here: query, at: now)
        } else if !round.isHandedOut {
            service.answerIfHealthy(round.query, at: now)
        }
    }

    private mutating func answerHistory(at now: Instant) {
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
        guard isHistoryOld, service.server.streams > 0, questions.rounds[.history] == nil else {
            return
        }
        isHistoryOld = false
        begin(.history, at: now)
    }

    private func metrics(of query: PeerQuery) -> String? {
        guard query.targets.haveMetrics else { return nil }
        return client.configuration.exposition(of: query.targets, at: Array(query.targets.indices))
    }

    private mutating func answerState(at now: Instant) {
        guard let round = questions.rounds[.state] else { return }
        guard round.isRepeated else {
            guard let query = questions.outcome(of: .state, at: now) else { return }
            _ = service.answer(view: query.view(of: client.configuration, at: now), at: now)
            return
        }
        let view = round.query.view(
            of: client.configuration, at: now, notOlderThan: questions.timeout)
        guard view.isComplete || now >= round.deadline else { return }
        questions.noteTold(.state)
        let asked = round.query.targets.map { $0.replies.last?.asked }
        if service.answer(view: view, asked: asked, at: now) { isHistoryOld = true }
        var query = round.query
        query.change(toFindLeader: view.agreement.leadership == nil, at: now)
        questions.update(.state, query)
    }
}

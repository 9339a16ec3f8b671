internal import Raft
internal import RaftStore
internal import RaftSafetyChecker
internal import RaftStoreHTTP

// The clients of the key-value store, which keep running whatever happens to the cluster.
extension SimulatedCluster {
    /// Starts the clients of the key-value store, half of which play the role of the leader's
    /// service.
    mutating func startClients() {
        clients = (0..<settings.storeClients).map { SimulatedClient(isService: $0 % 2 == 0) }
        for client in clients.indices { planOperation(of: client) }
    }

    /// Schedules a client's next operation, which is occasionally delayed by up to several seconds.
    private mutating func planOperation(of client: Int) {
        let isFrozen = generators.clients.oneIn(64)
        let delay = generators.clients.longTailed(
            from: isFrozen ? 500_000 : settings.clientInterval, doublings: 4)
        plan(after: delay) { $0.beginOperation(of: client) }
    }

    /// Starts a random operation for a client.
    ///
    /// Once faults are no longer injected, the client stops unless `runsClientsWithoutFaults` is
    /// set.
    private mutating func beginOperation(of client: Int) {
        guard isFaulty || keepsClients else { return }
        guard !areClientsIdle else { return planOperation(of: client) }
        let operation = clients[client].next(
            statistics[.operations], in: checker.latestService, using: &generators.clients)
        if clients[client].isService, clients[client].home == nil {
            clients[client].home = randomLeadership()
            guard clients[client].home != nil else { return planOperation(of: client) }
        }
        begin(operation, of: client)
    }

    /// Makes a client start the given operation, over the leader's socket or by datagram.
    ///
    /// If a client that acts as the service finds its leader's socket gone, it makes one last
    /// attempt through `raftctl` with that leader's term as the fencing token. It then waits to be
    /// started by a leader again.
    mutating func begin(_ operation: SimulatedClient.Operation, of client: Int) {
        statistics[.operations] += 1
        clients[client].operation = operation
        clients[client].operation?.start = now
        clients[client].operation?.service = checker.latestService
        guard let leadership = clients[client].home else { return converse(client, in: nil) }
        guard !connect(client, to: leadership) else { return }
        clients[client].home = nil
        converse(client, in: leadership.term)
    }

    /// Returns a random peer that considers itself the leader, together with its term, or `nil` if
    /// there is no such peer.
    private mutating func randomLeadership() -> LeaderIndexAndTerm? {
        let leaders = peers.indices.compactMap { index in
            peers[index].storeService?.term.map { LeaderIndexAndTerm(peer: index, term: $0) }
        }
        return leaders.isEmpty ? nil : generators.clients.pick(leaders)
    }

    /// Abandons the clients' pending operations, and checks that the history of each key is
    /// linearizable.
    mutating func checkOperations() {
        for client in clients.indices { end(.unknown, of: client) }
        if violations.isEmpty { report(checker.clusters.flatMap { $0.store.contradictions() }) }
    }

    /// Ends a client's current operation, passes the outcome to the checker, and schedules the next
    /// operation.
    ///
    /// `index` is the machine that replied, or `nil` if none did. If that machine belongs to a
    /// different service than the key (see `TrackedCluster`), its reply says nothing about the key,
    /// and the outcome counts as unknown.
    mutating func end(_ outcome: StoreChecker.Outcome, of client: Int, by index: Int? = nil) {
        guard let operation = clients[client].operation else { return }
        let service = index.map { checker.commands.services[$0] ?? 0 } ?? operation.service
        let outcome = service == operation.service ? outcome : .unknown
        clients[client].operation = nil
        clients[client].connection = nil
        clients[client].exchange = nil
        switch (outcome, operation.effect) {
        case (.found(let known), _): clients[client].known[operation.key] = known
        case (.done(let revision?), .value(let value?)):
            clients[client].known[operation.key] = .init(revision: revision, value: value)
        case (.unknown, _): statistics[.unansweredOperations] += 1
        default: break
        }
        report(
            checker.clusters[operation.service].store.checkOutcome(outcome, of: operation, at: now))
        planOperation(of: client)
    }
}

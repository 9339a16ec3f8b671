internal import Raft
internal import RaftStore
internal import RaftSafetyChecker
internal import RaftStoreHTTP

// The store's clients, which keep running whatever happens to the cluster.
extension SimulatedCluster {
    /// Starts the programs that use the store: every other one is a service.
    mutating func startClients() {
        clients = (0..<settings.storeClients).map { SimulatedClient(isService: $0 % 2 == 0) }
        for client in clients.indices { planOperation(of: client) }
    }

    /// Schedules the next operation, occasionally after a stall of several seconds.
    private mutating func planOperation(of client: Int) {
        let isFrozen = chance.clients.oneIn(64)
        let pause = chance.clients.longTailed(
            from: isFrozen ? 500_000 : settings.clientPause, doublings: 4)
        plan(after: pause) { $0.beginOperation(of: client) }
    }

    /// Starts the next operation, unless the cluster is healed.
    private mutating func beginOperation(of client: Int) {
        guard isFaulty || keepsClients else { return }
        guard !areClientsIdle else { return planOperation(of: client) }
        let operation = clients[client].next(
            statistics[.operations], in: checker.latestService, using: &chance.clients)
        if clients[client].isService, clients[client].home == nil {
            clients[client].home = randomLeadership()
            guard clients[client].home != nil else { return planOperation(of: client) }
        }
        begin(operation, of: client)
    }

    /// Begins an operation.
    ///
    /// A service whose socket is gone tries `raftctl`, which names the term of its leadership. Then it ends.
    mutating func begin(_ operation: SimulatedClient.Operation, of client: Int) {
        statistics[.operations] += 1
        clients[client].operation = operation
        clients[client].operation?.start = now
        clients[client].operation?.service = checker.latestService
        guard let home = clients[client].home else { return converse(client, in: nil) }
        guard !connect(client, to: home) else { return }
        clients[client].home = nil
        converse(client, in: home.term)
    }

    /// The leadership of a peer that believes that it leads.
    private mutating func randomLeadership() -> Leadership? {
        let homes = peers.indices.compactMap { index in
            peers[index].storeService?.term.map { Leadership(peer: index, term: $0) }
        }
        return homes.isEmpty ? nil : chance.clients.pick(homes)
    }

    /// Ends all operations, and checks that each key is linearizable.
    mutating func checkOperations() {
        for client in clients.indices { end(.unknown, of: client) }
        if violations.isEmpty { report(checker.lineages.flatMap { $0.store.contradictions() }) }
    }

    /// Completes a client's operation with this outcome, which can be `unknown`.
    ///
    /// The answer of another service says nothing about the key.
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
        report(checker.lineages[operation.service].store.note(outcome, of: operation, at: now))
        planOperation(of: client)
    }
}

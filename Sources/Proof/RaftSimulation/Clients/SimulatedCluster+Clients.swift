internal import RaftSafetyChecker
internal import RaftStoreHTTP

// The clients of the key-value store, which keep running whatever happens to the cluster.
extension SimulatedCluster {
    /// Starts the clients of the key-value store, half of which play the role of the leader's
    /// service.
    mutating func startClients() {
        clients = (0..<settings.storeClients).map { SimulatedClient(isService: $0 % 2 == 0) }
        for client in clients.indices { scheduleNextOperation(of: client) }
    }

    /// Schedules a client's next operation, which is occasionally delayed by up to several seconds.
    private mutating func scheduleNextOperation(of client: Int) {
        let isFrozen = generators.clients.oneIn(64)
        let delay = generators.clients.longTailedNumber(
            from: isFrozen ? 500_000 : settings.clientInterval, doublings: 4)
        schedule(after: delay) { $0.startRandomOperation(of: client) }
    }

    /// Starts a random operation for a client.
    ///
    /// The client stops when the run's fault phase is over, unless `runsClientsWithoutFaults` is
    /// set.
    private mutating func startRandomOperation(of client: Int) {
        guard isFaulty || runsClientsWithoutFaults else { return }
        guard !areClientsIdle else { return scheduleNextOperation(of: client) }
        let operation = clients[client].randomOperation(
            statistics[.operations], in: checker.latestClusterChain, using: &generators.clients)
        if clients[client].isService, clients[client].leadership == nil {
            clients[client].leadership = pickRandomLeader()
            guard clients[client].leadership != nil else {
                return scheduleNextOperation(of: client)
            }
        }
        startOperation(operation, of: client)
    }

    /// Makes a client start an operation, either over the leader's local socket or by datagram.
    ///
    /// A client that acts as the service uses the socket, which disappears when the leadership
    /// ends. If the socket is gone, the client sends this one operation by datagram, with the old
    /// leader's term as the fencing token. It then waits until a leader starts it again.
    mutating func startOperation(_ operation: SimulatedClient.Operation, of client: Int) {
        statistics[.operations] += 1
        clients[client].operation = operation
        clients[client].operation?.start = now
        clients[client].operation?.clusterChain = checker.latestClusterChain
        guard let leadership = clients[client].leadership else {
            return startDatagramExchange(of: client, in: nil)
        }
        guard !sendOverSocket(from: client, to: leadership) else { return }
        clients[client].leadership = nil
        startDatagramExchange(of: client, in: leadership.term)
    }

    /// Returns a random peer that considers itself the leader, together with its term, or `nil` if
    /// there is no such peer.
    private mutating func pickRandomLeader() -> LeaderIndexAndTerm? {
        let leaders = peers.indices.compactMap { index in
            peers[index].storeService?.term.map { LeaderIndexAndTerm(peer: index, term: $0) }
        }
        return leaders.isEmpty ? nil : generators.clients.pick(leaders)
    }

    /// Abandons the clients' pending operations, and checks that the history of each key is
    /// linearizable.
    mutating func checkStoreHistory() {
        for client in clients.indices { finishOperation(.unknown, of: client) }
        if violations.isEmpty {
            reportViolations(checker.clusters.flatMap { $0.store.checkLinearizability() })
        }
    }

    /// Ends a client's current operation, passes the outcome to the checker, and schedules the next
    /// operation.
    ///
    /// `index` is the machine that replied, or `nil` if none did.
    ///
    /// After a recovery that may have lost writes, the old and the new cluster use different keys
    /// (see `TrackedCluster`). If the reply comes from a cluster that does not own the key, the
    /// outcome counts as unknown.
    mutating func finishOperation(
        _ outcome: StoreChecker.OperationOutcome, of client: Int, by index: Int? = nil
    ) {
        guard let operation = clients[client].operation else { return }
        let clusterChain =
            index.map { checker.commands.clusterChains[$0] ?? 0 } ?? operation.clusterChain
        let outcome = clusterChain == operation.clusterChain ? outcome : .unknown
        clients[client].operation = nil
        clients[client].connection = nil
        clients[client].exchange = nil
        switch (outcome, operation.effect) {
        case (.found(let lastSeen), _): clients[client].lastSeen[operation.key] = lastSeen
        case (.done(let revision?), .value(let value?)):
            clients[client].lastSeen[operation.key] = .init(revision: revision, value: value)
        case (.unknown, _): statistics[.unansweredOperations] += 1
        default: break
        }
        reportViolations(
            checker.clusters[operation.clusterChain].store.checkOperationOutcome(
                outcome, of: operation, at: now))
        scheduleNextOperation(of: client)
    }
}

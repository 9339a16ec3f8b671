internal import Raft
internal import RaftStoreClient
internal import RaftClient
internal import RaftServer
internal import RaftStore
internal import RaftWire
internal import RaftSafetyChecker

// Store clients that behave like `raftctl`, which sends datagrams to the peers until it finds the
// leader.
extension SimulatedCluster {
    /// The time for which a simulated `raftctl` waits for a response from the store.
    ///
    /// Runs with membership changes use a short timeout. Otherwise, the retries would take a third
    /// of their processor time.
    private var storeClientTimeout: Duration {
        .milliseconds(settings.changesMachines ? 100 : 2_000)
    }

    /// The UDP port of the first store client.
    ///
    /// The other clients use the ports that follow it.
    private static let firstClientPort = 50_000

    /// Starts sending a client's current operation to the peers by datagram.
    ///
    /// Sometimes the client tries a random peer first instead of the leader. A write or deletion
    /// carries `term`, if given, as its fencing token.
    mutating func startDatagramExchange(of client: Int, in term: Term?) {
        guard let operation = clients[client].operation else { return }
        let machines = machines(of: file)
        if machines != clients[client].machines { clients[client].leader = nil }
        clients[client].machines = machines
        let guessedLeader =
            generators.clients.oneIn(4) ? generators.clients.number(below: machines.count) : nil
        clients[client].signer = RequestSigner(
            to: machines.map { peers[$0].id }, of: SimulationCodec.clusterName,
            keyRing(of: 0, for: file),
            using: &generators.clients)
        clients[client].exchange = StoreExchange(
            operation.raftctlOperation(in: term), of: machines.count,
            leader: guessedLeader ?? clients[client].leader, position: clients[client].position,
            timeout: storeClientTimeout, at: Instant(now), using: &generators.clients)
        clients[client].wakeTime = .never
        advanceDatagramExchange(of: client)
    }

    /// Sends any requests that are due for a client's current operation.
    ///
    /// If the operation has a result, this method finishes it. Otherwise, it schedules the client's
    /// next retry or timeout. `replier` is the machine whose reply has just arrived, if any.
    private mutating func advanceDatagramExchange(of client: Int, after replier: Int? = nil) {
        let requests = clients[client].exchange?.takeDueDatagrams(at: Instant(now)) ?? []
        for request in requests {
            let plain = SimulationCodec.encodeDatagram(
                .query(request.query, sequence: request.sequence), maximumBytes: request.bytes)
            let signed = clients[client].signer?.sign(plain, to: request.peerIndex) ?? plain
            send(signed, from: client, to: clients[client].machines[request.peerIndex])
        }
        guard let exchange = clients[client].exchange else { return }
        if let result = exchange.result {
            clients[client].leader = exchange.leader
            clients[client].position = exchange.nextPosition
            let outcome = operationOutcome(of: result, clients[client].operation?.waitsAfter)
            return finishOperation(outcome, of: client, by: replier)
        }
        let time = max(now + 1, TrueTime(microseconds: Int64(exchange.deadline.microseconds)))
        guard time < clients[client].wakeTime else { return }
        clients[client].wakeTime = time
        schedule(at: time) { $0.wake(client: client) }
    }

    private mutating func wake(client: Int) {
        guard clients[client].wakeTime == now else { return }
        clients[client].wakeTime = .never
        advanceDatagramExchange(of: client)
    }

    private mutating func operationOutcome(
        of end: Result<StoreResponse, StoreExchange.ExchangeError>,
        _ known: SimulatedClient.KeyState?
    ) -> StoreChecker.OperationOutcome {
        if case .success(.unchanged) = end, let known { return .found(known) }
        switch end {
        case .success(.value(let entry)):
            return .found(entry.map { .init($0.value, at: $0.revision) } ?? .missing)
        case .success(.outcome(.done(let revision))): return .done(revision)
        case .success(.outcome(.conflict(_, let revision))): return .conflict(revision)
        case .success(.outcome(.fenced)):
            statistics[.fencedOperations] += 1
            return .refused
        case .success(.outcome(.full)), .failure(.refused): return .refused
        case .success(.outcome(.forgotten)): return .unknown
        case .failure(.noAnswer(let isUndecided)): return isUndecided ? .unknown : .refused
        case .success(.position), .success(.unchanged), .success(.keys), .success(.notUnderstood):
            reportViolation("raftctl gets the answer to a different question: \(end)")
            return .unknown
        }
    }

    // MARK: The network between clients and peers

    /// Returns the times at which a datagram between a client and a peer arrives.
    ///
    /// The result is empty if the datagram is lost, and has two elements if it is duplicated.
    private mutating func randomDatagramArrivalTimes() -> [TrueTime] {
        let time = now + generators.clients.number(in: settings.latency)
        guard isFaulty else { return [time] }
        switch generators.clients.number(below: 32) {
        case 0, 1: return []
        case 2: return [time, time + generators.clients.longTailedNumber(from: 100, doublings: 14)]
        case 3: return [time + generators.clients.longTailedNumber(from: 100, doublings: 14)]
        default: return [time]
        }
    }

    private mutating func send(_ bytes: [UInt8], from client: Int, to index: Int) {
        for time in randomDatagramArrivalTimes() {
            schedule(at: time) { $0.deliver(bytes, from: client, to: index) }
        }
    }

    /// Delivers a client's request datagram to a peer.
    ///
    /// The delivery is postponed while the daemon is suspended or exiting. If the daemon is down
    /// but its host is up, the host refuses the datagram.
    private mutating func deliver(_ bytes: [UInt8], from client: Int, to index: Int) {
        switch peers[index].process {
        case .running:
            let source = SocketAddress(
                SimulatedAddresses.local.host, port: UInt16(Self.firstClientPort + client))
            peers[index].loop.add(.datagram(IncomingDatagram(bytes, from: source)))
            wakeDaemonForInput(index)
        case .suspended, .exiting:
            scheduleDaemonAction(inIncarnationOf: index, after: 5_000) {
                $0.deliver(bytes, from: client, to: index)
            }
        case .down(let isHostUp):
            guard isHostUp, let position = clients[client].machines.firstIndex(of: index) else {
                return
            }
            clients[client].exchange?.handle(.unreachable(.refused, position), at: Instant(now))
            advanceDatagramExchange(of: client)
        }
    }

    /// Forwards a peer's datagram to a store client, if it is addressed to one.
    ///
    /// The result is `false` if the datagram has another destination.
    mutating func routeToStoreClient(_ datagram: OutgoingDatagram, from index: Int) -> Bool {
        let client = Int(datagram.destination.port) - Self.firstClientPort
        guard datagram.destination.isLoopback, clients.indices.contains(client)
        else { return false }
        for time in randomDatagramArrivalTimes() {
            schedule(at: time) { $0.receive(datagram.bytes, at: client, from: index) }
        }
        return true
    }

    private mutating func receive(_ bytes: [UInt8], at client: Int, from index: Int) {
        guard let position = clients[client].machines.firstIndex(of: index) else { return }
        switch clients[client].signer?.receive(bytes, from: position) {
        case .accepted:
            guard let (reply, sequence) = SimulationCodec.reply(in: bytes) else { return }
            clients[client].exchange?.handle(
                .reply(reply, from: position, sequence: sequence), at: Instant(now))
            advanceDatagramExchange(of: client, after: index)
        case .challenged(let answer): send(answer, from: client, to: index)
        case .unsigned, .dropped, nil: break
        }
    }
}

extension Instant {
    /// Creates a client's clock reading from the true simulation time, because clients' clocks do
    /// not drift.
    init(_ time: TrueTime) { self.init(microseconds: UInt64(time.microseconds)) }
}

extension SimulatedClient.Operation {
    /// Returns the request that `raftctl` would make for this operation.
    ///
    /// A write or deletion carries `term` as its fencing token.
    fileprivate func raftctlOperation(in term: Term?) -> StoreExchange.Operation {
        let conditions = expected.map { [StoreCondition(key, .revision($0.revision))] } ?? []
        return switch effect {
        case .none:
            .read(
                waitsAfter.map { .nextValue(key, after: $0.revision) } ?? .value(key, unless: nil))
        case .value(let value?):
            .change(in: term, if: conditions, [.put(key, value: Array(value.utf8))])
        case .value(nil):
            .change(in: term, if: conditions, ([key] + alsoDeleted).map { .delete($0) })
        }
    }
}

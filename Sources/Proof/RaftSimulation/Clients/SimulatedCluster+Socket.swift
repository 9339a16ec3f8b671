internal import RaftHTTP
internal import RaftService
internal import Raft
internal import RaftServer
internal import RaftSafetyChecker
internal import RaftStoreHTTP

// Store clients that act as the service. As in `raftd`, they send HTTP requests to a local socket
// that exists only as long as the peer leads a particular term.
extension SimulatedCluster {
    /// Sends a client's current operation to a leader's local socket.
    ///
    /// The socket exists only while the peer leads the given term. The result is `false` if it is
    /// gone.
    mutating func sendOverSocket(from client: Int, to leadership: LeaderIndexAndTerm) -> Bool {
        guard peers[leadership.peer].storeService?.term == leadership.term,
            let operation = clients[client].operation
        else { return false }
        lastSerialNumber += 1
        let connection = lastSerialNumber
        clients[client].connection = connection
        // Occasionally, a client hangs up without waiting for the response.
        if generators.clients.oneIn(32) {
            let delay = generators.clients.longTailedNumber(from: 50, doublings: 14)
            schedule(after: delay) { $0.hangUp(client, connection) }
        }
        deliverHTTPRequest(operation.httpRequest, on: connection, of: client, to: leadership)
        return true
    }

    /// Delivers an HTTP request to a leader's local socket.
    ///
    /// A suspended daemon reads the request later, even if the client has hung up by then.
    private mutating func deliverHTTPRequest(
        _ request: [UInt8], on connection: Int, of client: Int, to leadership: LeaderIndexAndTerm
    ) {
        let index = leadership.peer
        guard peers[index].storeService?.term == leadership.term else {
            return hangUp(client, connection)
        }
        guard peers[index].isRunning else {
            return scheduleDaemonAction(inIncarnationOf: index, after: 5_000) {
                $0.deliverHTTPRequest(request, on: connection, of: client, to: leadership)
            }
        }
        let time = localTime(of: index)
        peers[index].storeService?.server.openConnection(connection, at: time)
        peers[index].storeService?.server.receive(request, from: connection, at: time)
        let inputs = peers[index].storeService?.parseWaitingRequests(at: time) ?? []
        peers[index].loop.add(inputs)
        wakeDaemonForInput(index)
        sendResponses(at: index)
        // Time out requests that are still unanswered by then.
        scheduleDaemonAction(inIncarnationOf: index, after: 10_200_000) { cluster in
            let time = cluster.localTime(of: index)
            cluster.peers[index].storeService?.advance(to: time)
            cluster.sendResponses(at: index)
        }
    }

    /// Makes a client stop waiting for the response on a connection.
    private mutating func hangUp(_ client: Int, _ connection: Int) {
        if clients[client].connection == connection { finishOperation(.unknown, of: client) }
    }

    /// Passes the results of a peer's proposals and reads to the clients of its local socket.
    ///
    /// This method also closes the socket when the peer's leadership ends, and opens a new socket
    /// when a leadership begins.
    mutating func serveSocketClients(_ answers: [ClientResponse], at index: Int) {
        guard !clients.isEmpty,
            let store = peers.withPeer(at: index, { $0.server.peer.stateMachine?.store })
        else {
            return
        }
        let (isLeader, term) = peers.withPeer(at: index) {
            ($0.node.isLeader, $0.node.durable.term)
        }
        let time = localTime(of: index)
        _ = peers[index].storeService?.respondWithStoreResults(answers, from: store, at: time)
        let isOver = !isLeader || peers[index].storeService?.term != term
        if isOver { peers[index].storeService?.failAllRequests(at: time) }
        sendResponses(at: index)
        guard isOver else { return }
        peers[index].storeService = isLeader ? StoreHTTPHandler(in: term) : nil
    }

    /// Delivers a peer's pending HTTP responses to the clients, which then close their connections.
    private mutating func sendResponses(at index: Int) {
        let time = localTime(of: index)
        let connections = peers.withPeer(at: index) { $0.storeService?.server.connectionNumbers }
        for number in connections ?? [] {
            var response: [UInt8] = []
            while let output = peers[index].storeService?.server.output(of: number),
                !output.isEmpty
            {
                response += output
                peers[index].storeService?.server.didSend(output.count, to: number, at: time)
            }
            guard !response.isEmpty else { continue }
            peers[index].storeService?.removeConnection(number)
            guard let client = clients.firstIndex(where: { $0.connection == number }),
                clients[client].operation != nil
            else { continue }
            guard let outcome = ReceivedResponse(response)?.outcome else {
                reportViolation(
                    "a client of the socket gets a reply that it does not understand", by: index)
                continue
            }
            finishOperation(outcome, of: client, by: index)
        }
    }

    /// Closes the local socket of a daemon that has ended, and ends its clients' pending operations
    /// with an unknown outcome.
    mutating func closeSocket(of index: Int) {
        peers[index].storeService = nil
        peers[index].standbySocket = nil
        for client in clients.indices
        where clients[client].connection != nil && clients[client].leadership?.peer == index {
            finishOperation(.unknown, of: client)
        }
    }
}

extension SimulatedClient.Operation {
    /// The HTTP request for this operation, as `curl` would send it.
    fileprivate var httpRequest: [UInt8] {
        let fields = expected.map {
            [$0.revision == .zero ? "If-None-Match: *" : "If-Match: \"\($0.revision)\""]
        }
        let (method, content): (Request.Method, String) =
            switch effect {
            case .none: (.get, "")
            case .value(let value?): (.put, value)
            case .value(nil): (.delete, "")
            }
        return method.encodeRequest(
            "/store/\(key)", fields: fields ?? [], content: Array(content.utf8))
    }
}

extension ReceivedResponse {
    /// The outcome of the store operation, according to this HTTP response.
    ///
    /// This is `nil` if the status code is not one that the store sends.
    fileprivate var outcome: StoreChecker.OperationOutcome? {
        let revision = tag.flatMap { UInt64($0) }.map { LogIndex($0) }
        return switch status {
        case 200: .found(.init(body, at: revision ?? .zero))
        case 204: .done(revision)
        case 404: .found(.missing)
        case 412: .conflict(revision ?? .zero)
        case 409, 503, 507: .refused
        case 504: .unknown
        case _: nil
        }
    }
}

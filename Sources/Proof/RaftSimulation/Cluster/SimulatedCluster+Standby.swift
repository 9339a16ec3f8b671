internal import Raft
internal import RaftHTTP
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// The state of a standby, which is an instance of the service that starts early and waits for its
/// peer to lead.
///
/// A standby starts without a lease, and asks the daemon for the leadership over a socket.
struct SimulatedStandby: Sendable {
    /// The number by which the daemon identifies this run of the command.
    let number: UInt64

    /// The connection on which the standby's `POST /lead` request is waiting for a response.
    ///
    /// This is `nil` if no such request is pending.
    var leadRequest: Int?

    /// Whether a signal has suspended the standby's process.
    var isFrozen = false

    /// The term of the lease that the standby now runs under, or `nil` if the guard process has not
    /// given it a lease yet.
    var leasedTerm: Term?

    /// The fencing token that the standby has received from the daemon, or `nil` if it has none
    /// yet.
    var token: Term?
}

// At any moment, a standby may warm up, request the leadership, withdraw its request, freeze, or
// write to the store.
extension SimulatedCluster {
    /// Makes the command that was just started behave as a standby.
    mutating func turnCommandIntoStandby(_ number: UInt64, at index: Int) {
        peers[index].command?.standby = SimulatedStandby(number: number)
        scheduleStandbyAction(at: index)
    }

    private mutating func scheduleStandbyAction(at index: Int) {
        guard let processNumber = peers[index].command?.processNumber else { return }
        let delay = generators.processes.longTailedNumber(from: 1_000, doublings: isFaulty ? 10 : 7)
        schedule(after: delay) { $0.performStandbyAction(index, processNumber) }
    }

    /// Lets a standby take one action, which is random while faults are injected.
    ///
    /// The standby can withdraw its request for the leadership (action 0), freeze (1), write to the
    /// store (2), or request the leadership (3 to 7).
    private mutating func performStandbyAction(_ index: Int, _ processNumber: Int) {
        guard let command = peers[index].command, command.processNumber == processNumber,
            !command.hasMainProcessEnded,
            let standby = command.standby, isFaulty || standby.token == nil
        else { return }
        scheduleStandbyAction(at: index)
        let healedAction = peers[index].keepsStandbyWarming ? 0 : 7
        let action = isFaulty ? generators.processes.number(below: 8) : healedAction
        peers[index].command?.standby?.isFrozen = action == 1
        guard peers[index].isRunning, peers[index].standbySocket?.run == standby.number else {
            return
        }
        switch (action, standby.leadRequest) {
        case (0, let connection?):
            peers[index].standbySocket?.service.removeConnection(connection)
            peers[index].command?.standby?.leadRequest = nil
        case (2, _):
            _ = send(Request.Method.put.encodeRequest("/store/standby"), byStandbyOf: index)
        case (3..., nil):
            let connection = send(Request.Method.post.encodeRequest("/lead"), byStandbyOf: index)
            peers[index].command?.standby?.leadRequest = connection
        default: return
        }
        forwardRequests(ofStandbyOf: index, token: standby.token)
    }

    /// Sends an HTTP request from a standby on a new connection, and returns the number of that
    /// connection.
    private mutating func send(_ request: [UInt8], byStandbyOf index: Int) -> Int {
        lastSerialNumber += 1
        let connection = lastSerialNumber
        let time = localTime(of: index)
        peers[index].standbySocket?.service.server.openConnection(connection, at: time)
        peers[index].standbySocket?.service.server.receive(request, from: connection, at: time)
        return connection
    }

    /// Passes a standby's requests to the server, and checks that each write carries the standby's
    /// fencing token.
    ///
    /// The `StoreChecker` verifies that such a write has no effect in a later term.
    private mutating func forwardRequests(ofStandbyOf index: Int, token: Term?) {
        let time = localTime(of: index)
        for input in peers[index].standbySocket?.service.parseWaitingRequests(
            at: time,
            isFromCommand: {
                _ in true
            }) ?? []
        {
            guard case .command(let bytes, _) = input else {
                peers[index].loop.add([input])
                continue
            }
            let namedTerm = StoreTransaction(bytes)?.term
            let expectedTerm = token ?? peers[index].command?.standby?.leasedTerm
            if namedTerm == nil || namedTerm != expectedTerm {
                reportViolation("a change of its standby gets through without its token", by: index)
            }
            // No other client has this ticket.
            if !clients.isEmpty { peers[index].loop.add([.command(bytes, ticket: .max)]) }
        }
        wakeDaemonForInput(index)
    }

    /// Answers a standby's pending request for the leadership, as the daemon does.
    ///
    /// This method also closes the standby's socket if the daemon has moved on from this run of the
    /// command, or has lost the leadership that the standby served.
    mutating func answerStandbyLeadRequest(at index: Int) {
        guard let socket = peers[index].standbySocket else { return }
        let server = peers[index].server
        let time = localTime(of: index)
        let isDeposed = socket.service.term.map {
            !server.node.isLeader || server.node.durable.term != $0
        }
        let isOver = server.runNumber != socket.run
        peers[index].standbySocket?.service.respondToLeadRequests(
            with: isOver ? .fenced : server.permissionToLead(at: time), at: time)
        readLeadershipResponse(ofStandbyOf: index)
        if isOver || isDeposed == true { peers[index].standbySocket = nil }
    }

    /// Lets a standby read the response to its request for the leadership, and checks the fencing
    /// token in that response.
    private mutating func readLeadershipResponse(ofStandbyOf index: Int) {
        guard let standby = peers[index].command?.standby, let connection = standby.leadRequest,
            let socket = peers[index].standbySocket, socket.run == standby.number,
            let response = ReceivedResponse(Array(socket.service.server.output(of: connection)))
        else { return }
        peers[index].standbySocket?.service.removeConnection(connection)
        peers[index].command?.standby?.leadRequest = nil
        guard response.status == 200 else { return }
        let text = String(decoding: response.body, as: UTF8.self)
        guard let term = standby.leasedTerm, text == "{\"term\":\(term)}\n" else {
            return reportViolation(
                "its standby gets a token without the guard holding that lease", by: index)
        }
        peers[index].command?.standby?.token = term
    }

    /// Records that the guard process has given a standby a lease.
    ///
    /// From then on, the checks treat the standby as the running service.
    mutating func promoteStandby(of index: Int, in term: Term) {
        guard term != .zero, peers[index].command?.isStandingBy == true else { return }
        peers[index].command?.standby?.leasedTerm = term
        beginServiceRun(at: index)
        record(.commandStarted(term), at: index)
        if peers[index].isCleaningUp {
            reportViolation(
                "its standby gets a lease before a cleanup is gone", by: index)
        }
        reportViolations(
            checker.commands.checkCommandStart(of: index, in: term, at: localTime(of: index)),
            by: index)
    }
}

extension SimulatedCommand {
    /// Whether the command is a standby that has no lease yet.
    var isStandingBy: Bool { standby != nil && standby?.leasedTerm == nil }

    /// Whether the command is actively serving.
    ///
    /// A standby serves only after it has received its fencing token.
    var isWorking: Bool { !hasMainProcessEnded && (standby == nil || standby?.token != nil) }
}

internal import Raft
internal import RaftGuard
internal import RaftHTTP
internal import RaftServer
internal import RaftService
internal import RaftStore
internal import RaftStoreHTTP

/// A command that has started without a lease, as a client of its socket.
struct SimulatedStandby: Sendable {
    /// The number of the run, as the daemon counts.
    let number: UInt64

    /// The connection on which its question waits, if any.
    var question: Int?

    /// Whether a signal has stopped it.
    var isFrozen = false

    /// The term whose lease the guard has confirmed, and the term that the standby was told.
    var leased: Term?, token: Term?
}

// A standby warms up, asks, withdraws, freezes and writes at any moment.
extension SimulatedCluster {
    /// Lets the process that was just started act as a standby.
    mutating func beginStandby(_ number: UInt64, at index: Int) {
        peers[index].command?.standby = SimulatedStandby(number: number)
        planMove(ofStandbyOf: index)
    }

    private mutating func planMove(ofStandbyOf index: Int) {
        guard let run = peers[index].command?.run else { return }
        let pause = chance.processes.longTailed(from: 1_000, doublings: isFaulty ? 10 : 7)
        plan(after: pause) { $0.moveStandby(index, run) }
    }

    private mutating func moveStandby(_ index: Int, _ run: Int) {
        guard let command = peers[index].command, command.run == run, !command.isMainGone,
            let standby = command.standby, isFaulty || standby.token == nil
        else { return }
        planMove(ofStandbyOf: index)
        let move = isFaulty ? chance.processes.below(8) : peers[index].holdsStandbyBack ? 0 : 7
        peers[index].command?.standby?.isFrozen = move == 1
        guard peers[index].isRunning, peers[index].standbySocket?.run == standby.number else {
            return
        }
        switch (move, standby.question) {
        case (0, let question?):
            peers[index].standbySocket?.service.forget(question)
            peers[index].command?.standby?.question = nil
        case (2, _): _ = send(Request.Method.put.request("/store/standby"), byStandbyOf: index)
        case (3..., nil):
            let question = send(Request.Method.post.request("/lead"), byStandbyOf: index)
            peers[index].command?.standby?.question = question
        default: return
        }
        takeRequests(ofStandbyOf: index, token: standby.token)
    }

    private mutating func send(_ request: [UInt8], byStandbyOf index: Int) -> Int {
        serial += 1
        let connection = serial
        let time = clock(index)
        peers[index].standbySocket?.service.server.open(connection, at: time)
        peers[index].standbySocket?.service.server.receive(request, from: connection, at: time)
        return connection
    }

    /// Passes a standby's requests to the server, and checks that each change names its token.
    ///
    /// The ``StoreChecker`` sees to it that such a change has no effect in a later term.
    private mutating func takeRequests(ofStandbyOf index: Int, token: Term?) {
        let time = clock(index)
        for input in peers[index].standbySocket?.service.takeRequests(
            at: time,
            isFromCommand: {
                _ in true
            }) ?? []
        {
            guard case .command(let bytes, _) = input else {
                peers[index].loop.add([input])
                continue
            }
            let named = StoreTransaction(bytes)?.term
            if named == nil || named != token ?? peers[index].command?.standby?.leased {
                report("a change of its standby gets through without its token", by: index)
            }
            // No other client has this ticket.
            if !clients.isEmpty { peers[index].loop.add([.command(bytes, ticket: .max)]) }
        }
        alert(index)
    }

    /// Answers a standby's question and closes its socket, as the daemon does.
    mutating func serveStandby(at index: Int) {
        guard let socket = peers[index].standbySocket else { return }
        let server = peers[index].server
        let time = clock(index)
        let isDeposed = socket.service.term.map {
            !server.node.isLeader || server.node.durable.term != $0
        }
        let isOver = server.run != socket.run
        peers[index].standbySocket?.service.answerQuestions(
            with: isOver ? .fenced : server.leadAnswer(at: time), at: time)
        readAnswer(of: index)
        if isOver || isDeposed == true { peers[index].standbySocket = nil }
    }

    private mutating func readAnswer(of index: Int) {
        guard let standby = peers[index].command?.standby, let question = standby.question,
            let socket = peers[index].standbySocket, socket.run == standby.number,
            let response = ReceivedResponse(Array(socket.service.server.output(of: question)))
        else { return }
        peers[index].standbySocket?.service.forget(question)
        peers[index].command?.standby?.question = nil
        guard response.status == 200 else { return }
        let text = String(decoding: response.body, as: UTF8.self)
        guard let term = standby.leased, text == "{\"term\":\(term)}\n" else {
            return report(
                "its standby gets a token without the guard holding that lease", by: index)
        }
        peers[index].command?.standby?.token = term
    }

    /// Notes that the guard has put a standby under a lease; from then on it counts as the command.
    mutating func noteLease(ofStandbyOf index: Int, in term: Term) {
        guard term != .zero, peers[index].command?.isStandingBy == true else { return }
        peers[index].command?.standby?.leased = term
        record(.commandStarted(term), at: index)
        if peers[index].isCleaningUp {
            report("its standby gets a lease beside a clean-up, which is not gone", by: index)
        }
        report(checker.commands.noteStart(of: index, in: term, at: clock(index)), by: index)
    }
}

extension SimulatedCommand {
    /// Whether the command has no lease yet.
    var isStandingBy: Bool { standby != nil && standby?.leased == nil }

    /// Whether the command knows its token, and so does the service's work.
    var isWorking: Bool { !isMainGone && (standby == nil || standby?.token != nil) }
}

internal import RaftAuthentication
internal import Raft
internal import RaftStore
internal import RaftWire

// Clients that use the store through datagrams.
extension RaftServer {
    /// Handles a part of a question, and replies at once if possible.
    ///
    /// With keys, even reading needs a fresh signature. Otherwise, somebody could send a recorded
    /// question again, and read the present data.
    mutating func take(
        _ inquiry: StoreInquiry, _ sequence: UInt64, in datagram: ArrivedDatagram, _ proof: Proof,
        _ turn: inout Turn
    ) throws(DropReason) {
        if case .client(let stale) = proof {
            return post(try challenge(stale, &turn), to: datagram.source, &turn)
        }
        guard proof != .missing || trust.acceptsUnsigned else { throw .unauthenticated }
        let asker = proof.freshClient
        let client = Correspondent(
            endpoint: datagram.source, sequence: sequence, asker: asker,
            room: datagram.bytes.count - (asker == nil ? 0 : Authenticator.signatureBytes))
        guard asker != nil || isFromPeersMachine(datagram) else {
            return reply(.forbidden, to: client, &turn)
        }
        strangers.giveBack()
        let refusal: StoreReply? =
            applier?.machine is Store ? node.isLeader ? nil : .notLeader(node.leader) : .noStore
        switch desk.take(inquiry, from: client, unless: refusal, at: turn.now) {
        case .reply(let report): reply(report, to: client, &turn)
        case .ask(.change(let request), let ticket): turn.commands.append((request.encoded, ticket))
        // That includes the position: with an old one, the store may have forgotten too much.
        case .ask(_, let ticket): requests.addRead(ticket, at: turn.now, in: node.durable.term)
        }
    }

    /// Whether a datagram comes from a peer's host, where a program can speak for the peer.
    private func isFromPeersMachine(_ datagram: ArrivedDatagram) -> Bool {
        let host = datagram.source.host
        return datagram.isLocal || peers.hasHost(host)
            || settings.peers.contains { $0.endpoint?.host == host }
    }

    mutating func answerDesk(_ turn: inout Turn) {
        if storeAlarm.isFull(by: turn.output.actions.answers, at: turn.now),
            let store = machine as? Store
        {
            turn.note(.storeFull(keys: store.entries.count, bytes: store.size))
        }
        if applier != nil { turn.note(storeAlarm.watch(node, at: turn.now)) }
        desk.forget(at: turn.now)
        let answers = turn.output.actions.answers.filter { $0.ticket >= StoreDesk.firstTicket }
        guard !answers.isEmpty else { return }
        turn.output.actions.answers.removeAll { $0.ticket >= StoreDesk.firstTicket }
        for answer in answers { take(answer, &turn) }
    }

    private mutating func take(_ answer: ClientAnswer, _ turn: inout Turn) {
        let ticket = answer.ticket
        switch answer.outcome {
        case .applied(_, let response):
            let answer = StoreOutcome(response).map { StoreAnswer.outcome($0) } ?? .notUnderstood
            reply(desk.answer(answer.encoded, to: ticket, at: turn.now), &turn)
        case .readable: read(ticket, &turn)
        case .refused(.notLeader(let leader)):
            reply(desk.end(ticket, with: .notLeader(leader)), &turn)
        case .refused(.transferUnderWay), .refused(.tooLong), .busy:
            reply(desk.end(ticket, with: .busy), &turn)
        case .unknown: reply(desk.end(ticket, with: .undecided), &turn)
        }
    }

    /// Answers a question from the store; keys are listed beside the loop, for one client at a time.
    private mutating func read(_ ticket: UInt64, _ turn: inout Turn) {
        guard let question = desk.question(with: ticket), let store = machine as? Store else {
            return reply(desk.end(ticket, with: .noStore), &turn)
        }
        switch question {
        case .keys where desk.isListing: reply(desk.end(ticket, with: .busy), &turn)
        case .keys:
            desk.isListing = true
            turn.output.actions.jobs.append(.listing(question, store, ticket: ticket))
        case .position, .value, .change:
            reply(desk.answer(store.answer(to: question).encoded, to: ticket, at: turn.now), &turn)
        }
    }

    mutating func finishListing(_ answer: [UInt8], _ ticket: UInt64, _ turn: inout Turn) {
        desk.isListing = false
        reply(desk.answer(answer, to: ticket, at: turn.now), &turn)
    }

    private mutating func reply(
        _ reply: (client: Correspondent, report: StoreReply)?, _ turn: inout Turn
    ) {
        if let reply { self.reply(reply.report, to: reply.client, &turn) }
    }

    /// Sends a reply, which must not be longer than the query.
    private mutating func reply(
        _ report: StoreReply, to client: Correspondent, _ turn: inout Turn
    ) {
        let reply = Datagram.reply(.store(report), from: node.id, sequence: client.sequence)
        guard let bytes = try? codec.encode(reply, maximumBytes: client.room) else {
            return counters.dropped[.shortQuery, default: 0] += 1
        }
        let signed = client.asker.flatMap { trust.authenticator?.sign(reply: bytes, to: $0) }
        post(signed ?? bytes, to: client.endpoint, &turn)
    }
}

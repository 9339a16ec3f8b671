internal import Authentication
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
        case .ask(let question, let ticket): ask(question, ticket, &turn)
        }
    }

    /// Whether a datagram comes from a peer's host, where a program can speak for the peer.
    private func isFromPeersMachine(_ datagram: ArrivedDatagram) -> Bool {
        let host = datagram.source.host
        return datagram.isLocal || peers.hasHost(host)
            || settings.peers.contains { $0.endpoint?.host == host }
    }

    private mutating func ask(_ question: StoreQuestion, _ ticket: UInt64, _ turn: inout Turn) {
        switch question {
        case .change(let request): turn.commands.append((request.encoded, ticket))
        case .value, .keys: requests.addRead(ticket, at: turn.now, in: node.durable.term)
        // An old position does no harm, so the client does not have to wait for the newest.
        case .position: answer(question, ticket, &turn)
        }
    }

    mutating func answerDesk(_ turn: inout Turn) {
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
            let outcome = StoreOutcome(response).map { StoreAnswer.outcome($0) }
            reply(desk.answer(outcome ?? .notUnderstood, to: ticket, at: turn.now), &turn)
        case .readable:
            guard let question = desk.question(with: ticket) else { return }
            self.answer(question, ticket, &turn)
        case .refused(.notLeader(let leader)):
            reply(desk.end(ticket, with: .notLeader(leader)), &turn)
        case .refused(.transferUnderWay), .refused(.tooLong):
            reply(desk.end(ticket, with: .busy), &turn)
        case .unknown: reply(desk.end(ticket, with: .undecided), &turn)
        }
    }

    private mutating func answer(_ question: StoreQuestion, _ ticket: UInt64, _ turn: inout Turn) {
        guard let store = applier?.machine as? Store else {
            return reply(desk.end(ticket, with: .noStore), &turn)
        }
        reply(desk.answer(store.answer(to: question), to: ticket, at: turn.now), &turn)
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

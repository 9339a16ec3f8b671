internal import RaftAuthentication
internal import Raft
package import RaftWire

/// A client that is waiting for the reply to its query, with everything needed to address and sign
/// that reply.
package struct ReplyRecipient: Hashable, Sendable {
    let endpoint: SocketAddress
    let sequence: UInt64

    /// The client that signed the query.
    ///
    /// The reply's signature is bound to this client. The value is `nil` if the query was not
    /// signed.
    let signer: QuerySender?

    /// The maximum size of the reply, in bytes.
    ///
    /// A reply is never longer than its query, so that nobody can use a peer to amplify traffic.
    let maximumReplyBytes: Int

    var checkOutputAccess = CheckOutputAccess.denied
}

/// Whether a client gets the output of a health check, which takes the right to read the store.
enum CheckOutputAccess: Hashable, Sendable {
    case denied, granted
    /// The client wants the output and has signed its query, but that query may be a replay.
    case afterChallenge
}

/// A client's query that the caller of ``RaftServer`` has to answer.
///
/// The server has already admitted the query, but the caller may have information to add to the
/// reply.
package enum ClientQuery {
    case state(asksForLease: Bool, ReplyRecipient)
    case metrics(afterLine: UInt64, ReplyRecipient)
    case store(StoreDatagram, ReplyRecipient)
}

extension RaftServer {
    /// Answers a client's query, or returns it if the caller has to answer it.
    ///
    /// `isAllowed` says whether the client may make changes.
    mutating func answerQuery(
        _ query: Query, of client: ReplyRecipient, isAllowed: Bool, _ step: inout ServerStep
    ) -> ClientQuery? {
        let bytes: [UInt8]?
        switch query {
        case .state, .lease: return .state(asksForLease: query == .lease, client)
        case .paths:
            connectivityChecks.startCheckingSilentMembers(node, peers, at: step.now)
            return .state(asksForLease: false, client)
        case .statePiece(let id, let offset):
            let piece = longReports.piece(
                of: id, from: offset, client.checkOutputAccess, at: step.now)
            bytes = encode(.statePiece(piece), for: client)
        case .metrics(let line): return .metrics(afterLine: line, client)
        case .store(let request): return .store(request, client)
        case .transfer(let target):
            bytes = executeControlRequest(Reply.transfer, isAllowed, client, &step) {
                $0.requestTransfer(to: target, &$1)
            }
        case .drain:
            bytes = executeControlRequest(Reply.drain, isAllowed, client, &step) {
                $0.setDrained(true, &$1).map(ControlRefusal.because)
            }
        case .undrain:
            bytes = executeControlRequest(Reply.undrain, isAllowed, client, &step) {
                $0.setDrained(false, &$1).map(ControlRefusal.because)
            }
        case .pause(let isPaused):
            bytes = executeControlRequest(Reply.pause, isAllowed, client, &step) {
                $0.setPaused(isPaused, &$1).map(ControlRefusal.because)
            }
        case .vouch, .vouchForFile:
            bytes = executeControlRequest(Reply.vouch, isAllowed, client, &step) {
                $0.handleVouchRequest(query == .vouchForFile, client.sequence, &$1).map(
                    ControlRefusal.because)
            }
        case .recover(let gone):
            bytes = executeControlRequest(Reply.recover, isAllowed, client, &step) {
                $0.recoverFromLostMajority(gone: gone, request: client.sequence, &$1).map(
                    ControlRefusal.because)
            }
        case .members(let offset):
            bytes = membersPage(from: offset, at: step.now).flatMap {
                encode(.members($0), for: client)
            }
        case .outages(let count):
            bytes = try? codec.encodeOutagePage(
                outagePage(at: step.now), after: count, from: node.id, sequence: client.sequence,
                maximumBytes: client.maximumReplyBytes)
        case .leaderChanges(let number, let thenOutages):
            var changes = leaderHistory.changes(after: number, at: step.now)
            for index in changes.indices { changes[index].isAddressOnly = settings.isAddressOnly }
            bytes = try? codec.encodeLeaderChangePage(
                changes,
                offersOutages: thenOutages && (tracksOutages || outages.hasRecords),
                from: node.id,
                sequence: client.sequence, maximumBytes: client.maximumReplyBytes)
        }
        enqueueReply(bytes, to: client, promisesNothing: !query.changesReceiver, &step)
        return nil
    }

    /// Sends a client the page of the metrics that begins after the given line number.
    package mutating func sendMetricsPage(
        _ metrics: PrometheusText, afterLine line: UInt64, to client: ReplyRecipient,
        _ step: inout ServerStep
    ) {
        if line == 0 { pagedMetrics = PagedMetrics(metrics, at: step.now) }
        let bytes = try? codec.encodeMetricsPage(
            metrics.lines, after: line, from: node.id, sequence: client.sequence,
            maximumBytes: client.maximumReplyBytes)
        enqueueReply(bytes, to: client, promisesNothing: true, &step)
    }

    package mutating func sendStoreReply(
        _ storeReply: StoreReply, to client: ReplyRecipient, _ step: inout ServerStep
    ) {
        enqueueReply(encode(.store(storeReply), for: client), to: client, &step)
    }

    /// Queues a reply to a client, and signs it if the query was signed.
    ///
    /// A `reply` of `nil` means that the reply was too long, and counts the query as dropped.
    mutating func enqueueReply(
        _ reply: [UInt8]?, to client: ReplyRecipient, promisesNothing: Bool = false,
        _ step: inout ServerStep
    ) {
        guard let reply else { return countDrop(.shortQuery, from: client.endpoint, at: step.now) }
        let signed = client.signer.flatMap {
            authentication.authenticator?.sign(reply: reply, to: $0)
        }
        guard promisesNothing, !diskHealth.isWritable else {
            return enqueueDatagram(signed ?? reply, to: client.endpoint, &step)
        }
        // The operator must be able to find out why the peer cannot save, so this reply does not
        // wait for a save.
        enqueueImmediateDatagram(signed ?? reply, to: client.endpoint, &step)
    }

    func encode(_ reply: Reply, for client: ReplyRecipient) -> [UInt8]? {
        try? codec.encode(
            .reply(reply, from: node.id, sequence: client.sequence),
            maximumBytes: client.maximumReplyBytes)
    }
}

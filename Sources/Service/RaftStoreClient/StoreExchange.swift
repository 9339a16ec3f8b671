package import Raft
package import RaftClient
package import RaftStore
package import RaftWire

/// One read or change of the store, which is retried across peers until the leader responds or the
/// time runs out.
///
/// The exchange does no I/O. The caller sends the datagrams from ``takeDueDatagrams(at:)``, passes
/// the replies to ``handle(_:at:)``, and stops when ``result`` is set. Each attempt is a
/// `StoreConversation`, either with the known leader or with all peers in order to find the leader.
/// If the leader rejects the request or falls silent, the search starts again.
///
/// A change takes two requests. The first reads the store's log position. The second carries the
/// transaction, with an idempotency token made of that position and a random number. Every retry
/// uses the same token, so the store applies the change at most once. A change that directly
/// follows another one needs only the second request, because the earlier outcome gives a position.
package struct StoreExchange: Sendable {
    /// The read or change that a ``StoreExchange`` performs.
    package enum Operation: Hashable, Sendable {
        /// Get the response to this read-only request.
        case read(StoreRequest)
        /// Apply these changes if the conditions hold.
        ///
        /// If a term is given, the changes take effect only in that term. They are applied at most
        /// once, and every retry gets the same outcome, even from another leader.
        case change(in: Term?, if: [StoreCondition], [StoreChange])
    }

    /// The reason why an exchange has ended without a response.
    package enum ExchangeError: Error, Hashable, Sendable {
        /// The peers have rejected the request with this reply.
        case refused(StoreReply)
        /// The timeout has expired.
        ///
        /// If `isUndecided` is true, a change may have taken effect, or may still do so.
        case noAnswer(isUndecided: Bool)
    }

    /// How long the known leader may be silent before the client searches for the leader among all
    /// peers.
    private static let defaultSilenceTimeout = Duration.milliseconds(500)

    /// How long a leader keeps a response for which nobody asks.
    private static let longestStall = Duration.seconds(5)

    /// How often a long response that breaks off may extend the time limit.
    ///
    /// Without a bound, a link that always fails halfway would keep the client busy for ever.
    private static let maximumExtensions = 3

    private let operation: Operation
    private var peerCount: Int
    /// The time at which the exchange gives up.
    ///
    /// A long request or response may run past this time, as long as its datagrams keep getting
    /// through.
    private var limit: Instant
    private var extensionCount = 0
    private let timeout: Duration
    private let silenceTimeout: Duration
    private var generator: SplitMix64

    /// The transaction to send.
    ///
    /// It is `nil` for a read, and until the log position for its idempotency token is known.
    private var transaction: StoreTransaction?
    /// Whether the transaction may have taken effect, because it was sent but no response came.
    private var isUndecided = false

    /// The request that the current attempt sends.
    ///
    /// It may be a preliminary request that only finds the leader.
    private var currentRequest: StoreRequest
    private var conversation: StoreConversation

    /// The time at which the current conversation is abandoned if no peer has replied.
    private var silenceDeadline: Instant

    /// The index of the peer that responded last, or `nil` if the leader is not known.
    package private(set) var leader: Int?

    /// The response or the failure, or `nil` while the exchange is in progress.
    package private(set) var result: Result<StoreResponse, ExchangeError>?

    /// Starts an exchange with a cluster that has the given number of peers.
    ///
    /// `leader` is the index of the peer that responded last, or `nil` to search for the leader.
    /// `timeout` is how long to wait for a response, or for the next piece of a long response.
    /// `position` is the ``nextPosition`` of an exchange that has just ended.
    package init(
        _ operation: Operation, of peerCount: Int, leader: Int?, link: ClientLink = ClientLink(),
        position: LogIndex? = nil, timeout: Duration, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.operation = operation
        self.peerCount = peerCount
        self.leader = leader
        self.timeout = timeout
        limit = now + timeout
        silenceTimeout = min(timeout, Self.defaultSilenceTimeout)
        silenceDeadline = leader == nil ? limit : now + silenceTimeout
        self.generator = SplitMix64(seed: generator.next())
        if let position {
            transaction = operation.makeTransaction(since: position, using: &self.generator)
        }
        (currentRequest, conversation) = Self.makeConversation(
            for: operation, transaction, leader, peerCount, link, using: &self.generator)
    }

    /// Whether the exchange may search again, because it neither sends a transaction nor has just
    /// heard from the leader.
    package var maySearchAgain: Bool { !currentRequest.isChange && conversation.leader == nil }

    /// The link to the leader, which the caller can carry over to the next exchange.
    package var link: ClientLink { conversation.link }

    mutating func relaxLink(to timing: Timing) { conversation.link.relax(to: timing) }

    /// A recent log position for the token of the next change, or `nil` if the result gives none.
    ///
    /// Any position is safe that was committed before the token was made. But an old one would get
    /// the change rejected as forgotten, and a change without effect returns an old revision.
    package var nextPosition: LogIndex? {
        guard case .success(.outcome(.done(let revision))) = result,
            let token = transaction?.idempotencyToken, revision > token.since
        else { return nil }
        return revision
    }

    /// Starts the search for the leader and the timeout again, after the list of peers has changed.
    ///
    /// A transaction keeps its token, because it may have taken effect already.
    package mutating func searchAgain(among peerCount: Int, at now: Instant) {
        precondition(maySearchAgain, "the outcome of a change must not get lost")
        self.peerCount = peerCount
        leader = nil
        limit = now + timeout
        beginConversation(at: now)
    }

    /// The time at which to call ``takeDueDatagrams(at:)`` again if no reply arrives first.
    package var deadline: Instant {
        min(conversation.deadline ?? conversationDeadline, conversationDeadline)
    }

    /// The time at which the current attempt is abandoned.
    ///
    /// The deadline is extended while the peer makes progress. After a long request, a leader that
    /// is working on it gets the whole timeout, however long the request has taken to arrive.
    ///
    /// A long response would have to begin again, so it may stall for half the timeout. The other
    /// half is left for finding the next leader.
    private var conversationDeadline: Instant {
        if conversation.isResponseIncomplete {
            let stall = min(max(silenceTimeout, timeout / 2), Self.longestStall)
            return conversation.lastProgressTime + stall
        }
        let responseLimit = max(limit, conversation.lastProgressTime + timeout)
        return max(
            silenceDeadline, min(responseLimit, conversation.lastPendingReplyTime + silenceTimeout),
            conversation.lastProgressTime + silenceTimeout)
    }

    private func isConversationOver(at now: Instant) -> Bool {
        conversation.outcome != nil || now >= conversationDeadline
    }

    /// Returns the datagrams that must be sent now, after starting a new attempt if the last one
    /// has ended or timed out.
    package mutating func takeDueDatagrams(at now: Instant) -> [PeerQuery.Request] {
        while result == nil, isConversationOver(at: now) { finishConversation(at: now) }
        return result == nil ? conversation.takeDueDatagrams(at: now) : []
    }

    /// Handles a reply from a peer, or the report that a peer is unreachable.
    ///
    /// Unexpected replies are ignored.
    package mutating func handle(_ event: PeerQuery.TransportEvent, at now: Instant) {
        conversation.handle(event, at: now)
    }

    /// Creates the next attempt, which goes to the leader if it is known, and otherwise to all
    /// peers.
    ///
    /// A change or a multi-datagram request must not go to all peers. If the leader is unknown, the
    /// attempt asks for the log position instead, just to find the leader.
    private static func makeConversation(
        for operation: Operation, _ transaction: StoreTransaction?, _ leader: Int?, _ peers: Int,
        _ link: ClientLink, using generator: inout SplitMix64
    ) -> (StoreRequest, StoreConversation) {
        var nextRequest =
            switch operation {
            case .read(let readRequest): readRequest
            case .change: transaction.map { StoreRequest.change($0) } ?? .position
            }
        // A search ends only with the leader's response, so the leader must not hold it back.
        if leader == nil, case .nextValue(let key, let revision) = nextRequest {
            nextRequest = .value(key, unless: revision)
        }
        var bytes = nextRequest.encoded
        let needsSinglePeer = nextRequest.isChange || bytes.count > Limits.pieceBytes
        if leader == nil, needsSinglePeer {
            nextRequest = .position
            bytes = nextRequest.encoded
        }
        let receivers = leader.map { [$0] } ?? Array(0..<peers)
        let link = leader == nil ? link.withoutMeasurements : link
        return (nextRequest, StoreConversation(bytes, to: receivers, over: link, using: &generator))
    }

    /// Handles the outcome of the current conversation, and starts the next one unless the exchange
    /// is over.
    private mutating func finishConversation(at now: Instant) {
        leader = conversation.leader
        switch conversation.outcome {
        case .response(let bytes): handleResponse(StoreResponse(bytes) ?? .notUnderstood)
        case .refused(let report):
            result = .failure(isUndecided ? .noAnswer(isUndecided: true) : .refused(report))
        case .declined, nil:
            leader = nil
            if conversation.isResponseIncomplete, extensionCount < Self.maximumExtensions {
                extensionCount += 1
                limit = max(limit, conversation.lastProgressTime + timeout)
            }
            // Even a rejection does not prove that the change failed, because the network may
            // deliver another copy once that peer leads.
            if currentRequest.isChange, conversation.isRequestSent { isUndecided = true }
        }
        guard result == nil else { return }
        guard now < limit else {
            let isForbidden = conversation.isForbidden && !isUndecided
            return result = .failure(
                isForbidden ? .refused(.forbidden) : .noAnswer(isUndecided: isUndecided))
        }
        beginConversation(at: now)
    }

    private mutating func beginConversation(at now: Instant) {
        silenceDeadline = leader == nil ? limit : min(limit, now + silenceTimeout)
        (currentRequest, conversation) = Self.makeConversation(
            for: operation, transaction, leader, peerCount, link, using: &generator)
    }

    /// Handles the leader's response, which normally ends the exchange.
    ///
    /// A change takes two requests, and the first only fetches the store's log position. When that
    /// position arrives, this method builds the transaction for the second request.
    private mutating func handleResponse(_ response: StoreResponse) {
        switch operation {
        case .read(currentRequest), .read(.nextValue): result = .success(response)
        case .read: break
        case .change where currentRequest.isChange: result = .success(response)
        case .change:
            guard transaction == nil else { return }
            guard case .position(let position) = response else {
                return result = .success(.notUnderstood)
            }
            transaction = operation.makeTransaction(since: position, using: &generator)
        }
    }
}

extension StoreExchange.Operation {
    /// Returns the transaction of a change with a new token, or `nil` for a read.
    fileprivate func makeTransaction(since position: LogIndex, using generator: inout SplitMix64)
        -> StoreTransaction?
    {
        guard case .change(let term, let conditions, let changes) = self else { return nil }
        let token = StoreTransaction.IdempotencyToken(number: generator.next(), since: position)
        return StoreTransaction(
            idempotencyToken: token, term: term, conditions: conditions, changes: changes)
    }
}

extension StoreRequest {
    fileprivate var isChange: Bool { if case .change = self { true } else { false } }
}

package import Raft
internal import RaftServer
package import RaftStore
internal import RaftWire

/// A state machine that may contain the key-value store.
///
/// The simulator also runs a state machine that does not.
package protocol StoreProvider: StateMachine, Hashable {
    /// The key-value store, or `nil` if this state machine has none.
    var store: Store? { get }
}

extension Store: StoreProvider {
    package var store: Store? { self }

    /// Returns the size and revision of the store and of the Raft log, for `raftctl state`.
    ///
    /// Returns `nil` while the log is empty.
    func makeStoreReport(for node: RaftNode) -> StoreReport? {
        guard node.log.last > .zero else { return nil }
        return StoreReport(
            revision: revision, keys: UInt64(entries.count), bytes: UInt64(size),
            logBytes: UInt64(node.log.bytes), snapshotIndex: node.snapshot?.last.index ?? .zero,
            snapshotBytes: UInt64(node.snapshot?.data.count ?? 0))
    }
}

/// Turns the requests of the store's clients into Raft proposals and reads, and turns the results
/// into replies.
///
/// Clients reach the store in two ways. The service uses HTTP on a Unix socket, and its requests
/// arrive as `ServiceInput` values. `raftctl` sends datagrams, which `StoreDatagramHandler`
/// reassembles. Both kinds of client wait in `WaitingClients` until the peer has a result for them.
///
/// `ServiceServer` calls `deliverResults` at the end of every step. Listing many keys is slow, so
/// that work goes to another thread as a `KeyListingJob`.
struct StoreRequestHandler: Hashable, Sendable {
    var waitingClients = WaitingClients()
    var datagramHandler = StoreDatagramHandler()
    private var keyWatches = KeyWatches()
    private var healthMonitor = StoreHealthMonitor()

    var deadline: Instant? {
        keyWatches.deadline?.orEarlier(datagramHandler.deadline) ?? datagramHandler.deadline
    }

    /// Handles a datagram from a client of the store, and either replies at once or passes the
    /// completed request to the Raft peer.
    mutating func handleDatagram<Machine: StoreProvider>(
        _ datagram: StoreDatagram, from client: ReplyRecipient, on peer: inout RaftServer<Machine>,
        _ step: inout ServiceStep
    ) {
        let refusal: StoreReply? =
            if peer.stateMachine?.store == nil {
                .noStore
            } else if peer.node.isLeader {
                nil
            } else {
                .notLeader(peer.node.leader)
            }
        switch datagramHandler.handleDatagram(
            datagram, from: client, rejectingNewRequestsWith: refusal, at: step.now)
        {
        case .reply(let reply): peer.sendStoreReply(reply, to: client, &step.peer)
        case .execute(.change(let request), let ticket):
            let peerTicket = waitingClients.add(.datagram(ticket), isChange: true)
            peer.propose(request.encoded, ticket: peerTicket, &step.peer)
        // Even a request for the log position is a linearizable read. With an outdated position,
        // the store might reject the client's transaction as too old.
        case .execute(_, let ticket):
            let peerTicket = waitingClients.add(.datagram(ticket), isChange: false)
            peer.requestLinearizableRead(ticket: peerTicket, &step.peer)
        }
    }

    /// Delivers the results of this step's proposals and reads to their clients, and starts the
    /// next key listing.
    mutating func deliverResults<Machine: StoreProvider>(
        from peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        if healthMonitor.shouldLogFullStore(given: step.peer.responses, at: step.now),
            let store = peer.stateMachine?.store
        {
            step.log(.storeFull(keys: store.entries.count, bytes: store.size))
        }
        if peer.stateMachine != nil {
            step.log(healthMonitor.checkCommitProgress(peer.node, at: step.now))
        }
        datagramHandler.removeExpiredRequests(at: step.now)
        for response in step.peer.responses {
            switch waitingClients.removeClient(waitingFor: response) {
            case .socket(let ticket):
                step.actions.responses.append(
                    ClientResponse(ticket: ticket, outcome: response.outcome))
            case .datagram(let ticket):
                if response.outcome == .readable, let store = peer.stateMachine?.store,
                    let request = datagramHandler.request(withTicket: ticket),
                    datagramHandler.hasRoomToWait(at: step.now),
                    keyWatches.hold(request, ticket: ticket, in: store, at: step.now)
                {
                    continue
                }
                sendReply(to: ticket, response.outcome, from: &peer, &step)
            case nil: break
            }
        }
        answerKeyWatches(from: &peer, &step)
        guard waitingClients.canBeginListing, let store = peer.stateMachine?.store else { return }
        let listing = waitingClients.beginListing { listing in
            switch listing {
            case .socket(let request) where request.isStale: true
            case .socket(let request): peer.node.isLeader && request.term == peer.node.durable.term
            case .datagram(let ticket, _): datagramHandler.request(withTicket: ticket) != nil
            }
        }
        step.actions.listingJob = listing.map {
            KeyListingJob(listing: $0, store: store.copyForReading)
        }
    }

    /// Answers the requests that have waited for a key, once the key has changed, their time is up
    /// or this peer no longer leads.
    private mutating func answerKeyWatches<Machine: StoreProvider>(
        from peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        guard keyWatches.deadline != nil else { return }
        guard peer.node.isLeader, let store = peer.stateMachine?.store else {
            for ticket in keyWatches.removeAll() {
                sendReply(to: ticket, .refused(.notLeader(peer.node.leader)), from: &peer, &step)
            }
            return
        }
        for ticket in keyWatches.removeFinished(in: store, at: step.now) {
            sendReply(to: ticket, .readable, from: &peer, &step)
        }
    }

    private mutating func sendReply<Machine: StoreProvider>(
        to ticket: UInt64, _ outcome: ClientResponse.Outcome, from peer: inout RaftServer<Machine>,
        _ step: inout ServiceStep
    ) {
        let reply = makeReply(to: ticket, outcome, peer.stateMachine?.store, at: step.now)
        if let reply { peer.sendStoreReply(reply.report, to: reply.client, &step.peer) }
    }

    /// Delivers a finished key listing to the client that requested it.
    mutating func deliverListing<Machine>(
        _ listing: [UInt8], from peer: inout RaftServer<Machine>, _ step: inout ServiceStep
    ) {
        switch waitingClients.endListing() {
        case .socket(let request):
            step.actions.listings.append(FinishedKeyListing(request: request, json: listing))
        case .datagram(let ticket, _):
            let reply = datagramHandler.completeRequest(with: listing, ticket: ticket, at: step.now)
            if let reply { peer.sendStoreReply(reply.report, to: reply.client, &step.peer) }
        case nil: break
        }
    }

    /// Turns the outcome of a proposal or read into the reply for a client that uses datagrams.
    ///
    /// Returns `nil` if the client has to wait for a key listing, or if its request has been
    /// forgotten.
    private mutating func makeReply(
        to ticket: UInt64, _ outcome: ClientResponse.Outcome, _ store: Store?, at now: Instant
    ) -> (client: ReplyRecipient, report: StoreReply)? {
        switch outcome {
        case .applied(_, let response):
            let storeResponse =
                StoreOutcome(response).map { StoreResponse.outcome($0) } ?? .notUnderstood
            return datagramHandler.completeRequest(
                with: storeResponse.encoded, ticket: ticket, at: now)
        case .readable:
            guard let request = datagramHandler.request(withTicket: ticket), let store else {
                return datagramHandler.failRequest(ticket, with: .noStore)
            }
            guard case .keys = request else {
                return datagramHandler.completeRequest(
                    with: store.response(to: request).encoded, ticket: ticket, at: now)
            }
            waitingClients.enqueueListing(.datagram(ticket: ticket, request))
            return nil
        case .refused(.notLeader(let leader)):
            return datagramHandler.failRequest(ticket, with: .notLeader(leader))
        case .refused(.transferUnderWay), .refused(.tooLong), .busy:
            return datagramHandler.failRequest(ticket, with: .busy)
        case .unknown: return datagramHandler.failRequest(ticket, with: .undecided)
        }
    }

    func addMetrics(of store: Store?, to text: inout PrometheusText) {
        text.addLabeledCounter(
            "raft_store_changes_total", "Changes that clients of this leader wanted, by outcome.",
            "outcome", waitingClients.outcomes)
        text.addGauge("raft_store_keys", "Keys in the store.", "\(store?.entries.count ?? 0)")
        text.addGauge(
            "raft_store_bytes", "Size of the store, of at most \(StoreLimits.storeBytes).",
            "\(store?.size ?? 0)")
    }
}

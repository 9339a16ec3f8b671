package import Raft
internal import RaftServer
package import RaftStore
internal import RaftWire

/// A state machine that may hold the store; the simulator also runs one that does not.
package protocol StoreKeeper: StateMachine {
    var store: Store? { get }
}

extension Store: StoreKeeper {
    package var store: Store? { self }

    /// The state of the service's data on this peer; `nil` as long as nothing was written.
    func report(in node: RaftNode) -> StoreReport? {
        guard node.log.last > .zero else { return nil }
        return StoreReport(
            revision: revision, keys: UInt64(entries.count), bytes: UInt64(size),
            logBytes: UInt64(node.log.bytes), snapshotIndex: node.snapshot?.last.index ?? .zero,
            snapshotBytes: UInt64(node.snapshot?.data.count ?? 0))
    }
}

/// Turns the questions of the store's clients into proposals and reads of the peer, and the peer's
/// answers into replies.
struct StoreFront: Hashable, Sendable {
    var room = WaitingRoom()
    var desk = StoreDesk()
    private var alarm = StoreAlarm()

    var deadline: Instant? { desk.deadline }

    /// Handles a datagram with a part of a question, and replies at once if possible.
    mutating func take<Machine: StoreKeeper>(
        _ inquiry: StoreDatagram, of client: Correspondent, by peer: inout RaftServer<Machine>,
        _ turn: inout ServiceTurn
    ) {
        let refusal: StoreReply? =
            peer.machine?.store == nil
            ? .noStore : peer.node.isLeader ? nil : .notLeader(peer.node.leader)
        switch desk.take(inquiry, from: client, unless: refusal, at: turn.now) {
        case .reply(let report): peer.reply(report, to: client, &turn.peer)
        case .ask(.change(let request), let ticket):
            peer.propose(request.encoded, ticket: room.admit(.datagram(ticket)), &turn.peer)
        // That includes the position: with an old one, the store may have forgotten too much.
        case .ask(_, let ticket): peer.read(ticket: room.admitReader(.datagram(ticket)), &turn.peer)
        }
    }

    /// Passes the peer's answers of this turn to their clients, and begins the next list of keys.
    mutating func serve<Machine: StoreKeeper>(
        by peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn
    ) {
        if alarm.isFull(by: turn.peer.answers, at: turn.now), let store = peer.machine?.store {
            turn.note(.storeFull(keys: store.entries.count, bytes: store.size))
        }
        if peer.machine != nil { turn.note(alarm.watch(peer.node, at: turn.now)) }
        desk.forget(at: turn.now)
        for answer in turn.peer.answers {
            switch room.call(answer) {
            case .socket(let ticket):
                turn.actions.answers.append(ClientAnswer(ticket: ticket, outcome: answer.outcome))
            case .datagram(let ticket):
                let reply = reply(to: ticket, answer.outcome, peer.machine?.store, at: turn.now)
                if let reply { peer.reply(reply.report, to: reply.client, &turn.peer) }
            case nil: break
            }
        }
        guard room.hasListingDue, let store = peer.machine?.store else { return }
        let listing = room.beginListing { [desk] listing in
            switch listing {
            case .socket(let request) where request.isStale: true
            case .socket(let request): peer.node.isLeader && request.term == peer.node.durable.term
            case .datagram(let ticket, _): desk.question(with: ticket) != nil
            }
        }
        turn.actions.listingJob = listing.map { ListingJob(listing: $0, store: store) }
    }

    /// Passes a finished list of keys to its client.
    mutating func finish<Machine>(
        _ listing: [UInt8], by peer: inout RaftServer<Machine>, _ turn: inout ServiceTurn
    ) {
        switch room.endListing() {
        case .socket(let request):
            turn.actions.listings.append(FinishedListing(request: request, json: listing))
        case .datagram(let ticket, _):
            guard let reply = desk.answer(listing, to: ticket, at: turn.now) else { return }
            peer.reply(reply.report, to: reply.client, &turn.peer)
        case nil: break
        }
    }

    /// The reply to a question at the desk; `nil` if it has to wait, or if its client is gone.
    private mutating func reply(
        to ticket: UInt64, _ outcome: ClientAnswer.Outcome, _ store: Store?, at now: Instant
    ) -> (client: Correspondent, report: StoreReply)? {
        switch outcome {
        case .applied(_, let response):
            let answer = StoreOutcome(response).map { StoreAnswer.outcome($0) } ?? .notUnderstood
            return desk.answer(answer.encoded, to: ticket, at: now)
        case .readable:
            guard let question = desk.question(with: ticket), let store else {
                return desk.end(ticket, with: .noStore)
            }
            guard case .keys = question else {
                return desk.answer(store.answer(to: question).encoded, to: ticket, at: now)
            }
            room.queue(.datagram(ticket: ticket, question))
            return nil
        case .refused(.notLeader(let leader)): return desk.end(ticket, with: .notLeader(leader))
        case .refused(.transferUnderWay), .refused(.tooLong), .busy:
            return desk.end(ticket, with: .busy)
        case .unknown: return desk.end(ticket, with: .undecided)
        }
    }

    func addMetrics(of store: Store?, to text: inout PrometheusText) {
        text.counters(
            "raft_store_changes_total", "Changes that clients of this leader wanted, by outcome.",
            "outcome", room.outcomes)
        text.gauge("raft_store_keys", "Keys in the store.", "\(store?.entries.count ?? 0)")
        text.gauge(
            "raft_store_bytes", "Size of the store, of at most \(StoreLimits.storeBytes).",
            "\(store?.size ?? 0)")
    }
}

package import RaftPOSIX
package import Raft
package import RaftClient
internal import RaftConfiguration
package import RaftStore
internal import RaftWire

/// A blocking client that reads and changes the key-value store of a cluster, and finds the leader
/// by itself.
///
/// `raftctl` uses this client to reach the store by datagram. Each operation is a ``StoreExchange``,
/// which decides what to send and when to retry, while this type sends and receives the datagrams.
/// The client remembers the leader, the link and the log position from one call to the next. A
/// call succeeds only when it has its outcome, so the batches of an import take effect in order.
///
/// If the cluster file is out of date, the client also looks for members that the file omits or
/// that have moved to another address.
package struct StoreClient {
    package let client: ClusterClient

    /// How long to wait for a response, or for the next piece of a long response.
    package let timeout: Duration

    /// The events that end a request early, or `nil` if none do.
    package var interruption: Interruption?

    /// The index, in the list of peers, of the peer that responded last.
    ///
    /// It is `nil` if the leader is not known.
    private var leader: Int?

    /// The link to the leader, which is carried over from one request to the next because an import
    /// makes many requests.
    private var link: ClientLink
    private var confirmation: TimingConfirmation

    /// The log position that the last change has revealed, which saves the next one a round trip.
    private var position: LogIndex?

    private var generator = SystemGenerator()

    package init(_ client: ClusterClient, timeout: Duration) {
        self.client = client
        self.timeout = timeout
        confirmation = TimingConfirmation(
            of: client.configuration.timing, client.configuration.digest)
        link = ClientLink(confirmation.timing)
    }

    /// Applies the changes at most once, provided that the conditions hold.
    ///
    /// If `term` is not `nil`, the changes take effect only in that term.
    package mutating func applyChanges(
        in term: Term?, if conditions: [StoreCondition], _ changes: [StoreChange]
    ) throws -> StoreResponse {
        try perform(together: [.change(in: term, if: conditions, changes)])[0]
    }

    /// Performs reads or changes, retrying until the leader responds or the timeout expires.
    ///
    /// The operations take effect in any order, but the responses have the order of `operations`.
    /// Each operation has its own congestion window, so the caller has to limit their total size.
    ///
    /// - Precondition: `operations` is not empty.
    /// - Throws: ``StoreExchange/ExchangeError``, or `SystemError` if a socket is no longer usable.
    package mutating func perform(together operations: [StoreExchange.Operation]) throws
        -> [StoreResponse]
    {
        var exchanges = operations.map { makeExchange(for: $0) }
        // An election is over by this time, so a peer that still knows no leader may have been
        // removed from the cluster.
        var searchTime = Instant.now + .milliseconds(400)
        defer {
            leader = exchanges[0].leader
            link = exchanges[0].link
            position = exchanges[0].nextPosition
        }
        while true {
            for index in exchanges.indices {
                for request in exchanges[index].takeDueDatagrams(at: .now) {
                    try client.transport.send(request)
                    guard let query = confirmation.query(after: request) else { continue }
                    try client.transport.send(query)
                }
            }
            let open = exchanges.indices.filter { exchanges[$0].result == nil }
            guard let deadline = open.map({ exchanges[$0].deadline }).min() else {
                return try Self.responses(of: exchanges.compactMap(\.result))
            }
            let events = try client.transport.receiveEvents(
                until: deadline, or: interruption.map { [$0.signals] } ?? [],
                hangUpOf: interruption?.output)
            try interruption?.check()
            if events.contains(where: { confirmation.isConfirmed(by: $0) }) {
                for index in exchanges.indices {
                    exchanges[index].relaxLink(to: confirmation.timing)
                }
            }
            for index in open {
                for event in events { exchanges[index].handle(event, at: .now) }
            }
            guard open.allSatisfy({ exchanges[$0].maySearchAgain }),
                events.contains(where: { discoverMembers($0, searchingAfter: &searchTime) })
            else { continue }
            for index in open {
                exchanges[index].searchAgain(among: client.configuration.peers.count, at: .now)
            }
        }
    }

    /// Returns all responses, or throws the error that is true of the operations as a whole.
    ///
    /// Suppose that one deletion was confirmed, and another was never sent. The second one's error
    /// would tell the user that nothing was changed, so mixed results count as undecided.
    static func responses(of results: [Result<StoreResponse, StoreExchange.ExchangeError>]) throws
        -> [StoreResponse]
    {
        let responses = results.compactMap { try? $0.get() }
        guard responses.count == results.count || results.allSatisfy({ $0 == results[0] }) else {
            throw StoreExchange.ExchangeError.noAnswer(isUndecided: true)
        }
        return try results.map { try $0.get() }
    }

    private mutating func makeExchange(for operation: StoreExchange.Operation) -> StoreExchange {
        if link.isStale(at: .now) {
            link = link.withoutMeasurements
            position = nil
        }
        return StoreExchange(
            operation, of: client.configuration.peers.count, leader: leader, link: link,
            position: position, timeout: timeout, at: .now, using: &generator)
    }

    /// Updates the list of peers if a "not the leader" reply suggests that the cluster file is out
    /// of date.
    ///
    /// If the reply names a leader that the cluster file omits, the client fetches the current
    /// members from the replying peer.
    ///
    /// Otherwise the client does nothing until `searchTime`. It then searches every 2 s for
    /// peers that have moved to another address. If it finds none and the reply names no leader, it
    /// fetches the members as above.
    ///
    /// - Returns: Whether the list of peers has changed.
    private func discoverMembers(
        _ event: PeerQuery.TransportEvent, searchingAfter searchTime: inout Instant
    )
        -> Bool
    {
        guard case .reply(.store(.notLeader(let leader)), let index, _) = event else {
            return false
        }
        let deadline = Instant.now + min(timeout / 4, .seconds(1))
        let isLeaderListed = leader.flatMap { client.index(of: $0) } != nil
        if leader == nil || isLeaderListed {
            guard .now >= searchTime else { return false }
            searchTime = .now + .seconds(2)
            if (try? client.findMovedPeers(wanted: leader, until: deadline)) == true { return true }
            guard leader == nil else { return false }
        }
        return client.discoverMembers(from: client.configuration.peers[index].id, until: deadline)
    }
}

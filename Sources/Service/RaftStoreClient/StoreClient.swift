internal import RaftPOSIX
package import Raft
package import RaftClient
internal import RaftConfiguration
package import RaftStore
internal import RaftWire

/// Reads and changes the store of a cluster; finds the leader by itself.
package struct StoreClient {
    package let client: ClusterClient

    /// How long to wait for an answer, or for the next piece of a long one.
    package let patience: Duration

    /// The index of the peer that answered last.
    private var leader: Int?

    /// The window of the last exchange, because an export consists of many.
    private var window = CongestionWindow.ofClient

    private var generator = SystemGenerator()

    package init(_ client: ClusterClient, patience: Duration) {
        self.client = client
        self.patience = patience
    }

    /// Asks a question that changes nothing.
    package mutating func ask(_ question: StoreQuestion) throws -> StoreAnswer {
        try reach(.answer(question))
    }

    /// Makes changes if the conditions are met, at most once.
    package mutating func change(
        in term: Term?, if conditions: [StoreCondition], _ changes: [StoreChange]
    ) throws -> StoreAnswer {
        try reach(.change(in: term, if: conditions, changes))
    }

    /// - Throws: ``StoreExchange/Failure``, or `SystemError` if a socket can no longer be used.
    package mutating func reach(_ goal: StoreExchange.Goal) throws -> StoreAnswer {
        var exchange = begin(goal)
        // An election is over by then, so a peer that still knows no leader may have been removed.
        var search: Instant? = .now + .milliseconds(400)
        if !window.isStale(at: .now) { exchange.window = window }
        defer {
            leader = exchange.leader
            window = exchange.window
        }
        while true {
            for request in exchange.requests(at: .now) { try client.transport.send(request) }
            if let end = exchange.end { return try end.get() }
            let events = try client.transport.receive(until: exchange.deadline)
            for event in events { exchange.handle(event, at: .now) }
            guard exchange.hasChangedNothing else { continue }
            if events.contains(where: { findsNewMembers($0, searching: &search) }) {
                exchange = begin(goal)
            }
        }
    }

    private mutating func begin(_ goal: StoreExchange.Goal) -> StoreExchange {
        StoreExchange(
            goal, of: client.configuration.peers.count, leader: leader, patience: patience,
            at: .now, using: &generator)
    }

    /// Adds the members that the file omits, if a peer names one of them as its leader.
    ///
    /// From `search` on, it also asks one peer that knows no leader, or looks for a leader that has
    /// another address than the file says.
    private func findsNewMembers(_ event: PeerQuery.Event, searching search: inout Instant?) -> Bool
    {
        guard case .reply(.store(.notLeader(let leader)), let index, _) = event else {
            return false
        }
        let deadline = Instant.now + min(patience / 4, .seconds(1))
        if leader.map({ client.index(of: $0) != nil }) ?? true {
            guard let due = search, .now >= due else { return false }
            search = nil
            if (try? client.findMovedPeers(until: deadline)) == true { return true }
            guard leader == nil else { return false }
        }
        return client.followMembers(of: client.configuration.peers[index].id, until: deadline)
    }
}

internal import Raft
internal import RaftClient

/// Decides when to query the peers: once for all clients, and never without a client.
struct Questions {
    enum Kind: Int, CaseIterable {
        /// The state of this machine's peers, for health checks.
        case here
        /// The state of all peers.
        case state
        /// Their counters.
        case metrics
        /// The changes of leader that they remember.
        case history
    }

    /// One query, and when it began.
    struct Round {
        var query: PeerQuery
        let began: Instant

        /// When to stop waiting for the peers that have not answered.
        let deadline: Instant

        /// Whether it is repeated, because clients are watching.
        let isRepeated: Bool

        var isHandedOut = false
    }

    private(set) var rounds: [Kind: Round] = [:]

    /// How old a result may be to be used again, and the shortest time between two queries.
    let freshness: Duration

    /// How long to wait for the peers.
    let timeout: Duration

    /// The queries that are under way, in a fixed order.
    ///
    /// After its result was handed out, a query is over, even if some peers have not answered.
    var kinds: [Kind] {
        Kind.allCases.filter { kind in
            rounds[kind].map { !$0.isHandedOut || $0.isRepeated } ?? false
        }
    }

    /// Whether a new query is needed, because no result is fresh enough.
    func isNeeded(_ kind: Kind, at now: Instant) -> Bool {
        guard let round = rounds[kind] else { return true }
        return !round.isRepeated && round.isHandedOut && now - round.began > freshness
    }

    mutating func begin(
        _ kind: Kind, _ query: PeerQuery, isRepeated: Bool = false, at now: Instant
    ) {
        rounds[kind] = Round(
            query: query, began: now, deadline: now + timeout, isRepeated: isRepeated)
    }

    mutating func end(_ kind: Kind) { rounds[kind] = nil }

    /// Prepares for a client that begins to watch: the next query of the state is a repeated one.
    ///
    /// If a repeated query is already under way, it serves the new client too.
    mutating func beginWatching() {
        if rounds[.state]?.isRepeated != true { end(.state) }
    }

    /// Ends the repeated query after the last client has stopped watching.
    ///
    /// If clients wait for its first result, it goes on until they have it.
    mutating func endWatching() {
        if let round = rounds[.state], round.isRepeated, round.isHandedOut { end(.state) }
    }

    mutating func update(_ kind: Kind, _ query: PeerQuery) { rounds[kind]?.query = query }

    /// The result of a query; `nil` while there is none.
    ///
    /// There is a result when every peer has answered or cannot, when the time is up, or when the
    /// rest does not matter. A result that was handed out before is returned again only while it is
    /// fresh.
    mutating func outcome(of kind: Kind, isKnown: Bool = false, at now: Instant) -> PeerQuery? {
        guard let round = rounds[kind],
            isKnown || round.query.isFinished || now >= round.deadline,
            !round.isHandedOut || round.isRepeated || now - round.began <= freshness
        else { return nil }
        rounds[kind]?.isHandedOut = true
        return round.query
    }

    /// Notes that a repeated query has handed out its first result: from then on it has no
    /// deadline.
    mutating func noteTold(_ kind: Kind) { rounds[kind]?.isHandedOut = true }

    /// The first deadline of a query that has not handed out a result.
    var deadline: Instant? {
        rounds.values.filter { !$0.isHandedOut }.map(\.deadline).min()
    }
}

internal import Raft
internal import RaftClient

/// Decides when `raftctl serve` queries the peers of a cluster.
///
/// All HTTP clients share one query of each kind, and its result is reused while it is fresh. So
/// the load on the peers does not grow with the number of clients, and there is none without
/// clients, except on a silent peer. While a client watches the event stream, the state
/// query repeats continuously.
struct QueryScheduler {
    /// What a query asks the peers for.
    enum QueryKind: Int, CaseIterable {
        /// The state of the peers on this machine, which answers `/leader` and `/health`.
        case localState
        /// The state of all peers.
        case state
        /// The Prometheus metrics of all peers.
        case metrics
        /// The leader changes that the peers remember.
        case history
        /// Any sign of life from the silent peers, for which the other queries then need not wait.
        case silentPeers
    }

    /// A query that is in progress, or that is kept so that its result can be reused.
    struct ScheduledQuery {
        var query: PeerQuery
        let startedAt: Instant

        /// When to stop waiting for the peers that have not answered.
        var deadline: Instant

        /// Whether the query polls the peers continuously, because clients are watching the event
        /// stream.
        let isRepeated: Bool

        /// Whether the query has delivered a result at least once.
        var hasDeliveredResult = false
    }

    private(set) var queriesByKind: [QueryKind: ScheduledQuery] = [:]

    /// How long a result may be reused, which is also the minimum time between two queries of the
    /// same kind.
    let maximumResultAge: Duration

    /// How long a query waits for the peers to answer.
    let timeout: Duration

    /// The kinds of the queries that are in progress, in a fixed order.
    ///
    /// A query that does not repeat is over once it has delivered its result, even if some peers
    /// have not answered.
    var activeKinds: [QueryKind] {
        QueryKind.allCases.filter { kind in
            queriesByKind[kind].map { !$0.hasDeliveredResult || $0.isRepeated } ?? false
        }
    }

    /// Returns whether a new query of this kind has to be started.
    ///
    /// None is needed while one is in progress, or while the last result is still fresh.
    func needsNewQuery(_ kind: QueryKind, at now: Instant) -> Bool {
        guard let round = queriesByKind[kind] else { return true }
        return !round.isRepeated && round.hasDeliveredResult
            && now - round.startedAt > maximumResultAge
    }

    mutating func beginQuery(
        _ kind: QueryKind, _ query: PeerQuery, isRepeated: Bool = false, at now: Instant
    ) {
        queriesByKind[kind] = ScheduledQuery(
            query: query, startedAt: now, deadline: now + timeout, isRepeated: isRepeated)
    }

    mutating func discardQuery(_ kind: QueryKind) { queriesByKind[kind] = nil }

    /// Discards any one-time state query when a client opens the event stream, so that a repeating
    /// query replaces it.
    ///
    /// If a repeating query is already in progress, it serves the new client too.
    mutating func prepareForEventStream() {
        if queriesByKind[.state]?.isRepeated != true { discardQuery(.state) }
    }

    /// Ends the repeating state query after the last client has stopped watching.
    ///
    /// If the query has not delivered its first result yet, it continues, because other clients may
    /// be waiting for that result.
    mutating func endRepeatingStateQuery() {
        if let round = queriesByKind[.state], round.isRepeated, round.hasDeliveredResult {
            discardQuery(.state)
        }
    }

    mutating func updateQuery(_ kind: QueryKind, _ query: PeerQuery) {
        guard let round = queriesByKind[kind] else { return }
        queriesByKind[kind]?.query = query
        queriesByKind[kind]?.deadline = query.extending(round.startedAt + timeout)
    }

    /// Returns the query of the given kind if its result is ready to use, and `nil` otherwise.
    ///
    /// A result is ready once every peer has answered or is unreachable, or once the query has
    /// timed out. The caller passes `isKnown` to get the result earlier, if the missing replies
    /// cannot change it.
    ///
    /// The method marks the result as delivered. Later calls return the same result only while it
    /// is fresh.
    mutating func deliverResultIfReady(of kind: QueryKind, isKnown: Bool = false, at now: Instant)
        -> PeerQuery?
    {
        guard let round = queriesByKind[kind] else { return nil }
        let isReady =
            isKnown || round.hasDeliveredResult || round.query.isFinished || now >= round.deadline
        guard isReady, !needsNewQuery(kind, at: now) else { return nil }
        queriesByKind[kind]?.hasDeliveredResult = true
        return round.query
    }

    /// Records that a repeating query has delivered its first result, after which its deadline no
    /// longer applies.
    mutating func markResultDelivered(_ kind: QueryKind) {
        queriesByKind[kind]?.hasDeliveredResult = true
    }

    /// The earliest deadline among the queries that have not delivered a result yet.
    ///
    /// It is `nil` if there are no such queries.
    var deadline: Instant? {
        queriesByKind.values.filter { !$0.hasDeliveredResult }.map(\.deadline).min()
    }
}

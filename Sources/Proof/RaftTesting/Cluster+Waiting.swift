package import RaftPOSIX
package import Raft
package import RaftClient
package import RaftWire

extension Cluster {
    /// The latest state that each peer has reported, by the peer's id.
    package typealias Reports = [NodeID: StateReport]

    /// The time between two queries to a peer, if the caller does not measure anything finely.
    ///
    /// A query costs a peer as much as a heartbeat does. On a busy machine, frequent queries would
    /// take the processor from the election that the test is waiting for. So a larger cluster is
    /// queried less often, and every cluster gets at most 50 queries a second.
    private var relaxedInterval: Duration { .milliseconds(20) * peers.count }

    /// Repeatedly queries the state of the peers until `condition` returns a result for their
    /// reports.
    ///
    /// Each peer's latest report counts, however old it is, because on a busy machine the reports
    /// may never be fresh all at once. A reply to a query from before this call never counts, so a
    /// report cannot be older than a fault that the test has just caused.
    ///
    /// - Parameters:
    ///   - timeout: The longest time to wait.
    ///   - ids: The peers to query, or `nil` to query all peers.
    ///   - interval: How long to wait after a peer's reply before querying that peer again.
    ///   - condition: A closure that returns a result, or `nil` to keep waiting.
    /// - Returns: The result of `condition`, or `nil` if it produced none before the timeout.
    /// - Throws: The error that `condition` throws, or the error of a failed system call.
    package func pollStateReports<Found>(
        for timeout: Duration, asking ids: [NodeID]? = nil,
        every interval: Duration = .milliseconds(5),
        until condition: (Reports) throws -> Found?
    ) throws -> Found? {
        let end = Instant.now + timeout
        let retries = RetryPolicy.once.retries.map { max($0, interval) }
        var query = client.makeQuery(.state, RetryPolicy(retries: retries, pollInterval: interval))
        if let ids { query.restrict(toPeersAt: ids.compactMap { self.ids.firstIndex(of: $0) }) }
        queries = [query]
        defer { queries = [] }
        while Instant.now < end {
            try processEvents(until: min(end, Instant.now + interval))
            let latest = queries[0].latestReports(at: .now)
            let reports = Dictionary(uniqueKeysWithValues: latest.map { ($0.id, $0) })
            if let found = try condition(reports) { return found }
        }
        return nil
    }

    /// Returns the time at which the peer's most recently answered query was sent.
    ///
    /// The result is `nil` if the peer has not replied yet, or if no wait is in progress.
    package func lastQueryTime(of id: NodeID) -> Instant? {
        ids.firstIndex(of: id).flatMap { queries.first?.targets[$0].replies.last?.requestTime }
    }

    /// Polls the peers until `condition` returns a result for their reports, and returns that
    /// result.
    ///
    /// - Throws: ``TimeoutError`` if there is no result in time. Its message includes `what` and
    ///   everything that was observed during the wait.
    @discardableResult
    package func waitForCondition<Found>(
        _ what: String, upTo limit: Duration, every interval: Duration? = nil,
        until condition: (Reports) throws -> Found?
    ) throws -> Found {
        var observations = WaitObservations(of: self)
        let found = try pollStateReports(for: limit, every: interval ?? relaxedInterval) {
            reports in
            observations.record(queries[0], at: .now)
            return try condition(reports)
        }
        if let found { return found }
        throw TimeoutError("waited \(limit) for \(what)\n\(observations.describe(at: .now))")
    }

    /// Waits until the given peers agree on a leader and its term.
    ///
    /// The leader itself must confirm that it leads. If `ids` is `nil`, all running peers must
    /// agree. If `term` is given, the leader's term must be higher than `term`.
    ///
    /// - Throws: ``TimeoutError`` if the peers do not agree in time.
    @discardableResult
    package func waitForLeader(
        upTo limit: Duration = .seconds(10), among ids: [NodeID]? = nil, after term: Term? = nil
    ) throws -> LeaderAndTerm {
        let ids = ids ?? runningIDs
        let earlierTerm = term ?? .zero
        return try waitForCondition("a leader that peers \(ids) agree on", upTo: limit) { reports in
            let found = ids.compactMap { reports[$0] }.agreedLeader(quorum: ids.count)
            guard let found, found.term > earlierTerm else { return nil }
            return found
        }
    }

    /// Waits until every running peer reports that it may vote.
    ///
    /// Call this before killing the first leader. A new peer that misses the first election must
    /// hear from *all* other peers before it may vote. If the leader is killed before it has
    /// replied, the new peer cannot vote until the killed peer is back.
    ///
    /// - Throws: ``TimeoutError`` if some peer still may not vote when the time is up.
    package func waitUntilAllMayVote(upTo limit: Duration = .seconds(10)) throws {
        try waitForCondition("all peers to say that they may vote", upTo: limit) { reports in
            runningIDs.allSatisfy { reports[$0]?.mayVote == true } ? true : nil
        }
    }

    /// Waits until every running peer has saved a membership record to its disk.
    package func waitUntilMembersAreSaved() throws {
        try waitForCondition("all peers to save the members", upTo: .seconds(20)) { reports in
            let headers = runningIDs.map { reports[$0]?.configuration?.membershipHeader }
            return headers.allSatisfy { $0?.clusterID != nil && $0?.isUnsaved == false }
                ? true : nil
        }
    }

    /// Polls the peers for the given duration, and passes their latest reports to `inspect` after
    /// each poll.
    package func watchReports(for duration: Duration, _ inspect: (Reports) throws -> Void) throws {
        _ = try pollStateReports(for: duration, every: relaxedInterval) { reports -> Never? in
            try inspect(reports)
            return nil
        }
    }

    /// Waits until a peer has logged `event` in a line that satisfies `isWanted`, and returns the
    /// last such line.
    ///
    /// - Throws: ``TimeoutError`` if the peer logs no such line in time.
    @discardableResult
    package func waitForLogEvent(
        _ event: String, by id: NodeID, upTo limit: Duration = .seconds(15),
        where isWanted: (JSONLogLine) -> Bool = { _ in true }
    ) throws -> JSONLogLine {
        try waitForCondition("the event \(event) of peer \(id)", upTo: limit) { _ in
            self[id].lines(forEvent: event).last(where: isWanted)
        }
    }

    /// Waits until a peer's process has exited, and returns its exit status.
    ///
    /// - Throws: ``TimeoutError`` if the process is still running after `limit`.
    package func waitForExit(of id: NodeID, upTo limit: Duration) throws -> ChildExit {
        let start = Instant.now
        while Instant.now < start + limit {
            if let exit = try self[id].reap() { return exit }
            try processEvents(until: Instant.now + .milliseconds(1))
        }
        throw TimeoutError("peer \(id) still runs after \(limit)")
    }

    /// Runs one iteration of the event loop, which advances the queries, reads the peers' logs, and
    /// forwards the proxy's datagrams.
    ///
    /// It blocks until there is something to do, or until the deadline.
    func processEvents(until deadline: Instant) throws {
        let logs = peers.filter { $0.logDescriptor != nil }
        let descriptors = logs.compactMap(\.logDescriptor) + (proxy?.descriptors ?? [])
        try client.advanceQueries(
            &queries, until: min(deadline, proxy?.nextDeliveryTime ?? deadline), or: descriptors)
        let ready = try Poll.wait(for: descriptors, until: .zero)
        for (peer, state) in zip(logs, ready) where !state.isEmpty { peer.readLog() }
        try proxy?.forwardDatagrams(Array(ready.dropFirst(logs.count)))
    }
}

/// An error that indicates that an expected event did not happen in time.
package struct TimeoutError: Error, CustomStringConvertible {
    /// A message that says which event was expected, how long the wait lasted, and what state the
    /// cluster was in.
    package let description: String

    package init(_ description: String) { self.description = description }
}

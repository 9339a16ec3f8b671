package import RaftPOSIX
package import Raft
package import RaftClient
package import RaftWire

extension Cluster {
    /// The states that the peers report, by their ids.
    package typealias Reports = [NodeID: StateReport]

    /// Polls the peers until the condition returns a result for their reports.
    ///
    /// Peers that do not answer are missing, and so are answers to questions from before the call.
    ///
    /// - Parameters:
    ///   - limit: How long to wait.
    ///   - ids: The peers to ask; `nil` for all.
    ///   - pause: How long after its answer a peer is asked again.
    ///   - condition: Returns a result, or `nil` to go on waiting.
    /// - Returns: The result of the condition; `nil` if there was none in time.
    /// - Throws: The error of the condition, or of the system.
    package func poll<Found>(
        for limit: Duration, asking ids: [NodeID]? = nil, every pause: Duration = .milliseconds(5),
        until condition: (Reports) throws -> Found?
    ) throws -> Found? {
        let end = Instant.now + limit
        var query = client.query(
            .state, RetryPolicy(retries: [.milliseconds(50)], repetition: pause))
        if let ids { query.limit(to: ids.compactMap { self.ids.firstIndex(of: $0) }) }
        queries = [query]
        defer { queries = [] }
        while Instant.now < end {
            try turn(until: min(end, Instant.now + pause))
            if let found = try condition(reports) { return found }
        }
        return nil
    }

    /// When a peer's last answered query was sent; `nil` if there is none, or outside a wait.
    package func lastAsked(_ id: NodeID) -> Instant? {
        ids.firstIndex(of: id).flatMap { queries.first?.targets[$0].replies.last?.asked }
    }

    /// Waits until the condition returns a result.
    ///
    /// - Throws: ``Timeout`` if there is none in time.
    @discardableResult
    package func wait<Found>(
        for what: String, upTo limit: Duration, until condition: (Reports) throws -> Found?
    ) throws -> Found {
        var last = Reports()
        let found = try poll(for: limit) { reports in
            last = reports
            return try condition(reports)
        }
        if let found { return found }
        throw Timeout("waited \(limit) for \(what)\n\(describe(last))")
    }

    /// Waits until all these peers name one leader in one term, and so does the leader itself.
    ///
    /// Without `ids`, all running peers must agree. The term must be later than `term`.
    ///
    /// - Throws: ``Timeout`` if they do not agree in time.
    @discardableResult
    package func waitForLeader(
        upTo limit: Duration = .seconds(10), among ids: [NodeID]? = nil, after term: Term? = nil
    ) throws -> Leadership {
        let ids = ids ?? running
        return try wait(for: "a leader that peers \(ids) agree on", upTo: limit) { reports in
            let found = ids.compactMap { reports[$0] }.leadership(namedBy: ids.count)
            guard let found, found.term > term ?? .zero else { return nil }
            return found
        }
    }

    /// Waits until every running peer may vote.
    ///
    /// A new peer that joins after the first election must ask *all* others. If a leader is killed
    /// before it has answered, the new peer cannot vote until that leader is back.
    ///
    /// - Throws: ``Timeout`` if a peer may not vote in time.
    package func waitUntilAllMayVote(upTo limit: Duration = .seconds(10)) throws {
        try wait(for: "all peers to say that they may vote", upTo: limit) { reports in
            running.allSatisfy { reports[$0]?.mayVote == true } ? true : nil
        }
    }

    /// Waits until every running peer has a record of the members on its disk.
    package func waitUntilMembersAreSaved() throws {
        try wait(for: "all peers to save the members", upTo: .seconds(20)) { reports in
            let standings = running.map { reports[$0]?.configuration?.standing }
            return standings.allSatisfy { $0?.history != nil && $0?.isUnsaved == false }
                ? true : nil
        }
    }

    /// Passes the peers' reports to a function for a while, whenever a peer has answered.
    package func watch(for span: Duration, _ look: (Reports) throws -> Void) throws {
        _ = try poll(for: span) { reports -> Never? in
            try look(reports)
            return nil
        }
    }

    /// Waits until a peer has logged an event, and returns the last such line that is wanted.
    ///
    /// - Throws: ``Timeout`` if there is none in time.
    @discardableResult
    package func wait(
        for event: String, by id: NodeID, upTo limit: Duration = .seconds(15),
        where isWanted: (PrintedLine) -> Bool = { _ in true }
    ) throws -> PrintedLine {
        try wait(for: "the event \(event) of peer \(id)", upTo: limit) { _ in
            self[id].logged(event).last(where: isWanted)
        }
    }

    /// Waits until a peer's process has ended; returns how it ended.
    ///
    /// - Throws: ``Timeout`` if it still runs after this time.
    package func waitForExit(of id: NodeID, upTo limit: Duration) throws -> ChildExit {
        let start = Instant.now
        while Instant.now < start + limit {
            if let exit = try self[id].reap() { return exit }
            try turn(until: Instant.now + .milliseconds(1))
        }
        throw Timeout("peer \(id) still runs after \(limit)")
    }

    /// Serves the proxy, the logs and the queries once: waits for an event, or for the deadline.
    func turn(until deadline: Instant) throws {
        let logs = peers.filter { $0.logDescriptor != nil }
        let descriptors = logs.compactMap(\.logDescriptor) + (proxy?.descriptors ?? [])
        try client.advance(
            &queries, until: min(deadline, proxy?.nextDelivery ?? deadline), or: descriptors)
        let ready = try Poll.wait(for: descriptors, until: .zero)
        for (peer, state) in zip(logs, ready) where !state.isEmpty { peer.readLog() }
        try proxy?.serve(Array(ready.dropFirst(logs.count)))
    }

    private var reports: Reports {
        let view = queries.first?.recentView(of: configuration, at: .now)
        return Dictionary(
            uniqueKeysWithValues: (view?.reports ?? []).map { report in (report.id, report) })
    }

    /// The state of each peer and its last log line, for diagnosing a timeout.
    private func describe(_ reports: Reports) -> String {
        let states = peers.map { peer in
            let last = peer.logLines.last?.message ?? "nothing"
            return "\(describe(peer, reports[peer.id])); it logged last: \(last)"
        }
        return states.joined(separator: "\n")
    }

    private func describe(_ peer: PeerProcess, _ report: StateReport?) -> String {
        if let exit = try? peer.reap() { return "peer \(peer.id) has ended with \(exit)" }
        guard let report else { return "peer \(peer.id) does not answer" }
        let leader = report.leader.map { "\($0)" } ?? "nobody"
        return "peer \(peer.id) is \(report.role) in term \(report.term) under \(leader)"
    }
}

/// Something did not happen in time.
package struct Timeout: Error, CustomStringConvertible {
    /// The awaited event, the time limit, and the actual state of the cluster.
    package let description: String

    package init(_ description: String) { self.description = description }
}

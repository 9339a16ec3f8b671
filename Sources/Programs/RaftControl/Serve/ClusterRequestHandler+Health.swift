internal import RaftHTTP
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension ClusterRequestHandler {
    /// How long a peer's reply may be reused, which is also the minimum time between two queries.
    ///
    /// A reply is out of date after one heartbeat interval.
    var maximumResultAge: Duration { configuration.timing.heartbeatInterval }

    /// Answers all requests for `/leader` and `/health`, using the replies of this machine's peers.
    ///
    /// The responses deliberately omit how long the leader's lease will last. If a client relied on
    /// that time, a failover after a crash would have to wait until the time had passed. Load
    /// balancers poll constantly, so there would always be such a client.
    mutating func answerHealthChecks(from query: PeerQuery, at now: Instant) {
        let leader = localLeaderReport(query, at: now)
        let text = healthCheckBody(
            for: leader ?? localReports(query, at: now).first, leadsHere: leader != nil)
        respond(
            Response(leader == nil ? .serviceUnavailable : .ok, .json, text), to: "/leader", at: now
        )
        answerHealthChecksEarlyIfHealthy(query, at: now)
        respond(Response(.serviceUnavailable, .json, text), to: "/health", at: now)
    }

    /// Answers `/health` with status 200 as soon as any local peer is in contact with a leader.
    ///
    /// It does not wait for the replies of the other local peers.
    mutating func answerHealthChecksEarlyIfHealthy(_ query: PeerQuery, at now: Instant) {
        let leader = localLeaderReport(query, at: now)
        let report = leader ?? localReports(query, at: now).first { $0.trustedLeader != nil }
        guard let report else { return }
        let text = healthCheckBody(for: report, leadsHere: leader != nil)
        respond(Response(.ok, .json, text), to: "/health", at: now)
    }

    /// Answers `/ready`, which reports whether this machine's peer has fully recovered from a
    /// restart.
    ///
    /// A rolling restart waits for this before it stops the next peer.
    mutating func answerReadinessChecks(_ view: ClusterView, at now: Instant) {
        let blockers = localPeerIndices.map { view.notReadyMessage(for: view.peers[$0]) }
        let isReady = blockers.contains(nil)
        let text = JSONWriter.objectLine { json in
            json.write(isReady, "ready")
            if !isReady {
                json.write(blockers.compactMap(\.self).first ?? Self.noLocalPeerReason, "reason")
            }
        }
        respond(Response(isReady ? .ok : .serviceUnavailable, .json, text), to: "/ready", at: now)
    }

    private static let noLocalPeerReason = "no peer has an address of this machine"

    /// Returns whether `/leader` and `/health` can be answered without waiting for more replies.
    ///
    /// That is the case once a local peer has reported that it leads and holds the lease. It is
    /// also the case once every local peer has replied or is unreachable.
    func canAnswerHealthChecks(from query: PeerQuery, at now: Instant) -> Bool {
        localLeaderReport(query, at: now) != nil
            || localPeerIndices.allSatisfy { index in
                !query.targets[index].replies.isEmpty || query.targets[index].unreachable != nil
            }
    }

    /// Returns the state of the local peer that leads and holds the lease, or `nil` if no recent
    /// reply shows such a peer.
    private func localLeaderReport(_ query: PeerQuery, at now: Instant) -> StateReport? {
        localReports(query, at: now, notOlderThan: maximumResultAge).first {
            $0.isLeader && $0.holdsLease
        }
    }

    private func localReports(
        _ query: PeerQuery, at now: Instant, notOlderThan limit: Duration? = nil
    ) -> [StateReport] {
        let view = query.makeClusterView(of: configuration, at: now, notOlderThan: limit)
        return localPeerIndices.compactMap { view.peers[$0].report }
    }

    /// Returns the JSON body for `/leader` and `/health`, which describes the leader as this
    /// machine's peer sees it.
    ///
    /// If `report` is `nil`, the body says why there is no report.
    private func healthCheckBody(for report: StateReport?, leadsHere: Bool) -> String {
        JSONWriter.objectLine { json in
            json.write(report?.id.number, "id")
            json.write(report?.role.rawValue, "role")
            json.write(report?.term.number, "term")
            json.write(report?.leader?.number, "leader")
            let address = report?.leader.flatMap { configuration.peer($0)?.address.description }
            json.write(address, "address")
            json.write(leadsHere, "leadsHere")
            guard report == nil else { return }
            json.write(
                localPeerIndices.isEmpty ? Self.noLocalPeerReason : "it does not answer",
                "reason")
        }
    }
}

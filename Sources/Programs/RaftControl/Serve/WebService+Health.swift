internal import RaftHTTP
internal import RaftJSON
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftVerdict
internal import RaftWire

extension WebService {
    /// How long an answer stays valid, which is also the shortest time between two queries.
    ///
    /// After one heartbeat interval, an answer is out of date.
    var freshness: Duration { configuration.timing.heartbeatInterval }

    /// Answers the requests about this machine's peers.
    ///
    /// The responses omit the lease's duration. A lease that a client relies on delays failover
    /// after a crash, and load balancers poll constantly.
    mutating func answer(here query: PeerQuery, at now: Instant) {
        let leader = leaderHere(query, at: now)
        let text = text(of: leader ?? reportsHere(query, at: now).first, leadsHere: leader != nil)
        respond(
            Response(leader == nil ? .serviceUnavailable : .ok, .json, text), to: "/leader", at: now
        )
        answerIfHealthy(query, at: now)
        respond(Response(.serviceUnavailable, .json, text), to: "/health", at: now)
    }

    /// Answers `/health` if a peer of this machine hears a leader, without waiting for the others.
    mutating func answerIfHealthy(_ query: PeerQuery, at now: Instant) {
        let leader = leaderHere(query, at: now)
        guard let report = leader ?? reportsHere(query, at: now).first(where: \.hearsLeader)
        else { return }
        let text = text(of: report, leadsHere: leader != nil)
        respond(Response(.ok, .json, text), to: "/health", at: now)
    }

    /// Answers `/ready`: whether a rollout may stop the next peer, because this one counts again.
    mutating func answerReady(_ view: ClusterView, at now: Instant) {
        let obstacles = peersHere.map { view.obstacleToReadiness(of: view.peers[$0]) }
        let isReady = obstacles.contains(nil)
        let text = JSONWriter.line { json in
            json.write(isReady, "ready")
            if !isReady {
                json.write(obstacles.compactMap(\.self).first ?? Self.noPeerHere, "reason")
            }
        }
        respond(Response(isReady ? .ok : .serviceUnavailable, .json, text), to: "/ready", at: now)
    }

    private static let noPeerHere = "no peer has an address of this machine"

    /// Whether further answers of this machine's peers cannot change the response.
    func isKnown(here query: PeerQuery, at now: Instant) -> Bool {
        leaderHere(query, at: now) != nil
            || peersHere.allSatisfy { index in
                !query.targets[index].replies.isEmpty || query.targets[index].unreachable != nil
            }
    }

    /// The report of the peer of this machine that leads and holds the lease, if there is one.
    private func leaderHere(_ query: PeerQuery, at now: Instant) -> StateReport? {
        reportsHere(query, at: now, notOlderThan: freshness).first { $0.isLeader && $0.holdsLease }
    }

    private func reportsHere(
        _ query: PeerQuery, at now: Instant, notOlderThan limit: Duration? = nil
    ) -> [StateReport] {
        let view = query.view(of: configuration, at: now, notOlderThan: limit)
        return peersHere.compactMap { view.peers[$0].report }
    }

    /// The leader, as this machine's peer sees it; if no peer answers, the reason.
    private func text(of report: StateReport?, leadsHere: Bool) -> String {
        JSONWriter.line { json in
            json.write(report?.id.number, "id")
            json.write(report?.role.rawValue, "role")
            json.write(report?.term.number, "term")
            json.write(report?.leader?.number, "leader")
            let address = report?.leader.flatMap { configuration.peer($0)?.address.description }
            json.write(address, "address")
            json.write(leadsHere, "leadsHere")
            guard report == nil else { return }
            json.write(
                peersHere.isEmpty ? Self.noPeerHere : "it does not answer",
                "reason")
        }
    }
}

extension StateReport {
    fileprivate var hearsLeader: Bool { leader.map { !unheard.contains($0) } ?? false }
}

internal import Raft
internal import RaftVerdict
internal import RaftWire

// The counterpart of `MoveDriver` in `raftctl`, which sends the requests of a `ServiceMove`.
extension SimulatedOperator {
    /// Drains a leader as `raftctl drain` does, and returns the outcome, or `nil` after a violation.
    ///
    /// `afterEachStep` lets somebody else act before the command fetches its next view.
    mutating func runDrain(
        of host: Int, _ scenario: DrainScenario,
        afterEachStep: (inout Self, ServiceMove.Phase) -> Void = { _, _ in }
    ) -> MoveOutcome? {
        let file = clientFile
        let signalTime = scenario.signalDelay.map { now + $0.microseconds } ?? .never
        // One attempt may be under way at the deadline, and another brings the service back.
        let limit =
            now + 3 * longestServiceAttempt + (scenario.monitoringTime ?? .zero).microseconds
        let id = peers[host].id
        var move = ServiceMove(
            scenario.target.map { .drainTo(NodeID(at: $0), from: id) } ?? .drain([id]),
            timeouts(of: scenario), monitoringFor: scenario.monitoringTime, at: Instant(now))
        while hasNoViolations, now < limit {
            let view = fetchView(of: file, isLossy: scenario.isLossy)
            if now >= signalTime { move.interrupt() }
            switch move.step(view, at: Instant(now)) {
            case .send(let query, let peer): send(query, to: peer, for: &move, scenario)
            case .wait: cluster.run(for: ServiceMove.pollInterval)
            case .finish(let outcome):
                cluster.record(.custom(.trial, "'s drain ends as \(outcome.ending)"), at: host)
                return outcome
            }
            afterEachStep(&self, move.phase)
        }
        if hasNoViolations { cluster.reportViolation("its drain never ends", by: host) }
        return nil
    }

    private func timeouts(of scenario: DrainScenario) -> ServiceMove.Timeouts {
        let excess =
            settings.timing.electionTimeout.upperBound - Timing().electionTimeout.upperBound
        let usual = Duration.milliseconds(500) + max(.zero, excess)
        return ServiceMove.Timeouts(
            handOver: scenario.timeout ?? usual, isExplicit: scenario.timeout != nil)
    }

    private mutating func send(
        _ query: Query, to peer: NodeID, for move: inout ServiceMove, _ scenario: DrainScenario
    ) {
        verifyRequestRespectsPause(query, to: peer)
        if let reply = request(query, from: peer.index, isLossy: scenario.isLossy)?.controlReply {
            move.handleReply(reply)
            if reply.isAccepted, move.phase == .requesting { return }
        }
        cluster.run(for: ServiceMove.pollInterval / 2)
    }
}

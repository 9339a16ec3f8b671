internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftGuard
internal import RaftVerdict
internal import RaftWire

// The tests of `raftsim --defects --verdict`, which compare what `raftctl check` says with the
// `ServiceHistory`.
extension SimulatedOperator {
    /// Checks the verdict about once a second for the rest of the run, sometimes with lost replies.
    mutating func monitorVerdict(of file: ClusterConfiguration) {
        let view = fetchView(of: file, isLossy: generator.oneIn(4))
        verifyCheckFailsDuringOutage(view)
        verifySuccessorsHaveNotFailed(view)
        cluster.schedule(
            after: generator.number(in: 10_000...2_000_000),
            Self.makeAction { $0.monitorVerdict(of: file) })
    }

    private mutating func verifyCheckFailsDuringOutage(_ view: ClusterView) {
        let failures = cluster.serviceHistory.failuresInARow(at: now)
        let isDown = cluster.serviceHistory.isDownAfterFailure(at: now)
        // During a pause, `raftd` does not count the ends of a unit, which may be the operator's work.
        let areEndsCounted =
            cluster.guardPlan.service != .units || view.leaderReport?.isPaused != true
        guard (failures >= 2 && areEndsCounted) || isDown else { return }
        let verdict = view.verdict
        guard verdict.passesCheck else { return cluster.statistics[.badVerdicts] += 1 }
        let truth = isDown ? "while the service is down" : "after \(failures) failed runs in a row"
        cluster.reportViolation("raftctl check passes \(truth): \(verdict.summary)")
    }

    private mutating func verifySuccessorsHaveNotFailed(_ view: ClusterView) {
        for index in view.serviceSuccessors.map(\.id.index) {
            if cluster.serviceHistory.hasLastRunFailed(on: index, at: now) {
                cluster.reportViolation(
                    "raftctl check counts on it, although its last run failed", by: index)
            } else if peers[index].knowsProgramIsMissing, peers[index].defect == .lacksProgram {
                cluster.reportViolation(
                    "raftctl check counts on it, although its program is missing", by: index)
            }
        }
    }

    /// Repairs all machines, and checks that the verdict stops reporting an outage.
    ///
    /// Without this test, a check that always fails would keep every promise.
    mutating func verifyVerdictRecovers() {
        guard hasNoViolations, repairAllMachines() != nil else { return }
        // The probation after a crash loop lasts up to a minute, and follows a restart by systemd.
        let limit = now + 65_000_000 + settings.unitRestart.delay.microseconds
        while hasNoViolations {
            let verdict = fetchView(of: clientFile, isLossy: false).verdict
            guard verdict.severity == .outage else { return }
            if now > limit { cluster.reportViolation("the verdict after a repair is: \(verdict)") }
            cluster.run(for: .seconds(1))
        }
    }

    /// Asks every peer for its state, and returns the replies that arrive.
    mutating func fetchView(of file: ClusterConfiguration, isLossy: Bool) -> ClusterView {
        let reports = peers.indices.compactMap { fetchReport(of: $0, isLossy: isLossy) }
        return ClusterView(of: reports, in: file)
    }

    /// Asks one peer for its state, including the pieces that do not fit into the first reply.
    mutating func fetchReport(of index: Int, isLossy: Bool = false) -> StateReport? {
        guard case .state(let report)? = request(.state, from: index, isLossy: isLossy) else {
            return nil
        }
        return cluster.complete(report, of: index)
    }

    /// Sends a query to a peer, and returns the reply if the peer answers at once.
    ///
    /// If `isLossy` is true, one in ten requests and one in ten replies are lost.
    mutating func request(_ query: Query, from index: Int, isLossy: Bool) -> Reply? {
        guard peers[index].isRunning, !(isLossy && generator.oneIn(10)) else { return nil }
        cluster.lastReply = []
        cluster.sendQuery(query, to: index)
        guard !(isLossy && generator.oneIn(10)),
            let (reply, sequence) = SimulationCodec.reply(in: cluster.lastReply)
        else { return nil }
        return sequence == cluster.lastQueryNumber ? reply : nil
    }
}

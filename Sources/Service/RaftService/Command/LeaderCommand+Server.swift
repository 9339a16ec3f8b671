internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// What a peer reports if only the address moves. The service is then up while the leader holds the
// address and the user's server passes its check there.
extension LeaderCommand {
    /// Whether a pause has turned the health check off.
    var isCheckOff: Bool {
        guard isPaused, let check = settings.plan.check else { return false }
        return settings.checkScope == .leader || check.runsAsRoot
    }

    /// Whether a run holds the address, and has not been asked to give it up.
    private var isOfferingAddress: Bool { run?.state == .running || run?.state == .failingCheck }

    /// Begins or ends an outage in `raftctl history`, according to the `serverCondition`.
    ///
    /// The history ignores a report that it already has.
    func reportServerCondition<Machine>(to peer: inout RaftServer<Machine>, at now: Instant) {
        guard settings.checkScope == .all, isOfferingAddress, let term = run?.term else { return }
        switch serverCondition {
        case .passing: peer.report(.started(in: term, at: now))
        case .unknown: if isCheckOff { peer.report(.started(in: term, at: now)) }
        case .failing(let since, let count, _):
            guard count >= failureLimit else { return }
            peer.report(.ended(.failed, in: term, at: now, firstFailedCheck: since))
        }
    }

    /// Adds the kind of setup and the `serverCondition` to a report for clients.
    func addServerCondition(to report: inout CommandReport, at now: Instant) {
        report.isAddressOnly = settings.plan.service == .nothing
        if report.isAddressOnly { report.check = checkState }
        switch serverCondition {
        case .unknown: if machineHealthCheck != nil { report.isUnchecked = true }
        case .passing(let since):
            // After `resume`, `wait --ready` must not rely on a pass from before the operator's work.
            report.isUnchecked = !isPaused && machineHealthCheck?.result == nil
            if isOfferingAddress { report.timeInState = min(report.timeInState, now - since) }
        case .failing(let since, _, let error):
            report.isUnchecked = false
            // Without a guard, the error is old, and the missing guard matters more.
            if run == nil, machineHealthCheck != nil { report.reason = error }
            guard let run, isOfferingAddress else { return }
            report.state = .failingCheck
            report.reason = error
            report.timeInState = now - max(since, run.startOrderTime)
        }
    }

    private var checkState: CommandReport.CheckState? {
        if isCheckOff { return .off }
        switch serverCondition {
        case .passing: return .passing
        case .failing: return .failing
        case .unknown where settings.checkScope == .all:
            return machineHealthCheck == nil ? nil : .pending
        case .unknown:
            guard settings.plan.check != nil, let run else { return nil }
            if run.checkFailure != nil { return .failing }
            return run.hasCurrentCheckPass ? .passing : .pending
        }
    }

    func addServerMetrics(to text: inout PrometheusText) {
        guard serverCondition != .unknown else { return }
        text.addGauge(
            "raft_check_passing", "Whether the check of --check-on all passes on this machine.",
            serverCondition.isFailing ? "0" : "1")
    }
}

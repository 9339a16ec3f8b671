internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

// What "up" and "down" mean in `raftctl history`, for an address, a unit and a command alike.
extension LeaderCommand {
    /// Tells the peer what the clients get from the current run.
    ///
    /// Repeating that changes nothing.
    func reportAvailability<Machine>(
        to peer: inout RaftServer<Machine>, _ system: SystemState, at now: Instant
    ) {
        guard let run, !run.isStandby else { return }
        if run.isStopping, phaseStartTime < noticeTime(of: run) {
            let cause = system == .stopping ? .shutdown : peer.causeOfStop
            reportDown(cause, since: phaseStartTime, to: &peer, at: now)
        } else if now >= noticeTime(of: run) {
            reportDown(.lease, since: now, to: &peer, at: now)
        } else if !isRunning {
            guard run.isLeaseConfirmed || run.hasUnitCrashed else { return }
            let cause: Outage.Cause = workPause == .leftStopped ? .paused : .ended
            reportDown(run.hasUnitCrashed ? .failed : cause, since: now, to: &peer, at: now)
        } else if check.showsOutage {
            let cause: Outage.Cause = isPaused ? .paused : .check
            reportDown(system == .stopping ? .shutdown : cause, since: now, to: &peer, at: now)
        } else if let start = run.activeSince {
            let availability = check.availability(
                ofRunActiveSince: start, isProven: history.health.isProven)
            peer.report(.run(availability, in: run.term, at: now))
        }
    }

    /// Tells the peer how the current run has ended.
    func reportEnd<Machine>(
        as outcome: RunOutcome, _ end: CommandEnd? = nil, to peer: inout RaftServer<Machine>,
        at now: Instant
    ) {
        guard let run, !run.isStandby else { return }
        let isCleanExit = outcome == .crashed && end?.isClean == true
        if isCleanExit, settings.plan.service == .command, settings.plan.check == nil {
            return peer.report(.run(.resting, in: run.term, at: now))
        }
        // The wait for a silent systemd began when the units were found empty.
        let start = outcome == .systemdSilent ? phaseStartTime : now
        reportDown(
            outcome.consequences.outage, since: start, isCleanExit: isCleanExit, to: &peer, at: now)
    }

    private func reportDown<Machine>(
        _ cause: Outage.Cause, since end: Instant, isCleanExit: Bool = false,
        to peer: inout RaftServer<Machine>,
        at now: Instant
    ) {
        guard let run else { return }
        // If the machine was frozen, `raftd` notices the end long after the lease has run out.
        let start = min(end, noticeTime(of: run)).orEarlier(check.failureStart)
        let availability = RunAvailability.down(
            cause == .check && check.wasLastFailureTimeout ? .checkTimeout : cause,
            since: max(start, run.startOrderTime), isFromFailedCheck: check.failureStart != nil,
            isCleanExit: isCleanExit)
        peer.report(.run(availability, in: run.term, at: now))
    }
}

package import Raft
internal import RaftClient
internal import RaftWire

// The phases that `--to` and `--monitor` add after the proof.
extension ServiceMove {
    /// How long `--monitor` does without a leader, which is longer than any election timeout.
    private static let leaderLossTimeout = Duration.seconds(5)

    /// How often the peer that is being tried or watched is asked not to hand over to a preferred peer.
    private static let stayInterval = Duration.seconds(2)

    /// The peer whose loss would undo the drain at present, if there is one.
    package var watchedPeer: NodeID? {
        switch (phase, goal) {
        case (.draining(let host), _), (.monitoring(let host), _),
            (.proving, .drainTo(let host, _)):
            host
        default: nil
        }
    }

    mutating func drainAfterProof(on host: NodeID, _ view: ClusterView, at now: Instant)
        -> Decision
    {
        if hasFailedSinceProof { return giveUp(.failed) }
        guard !isInterrupted else { return giveUp(.interrupted) }
        // Even without `--monitor`, one more view has to show that the service is still there.
        return requestDrains(view, at: now) ?? .enter(.monitoring(host))
    }

    private var hasFailedSinceProof: Bool {
        guard let proof else { return false }
        return !failedRuns.dropFirst(proof.failures).allSatisfy(isCleanExitAfterWatch)
    }

    /// Returns whether the watched run has outlasted `--monitor`, and has then exited with 0.
    ///
    /// A worker that exits every four minutes, and is checked every five, never reaches a regular
    /// check. If it is restarted on the same peer, the first check of its next run decides. Under
    /// `--on-exit resign`, no check can follow there, so the exit itself counts as a success.
    private func isCleanExitAfterWatch(_ run: FailedRun) -> Bool {
        guard phase == .monitoring(run.peer), let monitoringTime else { return false }
        return run.isCleanExit && run.time >= phaseStart + monitoringTime
    }

    /// Watches the proven service on `host` until it is seen to outlast the time of `--monitor`.
    mutating func monitor(_ host: NodeID, _ view: ClusterView, at now: Instant) -> Decision {
        if hasFailedSinceProof { return giveUp(.failed) }
        if view.isLed(byOtherThan: host) {
            let hasWorkerFinished = failedRuns.contains(where: isCleanExitAfterWatch)
            return hasWorkerFinished ? finish(.proven) : giveUp(.displaced)
        }
        // If `host` is lost, the drained peer may be the only one that could lead.
        if now >= lastAgreement + Self.leaderLossTimeout { return giveUp(.displaced) }
        guard !isInterrupted else { return giveUp(.interrupted) }
        guard now >= phaseStart + (monitoringTime ?? .zero) else {
            return keepService(on: host, view, at: now)
        }
        let report = view.report(of: host)
        if view.provenLeader == host, let report {
            return hasOutlastedWatch(report) ? finish(.proven) : awaitCheck(on: host, view, at: now)
        }
        // The guard decides a failing check within its own limits, however long those are.
        let isUndecided =
            [.failingCheck, .stopping].contains(report?.command?.state)
            && report?.isPaused == false && report?.command?.health.blocker != .stuck
        let mayWait = isUndecided || proofDeadline.allowsWaiting(after: view, at: now)
        return mayWait ? keepService(on: host, view, at: now) : giveUp(.timedOut)
    }

    /// Returns whether a proven run was seen to work at the end of `--monitor`, or after it.
    private func hasOutlastedWatch(_ host: StateReport) -> Bool {
        guard let monitoringTime, let age = host.command?.health.timeSinceSeenWorking else {
            return true
        }
        return previousStepTime - age >= phaseStart + monitoringTime
    }

    /// Waits for the next health check, which the guard runs within one interval.
    ///
    /// The service has met `--timeout`, so neither that option nor the interval may undo the drain
    /// now. The usual deadline begins again for a run that stops being proven without a failure, as
    /// a periodic worker does between two periods.
    private mutating func awaitCheck(on host: NodeID, _ view: ClusterView, at now: Instant)
        -> Decision
    {
        isAwaitingCheck = true
        let usualTimeouts = Timeouts(handOver: timeouts.handOver, isExplicit: false)
        proofDeadline = ProofDeadline(usualTimeouts, from: now)
        return keepService(on: host, view, at: now)
    }

    /// Waits, and meanwhile keeps asking `host` not to hand over to a preferred peer.
    ///
    /// A silent host is not asked, because the wait for its reply would delay the next view.
    mutating func keepService(on host: NodeID, _ view: ClusterView, at now: Instant) -> Decision {
        guard now >= nextStayRequest, view.report(of: host) != nil else { return .act(.wait) }
        nextStayRequest = now + Self.stayInterval
        return .act(.send(.stay(on: host), to: host))
    }
}

extension ClusterView {
    func isLed(byOtherThan peer: NodeID) -> Bool {
        leaderReport.map { $0.id != peer } ?? false
    }
}

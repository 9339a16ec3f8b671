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

    private var hasFailedSinceProof: Bool { proof.map { failedRuns.count > $0.failures } ?? false }

    /// Watches the proven service on `host` until the time of `--monitor` is over.
    mutating func monitor(_ host: NodeID, _ view: ClusterView, at now: Instant) -> Decision {
        if hasFailedSinceProof { return giveUp(.failed) }
        // If `host` is lost, the drained peer may be the only one that could lead.
        if view.isLed(byOtherThan: host) || now >= lastAgreement + Self.leaderLossTimeout {
            return giveUp(.displaced)
        }
        guard !isInterrupted else { return giveUp(.interrupted) }
        guard now >= phaseStart + (monitoringTime ?? .zero) else {
            return keepService(on: host, view, at: now)
        }
        if view.provenLeader == host { return finish(.proven) }
        // The guard decides a failing check within its own limits, however long those are.
        let report = view.report(of: host)
        let isUndecided =
            [.failingCheck, .stopping].contains(report?.command?.state)
            && report?.isPaused == false && report?.command?.health.blocker != .stuck
        let mayWait = isUndecided || proofDeadline.allowsWaiting(after: view, at: now)
        return mayWait ? keepService(on: host, view, at: now) : giveUp(.timedOut)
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

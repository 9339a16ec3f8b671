internal import Raft
internal import RaftClient
internal import RaftWire

// The phases of a move that has been given up.
extension ServiceMove {
    /// How long an undrain is repeated, however short `--timeout` is.
    private static let undrainTimeout = Duration.seconds(10)

    /// Undrains the peers that this command has drained, so that the service is free to return.
    mutating func liftDrains(_ outcome: MoveOutcome, at now: Instant) -> Decision {
        var outcome = outcome
        outcome.undrainedByOthers = drains.liftedByOthers
        let toLift = ownDrains.filter { !outcome.undrainedByOthers.contains($0) }
        outcome.undrained = toLift.filter(confirmedPeers.contains)
        outcome.stillDrained = toLift.filter { !confirmedPeers.contains($0) }
        if let next = outcome.stillDrained.first, now < phaseStart + Self.undrainTimeout {
            return .act(.send(.undrain, to: next))
        }
        guard let origin, wantsServiceBack(after: outcome.ending),
            !(earlierDrains + outcome.stillDrained).contains(origin)
        else { return .enter(.finished(outcome)) }
        failuresBeforeReturn = tally.count(on: origin)
        return .enter(.returning(outcome, to: origin))
    }

    private func wantsServiceBack(after ending: MoveOutcome.Ending) -> Bool {
        switch ending {
        case .failed, .displaced, .timedOut: true
        case .interrupted: !failedRuns.isEmpty
        case .proven, .starting, .blocked, .unreachable, .refused, .notHandedOver, .paused: false
        }
    }

    /// Returns whether a proven run on a third machine is not good enough.
    ///
    /// `--to` promises that the service comes back. With `--monitor`, suppose that a version goes
    /// bad on peer 2 after its proof. Peer 3 may have the same version, so a proof there means little.
    private func insistsOnReturn(after ending: MoveOutcome.Ending) -> Bool {
        goal.isDrain && (goal.target != nil || monitoringTime != nil)
            && [.failed, .displaced].contains(ending)
    }

    /// Transfers the leadership back to `origin`, and waits until the service is proven again.
    mutating func bringBack(
        to origin: NodeID, _ outcome: MoveOutcome, _ view: ClusterView, at now: Instant
    ) -> Decision {
        var outcome = outcome
        outcome.restoredOn = view.provenLeader
        let hasFailedAtOrigin = tally.count(on: origin) > failuresBeforeReturn
        // The end of a drain's time says nothing against the run that is starting just then.
        let sparesRun =
            outcome.ending == .timedOut && goal.target == nil
            && isStartingAtDestination(view)
        let isRestored =
            outcome.restoredOn.map { $0 == origin || !insistsOnReturn(after: outcome.ending) }
            ?? false
        guard !isRestored, !hasFailedAtOrigin, !sparesRun,
            proofDeadline.allowsWaiting(after: view, at: now)
        else { return .enter(.finished(outcome)) }
        let isOriginWarming = view.report(of: origin)?.command?.health.takeover == .warming
        switch view.leaderReport?.id {
        case nil: return .act(.wait)
        // After a signal, the command exits without waiting for the service to start.
        case origin: return isInterrupted ? .enter(.finished(outcome)) : .act(.wait)
        // An untried run elsewhere is a better bet than a standby that has yet to warm up.
        case let leader? where isOriginWarming && tally.count(on: leader) == 0: return .act(.wait)
        // The leader refuses until it has learned of the undrain, so the request is repeated.
        case let leader?: return .act(.send(.transfer(to: origin), to: leader))
        }
    }
}

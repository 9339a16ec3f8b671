internal import Raft

// No release sends a code for every problem, so some of them show only in that the report has a
// `reason`. This file is the one place that draws conclusions from that.
extension CommandReport {
    /// Why the service does not work on a peer.
    package enum Problem: Hashable, Sendable {
        /// Something is in the service's way, such as an old process that cannot be killed.
        case obstructed
        /// The service has been started again after several failed runs, and is not proven yet.
        case failsRepeatedly
        /// The last run has ended on its own, or has failed its health check.
        case exited
        case cannotStart
        case failsCheck
    }

    /// Why the service does not work on this peer, or `nil` if nothing is wrong with it.
    package var problem: Problem? {
        switch state {
        case .backingOff: .exited
        case .cannotStart: .cannotStart
        case .failingCheck: .failsCheck
        case .idle, .starting, .running, .stopping:
            if reason != nil {
                .obstructed
            } else if isRetryingAfterFailures {
                .failsRepeatedly
            } else {
                nil
            }
        }
    }

    /// Whether only the address moves, and the ``problem`` is that the user's server fails its check.
    package var isServerFailing: Bool {
        guard isAddressOnly, !isUnfit, !isProblemLostGuard, problem != .cannotStart,
            check != .passing
        else { return false }
        let wasStoppedByCheck = failedCheck && (problem == .exited || problem == .failsRepeatedly)
        return check == .failing || problem == .failsCheck || wasStoppedByCheck
    }

    /// Whether the ``problem`` is that the guard process has died, and not the service itself.
    package var isProblemLostGuard: Bool {
        switch problem {
        case .exited: hasLostGuard
        // Without a streak on this peer, the failed runs may be those of other machines.
        case .failsRepeatedly: hasLostGuard && failures != nil
        case nil, .obstructed, .cannotStart, .failsCheck: false
        }
    }

    /// Whether the current run follows several failed ones, on any machines, and is not proven yet.
    package var isRetryingAfterFailures: Bool {
        (state == .starting || state == .running) && (failures != nil || health.isFailingRepeatedly)
    }

    /// Whether the peer cannot take over yet, and waiting will not help, because its standby fails.
    package var isWarmUpFailing: Bool {
        // The error of the check is about the last run, and not about the standby.
        let isCheckError = problem == .exited && failedCheck
        return (standby == .warming || health.readiness == .warming) && reason != nil
            && !isCheckError
    }
}

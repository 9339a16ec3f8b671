internal import Raft

extension ServiceHealth {
    /// Derives the health from the other fields, for a reply that was shortened and has lost it.
    init(derivedFrom report: CommandReport) {
        self.init()
        blocker = Blocker(derivedFrom: report)
        if report.standby == .warming { readiness = .warming }
        let isWaitingStandby = report.standby == .warming || report.standby == .ready
        let hasExited = report.state == .backingOff && (report.exits > 0 || report.failedCheck)
        if hasExited || report.failing == .run { failure = .init(.run) }

        // Neither a failed start nor the check of `--check-on all` counts as an exit.
        let failsCheck = report.state == .failingCheck && report.failing == .check
        failedRuns = report.exits + (failsCheck || report.state == .cannotStart ? 1 : 0)

        let hasOldProcess = report.state == .idle && report.reason != nil
        hasLeftovers = report.cleanupFailure != nil || hasOldProcess

        // The report does not say whether there is a health check, so the longer trial applies.
        isProven =
            report.state == .running && report.timeInState >= Self.trialWithoutCheck
            && !isWaitingStandby && !report.isUnchecked && report.failures == nil
            && report.failing == nil
    }
}

extension ServiceHealth.Blocker {
    fileprivate init?(derivedFrom report: CommandReport) {
        if report.isUnfit {
            self = .network
        } else if report.failing == .stuck {
            self = .stuck
        } else if report.failing == .check {
            self = .check
        } else if report.state == .cannotStart {
            // The report does not tell a missing program from a failed start.
            self = .program
        } else {
            return nil
        }
    }
}

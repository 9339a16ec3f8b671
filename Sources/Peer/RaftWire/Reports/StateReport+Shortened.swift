internal import Raft

// What a peer keeps of a report that is too long for its reply, and what a client may conclude from
// such a report. `raftctl` relies on one only if it has twice failed to get the pieces.
extension StateReport {
    /// The shortened forms of this report, longest first.
    package var shortenedForms: [StateReport] { [withoutDetails, core, minimum] }

    /// The report with each error message cut to 120 characters, and without hints for display.
    private var withoutDetails: StateReport {
        var short = self
        short.isShortened = true
        short.electionTimer = nil
        short.blockedFailbacks = []
        short.reloadError = reloadError.map { String($0.prefix(120)) }
        short.command?.error = command?.error.map {
            ServiceError(String($0.summary.prefix(120)), checkOutput: $0.checkOutput)
        }
        short.command?.uncountedCheckError = nil
        short.command?.unitFailure = nil
        short.command?.startDoubt = nil
        short.command?.pathThatExposesRoot = nil
        return short
    }

    /// What decides whether the peer can be relied on, and whether its service runs or is stopping.
    ///
    /// A peer that asks another for its state reads only one short reply, and needs this much.
    private var core: StateReport {
        var short = minimum
        short.configuration = configuration
        short.hasLostLeader = hasLostLeader
        short.silentMembers = silentMembers
        short.replayingPeers = replayingPeers
        short.stateMachineFault = stateMachineFault
        short.catchUp = catchUp
        short.priority = priority
        short.isChangingMembers = isChangingMembers
        // A long list would crowd out everything else.
        short.members = members.count > 9 ? [] : members
        short.command = command?.core
        return short
    }

    /// What every reply has.
    private var minimum: StateReport {
        var short = StateReport(
            id: id, role: role, term: term, leader: leader, votedFor: votedFor,
            commitIndex: commitIndex, lastLog: lastLog, lease: lease, mayVote: mayVote,
            configuration: configuration)
        short.isShortened = true
        short.configuration?.membershipHeader = nil
        short.holdsLease = holdsLease
        short.isDrained = isDrained
        short.isPaused = isPaused
        short.isDiskFull = isDiskFull
        short.isDiskHung = isDiskHung
        short.diskFault = diskFault
        return short
    }

    /// Whether the report proves that the peer has no key.
    package var lacksKey: Bool { key == nil && !isShortened }

    /// Whether the report proves that the peer has no disk id.
    package var lacksDiskID: Bool { configuration?.membershipHeader == nil && !isShortened }

    /// Whether the report proves that the peer has no service.
    ///
    /// A library's peer never has a `command`, and may have no work at all. It sends no `version`.
    package var lacksCommand: Bool { command == nil && version != nil && !isShortened }

    /// Whether the peer may have a service, although the report has no ``command``.
    package var mayHideCommand: Bool { command == nil && isShortened }

    /// The peer's `bootstrap` setting, or `nil` if the report may have lost it.
    package var knownBootstrapSetting: Bool? { isShortened ? nil : mayBootstrap }

    /// Whether the peer names a leader in which it no longer believes.
    package var hasGivenUpOnLeader: Bool {
        hasLostLeader || silentMembers.contains { $0 == leader }
    }
}

extension CommandReport {
    fileprivate var core: CommandReport {
        var short = CommandReport(
            state: state, processID: processID, timeInState: timeInState, exits: exits,
            lastStatus: lastStatus)
        short.failing = failing
        short.standby = standby
        short.isUnchecked = isUnchecked
        short.isUnfit = isUnfit
        short.failures = failures
        short.failedCheck = failedCheck
        short.cleanupFailure = cleanupFailure
        short.mayBeDown = mayBeDown
        short.addresses = addresses
        short.holdsAddresses = holdsAddresses
        return short
    }
}

extension ServiceHealth {
    /// Derives the health from the other fields, because the `core` of a report omits it.
    ///
    /// A blank health would make a peer whose service cannot start look ready to take over.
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

internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// Records how each run of the service has ended, and decides whether the peer restarts the
/// service, resigns or exits.
///
/// `LeaderCommand` passes every exit and every failed start to this type. The result is a
/// `FailureReaction`, which normally follows the `--on-exit` policy. Each failure also starts a
/// backoff that doubles from 100 ms to 10 s, so that a broken service is not restarted in a tight
/// loop.
///
/// The counters and the last exit status appear in `raftctl state` and in the metrics.
struct CommandExitTracker: Hashable, Sendable {
    private let settings: CommandSettings

    /// How often the service has failed, by exiting unexpectedly, crashing or failing its health
    /// check.
    private(set) var exits: UInt64 = 0

    /// How many of the `exits` happened while the service was a standby, running ahead of time
    /// without a lease.
    private(set) var standbyExits: UInt64 = 0
    /// Whether the last run was still a standby, without a lease, when it ended.
    private(set) var wasLastRunStandby = false

    /// The recent failures of the service on this peer, and the backoff before its next start.
    var failures = WorkFailureTracker()

    /// The service's last exit status, in the form that a shell reports.
    ///
    /// It is `nil` if no run has ended yet, or if the last run never started a process.
    private(set) var lastStatus: UInt32?

    /// Whether the last run was stopped because its health check failed.
    private(set) var hasFailedCheck = false

    /// A hint for the operator about why the last run ended, such as that the service went into the
    /// background.
    ///
    /// It is `nil` if there is nothing to add to the exit status.
    private(set) var advice: String?

    /// How a systemd unit ended the last run, or `nil` if the run ended in another way.
    private(set) var unitFailure: UnitFailure?

    /// The term in which the last run was stopped because its lease was not renewed in time.
    ///
    /// It is `nil` if the run ended for another reason. One late renewal counts as an accident, so
    /// the service restarts at once. If the next run in the same term loses its lease too, the
    /// restart is delayed.
    private var lateRenewalTerm: Term?

    /// When systemd last restarted a crashed unit of the current run.
    ///
    /// It is `nil` if no unit has crashed during this run.
    private var lastCrashTime: Instant?

    /// The start failure that was logged last, which is kept so that retries do not log the same
    /// failure again.
    private var loggedFailure: StartFailure?

    /// What the peer does after its service has failed or could not be started.
    enum FailureReaction: Hashable, Sendable {
        /// Keep leading, and start the service again after this backoff.
        case restart(after: Duration)
        /// Hand leadership over to another peer.
        case resign
        /// Hand leadership over, and exit `raftd` with this status.
        case exit(status: Int32)
    }

    init(_ settings: CommandSettings) { self.settings = settings }

    /// Records the end of a run, logs it, and returns what the peer should do next.
    ///
    /// Returns `nil` if the service may start again at once. That is the case after a stop that
    /// `raftd` ordered. It is also the case after an expired lease, unless the previous run in this
    /// term ended in the same way.
    mutating func recordEndOfRun(
        _ run: CommandRun, _ end: CommandEnd, _ policy: CommandSettings.ExitPolicy,
        _ step: inout ServiceStep
    ) -> FailureReaction? {
        let length = step.now - run.startOrderTime
        // A run that has never passed its health check is not healthy, however long it lasted.
        // A standby is exempt from that rule.
        let mayCountAsHealthy = settings.plan.check == nil || run.hasPassedCheck || run.isStandby
        if mayCountAsHealthy { failures.resetIfHealthy(afterRunOf: uptime(of: run, at: step.now)) }
        lastCrashTime = nil
        let exitsBefore = exits
        let failureReaction =
            run.isStopping
            ? nil : decideFailureReaction(to: end, in: run.term, policy, at: step.now)
        failures.recordRun(lasting: length, hasFailed: exits > exitsBefore)
        wasLastRunStandby = run.isStandby
        if wasLastRunStandby { standbyExits += exits - exitsBefore }
        lateRenewalTerm = end.reason == .lease ? run.term : nil
        // A retry that was stopped early says nothing about the service, so clients keep seeing how
        // the previous run failed.
        if failureReaction != nil || run.previousFailureTime == nil { recordOutcome(end) }
        loggedFailure = nil
        // If there is only a floating address and no service, the log already says that the address
        // was removed.
        guard settings.plan.service != .nothing || end.reason != .ordered else {
            return failureReaction
        }
        step.log(.commandEnded(settings, end, then: failureReaction))
        return failureReaction
    }

    private mutating func recordOutcome(_ end: CommandEnd) {
        lastStatus = end.exit?.shellExitStatus
        hasFailedCheck = end.reason == .check
        advice =
            end.isInBackground ? "it goes into the background; start it in the foreground" : nil
        if !end.cause.isEmpty { advice = "it \(end.cause)" }
        unitFailure = end.unit.map {
            UnitFailure(unit: $0.name, event: $0.isPlainExit ? nil : $0.event)
        }
    }

    /// Returns how long the service has been up, counted from its start order or from the last
    /// crash of one of its units.
    func uptime(of run: CommandRun, at now: Instant) -> Duration {
        now - (lastCrashTime ?? run.startOrderTime)
    }

    /// Counts the crash of a unit that systemd restarts by itself.
    ///
    /// The service stays on this peer, but after two such crashes in a row it is reported as one
    /// that "keeps failing".
    mutating func countCrash(_ end: CommandEnd, in run: CommandRun, _ step: inout ServiceStep) {
        failures.countCrash(after: uptime(of: run, at: step.now), at: step.now)
        lastCrashTime = step.now
        exits += 1
        lastStatus = end.exit?.shellExitStatus
        hasFailedCheck = false
        step.log(.commandEnded(settings, end, then: nil))
    }

    /// Decides how the peer reacts when the service ends without an order from `raftd`.
    ///
    /// Starts the backoff if one is needed.
    private mutating func decideFailureReaction(
        to end: CommandEnd, in term: Term, _ policy: CommandSettings.ExitPolicy, at now: Instant
    ) -> FailureReaction? {
        switch end.reason {
        case .itself, .check:
            exits += 1
            return beginBackoff(
                policy, after: .init(.run, in: term), status: end.daemonExitStatus, at: now)
        // The problem lies with the machine, so restarting the service here would not help.
        case .address, .shutdown:
            return beginBackoff(.resign, after: .init(.run, in: term), status: 0, at: now)
        case .lease where lateRenewalTerm == term:
            // The problem lies with the network and not with the service, so the backoff does not
            // grow.
            failures.backoffEnd = now + WorkFailureTracker.backoffRange.lowerBound
            return .restart(after: WorkFailureTracker.backoffRange.lowerBound)
        case .lease, .ordered: return nil
        }
    }

    /// Records that the service could not be started, and returns what the peer should do next.
    ///
    /// A failed start is handled like an exit with status 127. Returns `nil` if `raftd` had already
    /// ordered the run to stop.
    mutating func recordStartFailure(
        _ failure: StartFailure, in term: Term, wasStopping: Bool, _ step: inout ServiceStep
    ) -> FailureReaction? {
        if failure != loggedFailure { step.log(.commandCannotStart(settings.name, failure)) }
        loggedFailure = wasStopping ? nil : failure
        let policy = settings.isStandby ? .restart : settings.exitPolicy
        let failureReaction = beginBackoff(
            policy, after: .init(.start, in: term), status: 127, at: step.now)
        return wasStopping ? nil : failureReaction
    }

    /// Starts the backoff after a failure, and returns the reaction that the exit policy calls for.
    private mutating func beginBackoff(
        _ policy: CommandSettings.ExitPolicy, after failure: Fitness.ServiceFailure, status: UInt32,
        at now: Instant
    ) -> FailureReaction {
        // A waiting standby has term zero, and no leadership to hand over.
        let handsOver = policy == .resign || failure.reason == .start
        failures.beginBackoff(handsOver: handsOver && failure.term != .zero, at: now)
        return switch policy {
        case .restart: .restart(after: failures.backoffEnd - now)
        case .resign: .resign
        case .exit: .exit(status: Int32(clamping: status))
        }
    }
}

extension CommandEnd {
    /// The exit status that `raftd` takes over from the service under `--on-exit exit`.
    ///
    /// A service that is stopped for failing its health check may still exit with status 0. `raftd`
    /// then exits with status 1, because a service manager would otherwise not restart it.
    fileprivate var daemonExitStatus: UInt32 {
        let status = exit?.shellExitStatus ?? 1
        return reason == .check ? max(status, 1) : status
    }
}

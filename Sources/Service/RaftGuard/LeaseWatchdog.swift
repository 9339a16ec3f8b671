internal import Raft

/// Tracks the deadlines that the guard process must meet, so that `raftd` can step in if the guard
/// hangs.
///
/// A guard that is suspended, for example by a debugger or SIGSTOP, carries out no orders and sends
/// no reports. But `raftd` knows from its own orders when the lease or the time to stop runs out.
/// If the guard has not reported the end of the service by then, `raftd` kills the service itself.
///
/// Suppose that peer 1 is cut off from the other peers while its guard is suspended, and that its
/// lease expires at 1,000 ms. The guard should have killed the service at 990 ms. Since no report
/// arrives, `raftd` kills the service at 995 ms, and again every millisecond. At 1,495 ms, it
/// replaces the silent guard. Without this watchdog, the service would keep running on peer 1 after
/// peer 2 has started it.
struct LeaseWatchdog: Hashable, Sendable {
    private enum Phase: Hashable {
        /// The guard has been started, and must report that it is ready by `readyBy`.
        case starting(readyBy: Instant)
        /// The service has not been started, or its last run has ended.
        case idle
        /// `raftd` has ordered the command to run as a standby, without a lease.
        ///
        /// The guard must confirm the start by `startBy`. `stopBy` is `nil` unless a stop has been
        /// ordered.
        case standingBy(stopBy: Instant?, startBy: Instant?)
        /// `raftd` has ordered the service to run under a lease.
        ///
        /// The guard must confirm the start by `startBy`, which is `nil` once it has done so.
        /// `stopBy` is `nil` unless a stop has been ordered.
        case active(leaseUntil: Instant, stopBy: Instant?, startBy: Instant?)
        /// The service has ended, and its cleanup must finish by `limit`.
        case cleaning(leaseUntil: Instant, limit: Instant)
        /// The guard has missed its deadline for ending the service or its cleanup.
        ///
        /// `since` is when `raftd` noticed this, and `lastKill` is when `raftd` last killed the
        /// processes itself.
        case overdue(since: Instant, leaseUntil: Instant, lastKill: Instant)
    }

    private var phase: Phase

    /// The deadline for the guard's next renewal of the floating addresses.
    ///
    /// The value is `nil` if the guard does not hold them.
    private var renewalDeadline: Instant?
    private let renewalTimeout: Duration

    /// How long the guard may overrun the deadline of a stop, after which it removes the addresses.
    private let stopTolerance: Duration

    /// What `raftd` has to do about a guard that may have missed a deadline.
    enum Action: Hashable {
        case nothing
        /// Kill the processes that the guard has started.
        case killCommand
        /// Kill the guard and the processes that it has started, and start a new guard.
        case replaceGuard
    }

    /// The margin before the end of the lease at which `raftd` kills the service itself, if the
    /// guard has not done so.
    static let margin = Duration.milliseconds(5)

    /// How long the guard may overrun the deadline of a stop or a cleanup before `raftd` steps in.
    static let deadlineTolerance = Duration.milliseconds(100)

    /// How long the guard may take to become ready or to start the service.
    ///
    /// A guard that takes longer is replaced. Otherwise a leader would keep extending the lease of
    /// a service that is not running.
    ///
    /// A new guard gets extra time if it first has to run its predecessor's cleanup.
    static let startTimeout = Duration.seconds(5)

    /// How long the guard may stay silent after a missed deadline before `raftd` replaces it.
    static let silenceTimeout = Duration.milliseconds(500)

    /// How often `raftd` repeats the kill of the guard's processes once the lease has run out.
    ///
    /// A single attempt may miss a process that is forking, or its new child.
    static let killInterval = Duration.milliseconds(1)

    /// Creates a watchdog for a guard that has just started.
    ///
    /// If `isCleaningUp` is true, the guard gets extra time to run a cleanup before it must be
    /// ready.
    init(_ plan: GuardPlan, at now: Instant, isCleaningUp: Bool = false) {
        renewalTimeout = plan.renewalTimeout
        stopTolerance = Self.deadlineTolerance + plan.extraRemovalTime
        let cleanup = isCleaningUp ? GuardPlan.cleanupTimeout : .zero
        phase = .starting(readyBy: now + cleanup + Self.startTimeout)
    }

    /// Whether `raftd` may order a start, because the guard is ready and the previous run of the
    /// service has ended.
    var isIdle: Bool { phase == .idle }

    /// Whether the guard has been ordered to run a standby, which `raftd` may then put under a
    /// lease.
    var isStandingBy: Bool { if case .standingBy = phase { true } else { false } }

    /// Updates the deadlines for an order that `raftd` sends to the guard.
    mutating func recordOrder(_ order: GuardOrder, at now: Instant) {
        switch (order, phase) {
        case (.standBy, .idle): phase = .standingBy(stopBy: nil, startBy: now + Self.startTimeout)
        case (.stop(let limit), .standingBy(let stopBy, let startBy)):
            phase = .standingBy(stopBy: min(limit, stopBy ?? limit), startBy: startBy)
        case (.start(_, let until), .idle), (.lead(_, let until), .standingBy):
            phase = .active(leaseUntil: until, stopBy: nil, startBy: now + Self.startTimeout)
        case (.extend(let until), .active(let lease, let stopBy, let startBy)):
            phase = .active(leaseUntil: max(lease, until), stopBy: stopBy, startBy: startBy)
        case (.extend(let until), .cleaning(let lease, let limit)):
            phase = .cleaning(leaseUntil: max(lease, until), limit: limit)
        case (.extend(let until), .overdue(let since, let lease, let killed))
        where now < lease - Self.margin:
            phase = .overdue(since: since, leaseUntil: max(lease, until), lastKill: killed)
        case (.stop(let limit), .active(let lease, let stopBy, let startBy)):
            phase = .active(
                leaseUntil: lease, stopBy: min(limit, stopBy ?? limit), startBy: startBy)
        case (.cleanUp, .idle):
            // The retry of a cleanup has no lease, so only the cleanup's timeout limits it.
            let limit = now + GuardPlan.cleanupTimeout + Self.deadlineTolerance
            phase = .cleaning(leaseUntil: limit + Self.margin, limit: limit)
        case (.start, _), (.extend, _), (.stop, _), (.cleanUp, _), (.lastWill, _), (.quit, _),
            (.standBy, _), (.lead, _), (.checkMachine, _), (.pause, _), (.releaseAddress, _),
            (.announceAddress, _), (.keepFullGracePeriod, _):
            break
        }
    }

    /// Updates the deadlines for a report that the guard has sent.
    mutating func recordReport(_ report: GuardReport, at now: Instant) {
        switch (report, phase) {
        case (.address(let isHeld), _):
            renewalDeadline = isHeld ? now + renewalTimeout : nil
        case (.cleanupRetryEnded, .standingBy): break
        case (.started, .standingBy(let stopBy, _)):
            phase = .standingBy(stopBy: stopBy, startBy: nil)
        case (.ended, _), (.cannotStart, _), (.ready, _), (.cleanupRetryEnded, _): phase = .idle
        case (.started, .active(let lease, let stopBy, _)),
            (.activating, .active(let lease, let stopBy, _)):
            phase = .active(leaseUntil: lease, stopBy: stopBy, startBy: nil)
        case (.cleaning, .active(let lease, _, _)), (.cleaning, .overdue(_, let lease, _)):
            phase = .cleaning(
                leaseUntil: lease, limit: now + GuardPlan.cleanupTimeout + Self.deadlineTolerance)
        case (.started, _), (.cleaning, _), (.cannotEnd, _), (.lingers, _), (.suspended, _),
            (.checked, _), (.cleanupFailed, _), (.activating, _), (.deactivating, _), (.crashed, _),
            (.workMayRemain, _), (.systemd, _), (.mainProcessEnded, _), (.checkFailed, _),
            (.checkIgnored, _), (.checkPassed, _), (.addressesExpired, _), (.operatorStop, _):
            break
        }
    }

    /// When `raftd` has to step in unless the guard sends a report first.
    ///
    /// The value is `nil` if the guard has no deadline to meet.
    var deadline: Instant? { phaseDeadline?.orEarlier(renewalDeadline) ?? renewalDeadline }

    private var phaseDeadline: Instant? {
        switch phase {
        case .idle: nil
        case .starting(let readyBy): readyBy
        case .standingBy(let stopBy, let startBy):
            stopBy.map { ($0 + Self.deadlineTolerance).orEarlier(startBy) } ?? startBy
        case .active(let lease, let stopBy, let startBy):
            min(
                lease - Self.margin, stopBy.map { $0 + stopTolerance } ?? lease,
                startBy ?? lease)
        case .cleaning(let lease, let limit): min(lease - Self.margin, limit)
        case .overdue(let since, let lease, let killed):
            // While the lease lasts, one kill is enough, because the guard kills the service too.
            min(since + Self.silenceTimeout, max(lease - Self.margin, killed + Self.killInterval))
        }
    }

    /// Checks whether the guard has missed a deadline, and returns what `raftd` has to do about it.
    mutating func advance(at now: Instant) -> Action {
        guard let deadline, now >= deadline else { return .nothing }
        // A leader whose guard hangs would otherwise keep leading without its floating addresses.
        if deadline == renewalDeadline { return .replaceGuard }
        switch phase {
        case .idle: return .nothing
        case .starting: return .replaceGuard
        case .active(_, _, let startBy?) where startBy == deadline: return .replaceGuard
        case .standingBy(_, let startBy?) where startBy == deadline: return .replaceGuard
        case .standingBy: phase = .overdue(since: now, leaseUntil: .distantFuture, lastKill: now)
        case .active(let lease, _, _), .cleaning(let lease, _):
            phase = .overdue(since: now, leaseUntil: lease, lastKill: now)
        case .overdue(let since, _, _) where now >= since + Self.silenceTimeout:
            return .replaceGuard
        case .overdue(let since, let lease, _):
            phase = .overdue(since: since, leaseUntil: lease, lastKill: now)
        }
        return .killCommand
    }
}

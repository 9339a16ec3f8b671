internal import Raft

/// The times by which a guard must have acted; the daemon knows them without asking the guard.
///
/// A guard that stands still (a debugger, SIGSTOP) obeys no order and reports nothing. The daemon
/// itself knows when a lease or a grace ends. If something still runs by then, the daemon ends it.
struct LeaseWatchdog: Hashable, Sendable {
    private enum Phase: Hashable {
        /// The guard was started, and must report by this instant that it is ready.
        case starting(readyBy: Instant)
        /// No command was ordered, or the last one has ended.
        case idle
        /// A standby was ordered, which has no lease; the instants are as below.
        case standingBy(stopBy: Instant?, startBy: Instant?)
        /// A command was ordered. It must run by `startBy`, which is `nil` when it does.
        case active(leaseUntil: Instant, stopBy: Instant?, startBy: Instant?)
        /// The command has ended, and its clean-up runs.
        case cleaning(leaseUntil: Instant, limit: Instant)
        /// Everything should have ended at `since`; the daemon last killed it at `killed`.
        case overdue(since: Instant, leaseUntil: Instant, killed: Instant)
    }

    private var phase: Phase

    /// When the guard must have renewed the floating addresses; `nil` if it holds none.
    private var addressUntil: Instant?
    private let renewalLimit: Duration

    /// The next action of the daemon.
    enum Step: Hashable {
        case nothing
        /// Kill what the guard has started.
        case killCommand
        /// Kill the guard and what it has started, and start another guard.
        case replaceGuard
    }

    /// How long before the end of the lease the daemon stops relying on the guard.
    static let margin = Duration.milliseconds(5)

    /// How long after a grace, or after the time for a clean-up, the daemon stops relying on the
    /// guard.
    static let patience = Duration.milliseconds(100)

    /// How long a guard may take to get ready, apart from a clean-up, and to start a command.
    ///
    /// A guard that takes longer is replaced. Otherwise, a leader would extend the lease of a
    /// command that does not run, for as long as it leads.
    static let longestStart = Duration.seconds(5)

    /// How long a guard may be silent about an end that is overdue; after that, it is replaced.
    static let longestSilence = Duration.milliseconds(500)

    /// How often the daemon kills what the guard started, after the lease has ended.
    ///
    /// An attempt may miss a process that is starting another one, or the new process.
    static let killPause = Duration.milliseconds(1)

    /// Watches a guard that has just started, and that may have to clean up first.
    init(_ plan: GuardPlan, at now: Instant, isCleaningUp: Bool = false) {
        renewalLimit = plan.renewalLimit
        let cleanup = isCleaningUp ? GuardPlan.longestCleanup : .zero
        phase = .starting(readyBy: now + cleanup + Self.longestStart)
    }

    /// Whether the daemon may order a command: the guard is ready, and nothing is left of the last
    /// command.
    var isIdle: Bool { phase == .idle }

    /// Whether the daemon may order the command to lead.
    var isStandingBy: Bool { if case .standingBy = phase { true } else { false } }

    /// Notes an order to the guard.
    mutating func note(_ order: GuardOrder, at now: Instant) {
        switch (order, phase) {
        case (.standBy, .idle): phase = .standingBy(stopBy: nil, startBy: now + Self.longestStart)
        case (.stop(let limit), .standingBy(let stopBy, let startBy)):
            phase = .standingBy(stopBy: min(limit, stopBy ?? limit), startBy: startBy)
        case (.start(_, let until), .idle), (.lead(_, let until), .standingBy):
            phase = .active(leaseUntil: until, stopBy: nil, startBy: now + Self.longestStart)
        case (.extend(let until), .active(let lease, let stopBy, let startBy)):
            phase = .active(leaseUntil: max(lease, until), stopBy: stopBy, startBy: startBy)
        case (.extend(let until), .cleaning(let lease, let limit)):
            phase = .cleaning(leaseUntil: max(lease, until), limit: limit)
        case (.extend(let until), .overdue(let since, let lease, let killed))
        where now < lease - Self.margin:
            phase = .overdue(since: since, leaseUntil: max(lease, until), killed: killed)
        case (.stop(let limit), .active(let lease, let stopBy, let startBy)):
            phase = .active(
                leaseUntil: lease, stopBy: min(limit, stopBy ?? limit), startBy: startBy)
        case (.cleanUp, .idle):
            // A repeat has no lease, so only its own time limits it.
            let limit = now + GuardPlan.longestCleanup + Self.patience
            phase = .cleaning(leaseUntil: limit + Self.margin, limit: limit)
        case (.start, _), (.extend, _), (.stop, _), (.cleanUp, _), (.will, _), (.quit, _),
            (.standBy, _), (.lead, _), (.checkMachine, _), (.pause, _), (.releaseAddress, _),
            (.announceAddress, _), (.keepGrace, _):
            break
        }
    }

    /// Notes a report of the guard.
    mutating func note(_ report: GuardReport, at now: Instant) {
        switch (report, phase) {
        case (.address(let isHeld), _):
            addressUntil = isHeld ? now + renewalLimit : nil
        case (.repeated, .standingBy): break
        case (.started, .standingBy(let stopBy, _)):
            phase = .standingBy(stopBy: stopBy, startBy: nil)
        case (.ended, _), (.cannotStart, _), (.ready, _), (.repeated, _): phase = .idle
        case (.started, .active(let lease, let stopBy, _)),
            (.activating, .active(let lease, let stopBy, _)):
            phase = .active(leaseUntil: lease, stopBy: stopBy, startBy: nil)
        case (.cleaning, .active(let lease, _, _)), (.cleaning, .overdue(_, let lease, _)):
            phase = .cleaning(
                leaseUntil: lease, limit: now + GuardPlan.longestCleanup + Self.patience)
        case (.started, _), (.cleaning, _), (.cannotEnd, _), (.lingers, _), (.stopped, _),
            (.checked, _), (.cleanupFailed, _), (.activating, _), (.deactivating, _), (.crashed, _):
            break
        }
    }

    /// When there is something to do, if no report comes before.
    var deadline: Instant? { phaseDeadline?.orEarlier(addressUntil) ?? addressUntil }

    private var phaseDeadline: Instant? {
        switch phase {
        case .idle: nil
        case .starting(let readyBy): readyBy
        case .standingBy(let stopBy, let startBy):
            stopBy.map { ($0 + Self.patience).orEarlier(startBy) } ?? startBy
        case .active(let lease, let stopBy, let startBy):
            min(lease - Self.margin, stopBy.map { $0 + Self.patience } ?? lease, startBy ?? lease)
        case .cleaning(let lease, let limit): min(lease - Self.margin, limit)
        case .overdue(let since, let lease, let killed):
            // While the lease lasts, one kill is enough, because the guard also kills.
            min(since + Self.longestSilence, max(lease - Self.margin, killed + Self.killPause))
        }
    }

    /// Advances the watchdog, and returns what is due.
    mutating func advance(at now: Instant) -> Step {
        guard let deadline, now >= deadline else { return .nothing }
        // Otherwise, a leader whose guard stands still would go on without its address.
        if deadline == addressUntil { return .replaceGuard }
        switch phase {
        case .idle: return .nothing
        case .starting: return .replaceGuard
        case .active(_, _, let startBy?) where startBy == deadline: return .replaceGuard
        case .standingBy(_, let startBy?) where startBy == deadline: return .replaceGuard
        case .standingBy: phase = .overdue(since: now, leaseUntil: .distantFuture, killed: now)
        case .active(let lease, _, _), .cleaning(let lease, _):
            phase = .overdue(since: now, leaseUntil: lease, killed: now)
        case .overdue(let since, _, _) where now >= since + Self.longestSilence:
            return .replaceGuard
        case .overdue(let since, let lease, _):
            phase = .overdue(since: since, leaseUntil: lease, killed: now)
        }
        return .killCommand
    }
}

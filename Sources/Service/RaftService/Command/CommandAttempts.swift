internal import Raft
internal import RaftGuard
internal import RaftServer

/// Records how the command's runs have ended, and decides what follows.
struct CommandAttempts: Hashable, Sendable {
    private let settings: CommandSettings

    /// How often the command has ended by itself.
    private(set) var exits: UInt64 = 0

    /// How many of these ends came before the answer, and whether the last end did.
    private(set) var standbyExits: UInt64 = 0
    private(set) var wasStandby = false

    var failures = RunFailures()

    /// The last exit status, as a shell reports it.
    private(set) var lastStatus: UInt32?

    /// Whether its health check has ended the last run.
    private(set) var hasFailedCheck = false

    /// Advice on how to start the command, if its last end suggests any.
    private(set) var advice: String?

    /// The leadership that renewed its lease too late: once is an accident, but twice is not.
    private var lateTerm: Term?

    /// When systemd last had to restart a unit of the present run.
    private var lastCrash: Instant?

    /// Why the last start failed; each reason is logged once.
    private var loggedFailure: StartFailure?

    /// The peer's reaction if its command has ended by itself, or cannot be started.
    enum Consequence: Hashable, Sendable {
        case restart(after: Duration)
        case resign
        case exit(status: Int32)
    }

    init(_ settings: CommandSettings) { self.settings = settings }

    /// Notes the end of a run, and returns the consequence.
    ///
    /// Without one, the next start comes at once: the server ordered the end, or a lease was about
    /// to end for the first time.
    mutating func finish(
        _ run: CommandRun, _ end: CommandEnd, _ policy: CommandSettings.ExitPolicy,
        _ turn: inout ServiceTurn
    ) -> Consequence? {
        let length = turn.now - run.ordered
        let isChecked = settings.plan.check == nil || run.hasPassedCheck || run.isStandby
        if isChecked { failures.reset(afterRunOf: uptime(of: run, at: turn.now)) }
        lastCrash = nil
        let exitsBefore = exits
        let next = run.isStopping ? nil : consequence(of: end, in: run.term, policy, at: turn.now)
        failures.count(runOf: length, hasFailed: exits > exitsBefore)
        wasStandby = run.isStandby
        if wasStandby { standbyExits += exits - exitsBefore }
        lateTerm = end.reason == .lease ? run.term : nil
        lastStatus = end.exit?.statusOfShell
        hasFailedCheck = end.reason == .check
        advice =
            end.isInBackground ? "it goes into the background; start it in the foreground" : nil
        if !end.cause.isEmpty { advice = "it \(end.cause)" }
        loggedFailure = nil
        // Of an address alone, the log has said already that it is removed.
        guard settings.plan.service != .nothing || end.reason != .ordered else { return next }
        turn.note(.commandEnded(settings, end, then: next))
        return next
    }

    /// How long a run has gone on without a crash.
    func uptime(of run: CommandRun, at now: Instant) -> Duration {
        now - (lastCrash ?? run.ordered)
    }

    /// Counts the crash of a unit that systemd restarts.
    ///
    /// The service stays here, but after two such crashes in a row it "keeps failing".
    mutating func countCrash(_ end: CommandEnd, in run: CommandRun, _ turn: inout ServiceTurn) {
        failures.countCrash(after: uptime(of: run, at: turn.now), at: turn.now)
        lastCrash = turn.now
        exits += 1
        lastStatus = end.exit?.statusOfShell
        hasFailedCheck = false
        turn.note(.commandEnded(settings, end, then: nil))
    }

    private mutating func consequence(
        of end: CommandEnd, in term: Term, _ policy: CommandSettings.ExitPolicy, at now: Instant
    ) -> Consequence? {
        switch end.reason {
        case .itself, .check:
            exits += 1
            return pause(policy, after: .init(.run, in: term), status: end.statusOfDaemon, at: now)
        // The machine is to blame, so a restart on it would not help.
        case .address, .shutdown:
            return pause(.resign, after: .init(.run, in: term), status: 0, at: now)
        case .lease where lateTerm == term:
            // The network is to blame and not the command, so the pause does not grow.
            failures.pauseEnd = now + RunFailures.pauses.lowerBound
            return .restart(after: RunFailures.pauses.lowerBound)
        case .lease, .ordered: return nil
        }
    }

    /// Notes that the command cannot be started, which counts as an end.
    mutating func fail(
        _ failure: StartFailure, in term: Term, wasStopping: Bool, _ turn: inout ServiceTurn
    ) -> Consequence? {
        if failure != loggedFailure { turn.note(.commandCannotStart(settings.name, failure)) }
        loggedFailure = wasStopping ? nil : failure
        let policy = settings.isStandby ? .restart : settings.exitPolicy
        let next = pause(policy, after: .init(.start, in: term), status: 127, at: turn.now)
        return wasStopping ? nil : next
    }

    private mutating func pause(
        _ policy: CommandSettings.ExitPolicy, after failure: Fitness.Failure, status: UInt32,
        at now: Instant
    ) -> Consequence {
        failures.pause(
            after: failure, handsOver: policy == .resign || failure.reason == .start, at: now)
        return switch policy {
        case .restart: .restart(after: failures.pauseEnd - now)
        case .resign: .resign
        case .exit: .exit(status: Int32(clamping: status))
        }
    }

    /// Forgets the last failure if this run, which has lasted this long, shows that the service works.
    mutating func note(_ run: CommandRun, runningFor span: Duration) {
        let works =
            settings.plan.check == nil
            ? span >= RunFailures.probations.lowerBound : run.hasPassedCheck
        if works || failures.last?.reason == .start { failures.last = nil }
    }
}

extension CommandEnd {
    /// The exit status of `raftd` if it has to exit with its command.
    ///
    /// A command whose check failed may exit with status 0, and then a service manager would not
    /// start the peer again.
    fileprivate var statusOfDaemon: UInt32 {
        let status = exit?.statusOfShell ?? 1
        return reason == .check ? max(status, 1) : status
    }
}

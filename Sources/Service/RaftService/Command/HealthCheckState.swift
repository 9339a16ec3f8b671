internal import Raft
internal import RaftGuard
internal import RaftServer
internal import RaftWire

/// Everything that `raftd` remembers about the results of the health check.
///
/// It answers two questions, each in an extension below: what counts for a decision, and what the
/// service's clients see. The guard has its own `HealthCheckSchedule`, because it must act even
/// while `raftd` hangs. It says which failures count. Only the first pass in a row is a result,
/// and the later ones just move `lastSeenWorking(at:)` forward.
///
/// Suppose that only the address moves (`--check-on all`), and that the operator pauses peer 1 and
/// stops nginx there. With the default settings:
///
/// 1. The `condition` becomes `failing`, so `raftctl check` fails. From the third failure on, the
///    history has an outage. No failure counts, so peer 1 keeps the address.
/// 2. `resume` begins a grace period of 10 s, in which failures still do not count. The guard
///    checks at once, so that a pass would end the outage without delay.
/// 3. The failures at 10, 11 and 12 s count. Then `barsPeer` is true, and the address moves to
///    a follower whose check passes.
///
/// A pause turns the check off if it runs as root, or under `--check-on leader`. In the latter case,
/// the guard itself stops a failing run 12 s after `resume`, and `--on-exit` says whether it moves.
struct HealthCheckState: Hashable, Sendable {
    /// What a series of results says about the service.
    enum Condition: Hashable, Sendable {
        case unknown
        case passing(since: Instant)
        case failing(since: Instant, times: Int, error: ServiceError)
    }

    /// The latest failure that was no result, while a pass is awaited.
    struct IgnoredFailure: Hashable {
        let error: ServiceError
        let graceEnd: Instant
        let wasAfterGrace: Bool
    }

    /// The results that count for the current run, and are forgotten when it ends.
    private struct Run: Hashable {
        /// A pass is outdated after a pause or the restart of a unit, but not after a failure.
        enum Pass { case never, outdated, current }

        var condition = Condition.unknown
        var pass = Pass.never
        /// When the last passed check began, or when a later pause ended.
        var lastSeenWorking: Instant?
        var hasReachedLimit = false
        var wasPassingWhenTurnedOff = false
        /// The failures in a row, even in a grace period, or `nil` while the run is starting up.
        var failuresSinceUp: Int?
        var ignoredFailure: IgnoredFailure?
    }

    /// The results of `--check-on all` that decide this peer's fitness, and outlive its runs.
    private struct Machine: Hashable {
        var result: HealthCheckResult?
        var lastPassingTerm = Term.zero
        /// Whether the present guard's latest check has failed, even if that does not count.
        var isFailing = false
    }

    private let plan: HealthCheckPlan?
    private let scope: HealthCheckScope
    private(set) var isPaused = false
    private var run = Run()
    /// This is `nil` unless the guard has been ordered to check the machine.
    private var machine: Machine?
    /// What all results of `--check-on all` say, whether or not they count.
    private(set) var machineCondition = Condition.unknown
    /// Whether the last failure was a timeout, even if the check has passed since then.
    private(set) var wasLastFailureTimeout = false
    /// When the first check of the current series of failures began, even in a grace period.
    private(set) var failureStart: Instant?
    /// When the last such series ended.
    private var failureEnd = Instant.zero

    init(_ plan: HealthCheckPlan?, on scope: HealthCheckScope) {
        self.plan = plan
        self.scope = scope
    }

    var failureLimit: UInt32 { plan?.failures ?? 1 }
    var isCheckingMachine: Bool { machine != nil }

    /// Whether a pause has turned the check off.
    var isOff: Bool {
        guard isPaused, let plan else { return false }
        return scope == .leader || plan.runsAsRoot
    }

    private func assertInvariants() {
        assert(scope == .all || machine == nil, "only --check-on all checks a machine")
        assert(!isPaused || machine?.result == nil, "nothing counts for a paused machine")
        assert(!isPaused || run.condition == .unknown, "nothing counts for a paused run")
        assert(!isOff || !condition.isPassing, "a pass needs a check that could withdraw it")
    }
}

// The transitions.
extension HealthCheckState {
    /// Records a result of `--check-on all`, and returns whether it counts.
    mutating func recordMachineResult(_ result: HealthCheckResult, at now: Instant) -> Bool {
        defer { assertInvariants() }
        recordKindOfFailure(result)
        updateFailureSeries(with: result, at: now)
        machineCondition.record(result, at: now)
        machine?.isFailing = result != .passing
        guard !isPaused, result.counts else { return false }
        machine?.result = result
        if result == .passing { run.hasReachedLimit = false }
        return true
    }

    /// Records a result for the running service.
    mutating func recordRunResult(_ result: HealthCheckResult, at now: Instant) {
        recordKindOfFailure(result)
        if scope == .leader { updateFailureSeries(with: result, at: now) }
        if result == .passing { run.pass = .current }
        run.condition.record(result, at: now)
        assertInvariants()
    }

    mutating func recordFailure(startedAt start: Instant) {
        guard !isOff else { return }
        failureStart = failureStart ?? start
        run.failuresSinceUp? += 1
    }

    mutating func recordPass(startedAt start: Instant) {
        guard !isOff else { return }
        run.lastSeenWorking = max(start, run.lastSeenWorking ?? start)
        run.ignoredFailure = nil
    }

    /// Records a failure that was no result, and returns whether it is the first after the grace
    /// period.
    mutating func recordIgnoredFailure(_ error: ServiceError, graceEnd: Instant, at now: Instant)
        -> Bool
    {
        guard !isOff else { return false }
        let isFirst = now >= graceEnd && run.ignoredFailure?.wasAfterGrace != true
        run.ignoredFailure = IgnoredFailure(
            error: error, graceEnd: graceEnd, wasAfterGrace: now >= graceEnd)
        return isFirst
    }

    private mutating func updateFailureSeries(with result: HealthCheckResult, at now: Instant) {
        if result == .passing {
            endFailureSeries(at: now)
            run.failuresSinceUp = 0
        } else if failureStart == nil {
            failureStart = now
        }
    }

    private mutating func endFailureSeries(at now: Instant) {
        if failureStart.take() != nil { failureEnd = now }
    }

    mutating func markLimitReached() { run.hasReachedLimit = true }

    /// Makes the run pass its check again, as after the restart of a unit.
    mutating func requireNewPass(at now: Instant) {
        if scope == .leader { endFailureSeries(at: now) }
        run.condition = .unknown
        run.failuresSinceUp = nil
        run.ignoredFailure = nil
        run.wasPassingWhenTurnedOff = false
        if run.pass == .current { run.pass = .outdated }
    }

    /// Makes a new run await a pass of `--check-on all`, which the guard looks for at once.
    ///
    /// With `--check-interval 10s`, the server may have stopped 9 s before the address arrived. The
    /// old pass still decides this peer's fitness.
    mutating func forgetMachinePass() {
        machineCondition.forgetPass()
        run.wasPassingWhenTurnedOff = false
    }

    mutating func forgetRun() {
        run = Run()
        if scope == .leader { failureStart = nil }
    }

    /// Begins or ends a pause, after which no earlier result counts.
    mutating func setPaused(_ isPaused: Bool, at now: Instant) {
        assert(isPaused != self.isPaused, "the guard repeats a pass only after a change")
        let wasPassing = condition.isPassing
        run.lastSeenWorking = lastSeenWorking(at: now)
        self.isPaused = isPaused
        requireNewPass(at: now)
        run.wasPassingWhenTurnedOff = isOff && wasPassing
        if !isPaused { run.failuresSinceUp = 0 }
        machine?.result = nil
        if isOff, !showsOutage { endFailureSeries(at: now) }
        if isOff { machineCondition.forgetPass() }
        assertInvariants()
    }

    mutating func setCheckingMachine(_ isOn: Bool) {
        machine = isOn ? Machine() : nil
        if !isOn {
            machineCondition = .unknown
            failureStart = nil
        }
        assertInvariants()
    }

    mutating func recordTerm(_ term: Term) {
        if machine?.result == .passing { machine?.lastPassingTerm = term }
    }

    mutating func loseGuard() {
        machine = nil
        machineCondition.forgetPass()
    }

    private mutating func recordKindOfFailure(_ result: HealthCheckResult) {
        guard case .failing(_, let failure, _) = result else { return }
        wasLastFailureTimeout = failure == .tookTooLong
    }
}

// What counts for a decision.
extension HealthCheckState {
    /// Returns whether the check of `--check-on all` makes this peer unfit to lead.
    ///
    /// Only the limit of counted failures moves the address away. Any failure keeps it from coming
    /// here, even one in the grace period after a pause.
    func barsPeer(hasRun: Bool) -> Bool {
        guard let machine, !isPaused else { return false }
        guard hasRun else { return machine.isFailing }
        return (machine.result?.countedFailures ?? 0) >= failureLimit
    }

    /// The latest result of `--check-on all` that counts, with which a new run begins.
    var machineResult: HealthCheckResult? { machine?.result }
    var isMachineReady: Bool { isPaused || machine?.result == .passing }
    var lastPassingTerm: Term { machine?.lastPassingTerm ?? .zero }

    /// Whether the current run may become proven, as far as the check is concerned.
    ///
    /// A pause must not prevent the proof, or a working service would be called unstable for as long
    /// as the pause lasts.
    var allowsProof: Bool { plan == nil || condition.isPassing || run.wasPassingWhenTurnedOff }
    var hasRunNeverPassed: Bool { plan != nil && run.pass == .never }
    var hasRunReachedLimit: Bool { run.hasReachedLimit }

    /// Returns until when the current run is known to have worked, or `nil` if it has yet to pass.
    ///
    /// Suppose that the check runs every 60 s, and that a service passes it at its start and hangs
    /// after 10 s. The `condition` is `passing` for a minute, but the run was last seen to work in
    /// its first second. Three decisions must not take the rest of that minute for health:
    ///
    /// - whether a preferred peer has had its healthy minute (`PlacementPolicy`);
    /// - whether a run that its check has ended was long enough to end a crash loop (`RunHistory`);
    /// - whether the service has outlasted `raftctl drain --monitor` (`ServiceMove`).
    ///
    /// Without a check, or while a pause has turned it off, elapsed time is all that there is.
    func lastSeenWorking(at now: Instant) -> Instant? {
        guard plan != nil else { return now }
        return run.lastSeenWorking.map { isOff ? now : $0 }
    }
}

// What the service's clients see, for the reports, the metrics and the history.
extension HealthCheckState {
    /// Whether the service works on this machine, according to the check.
    var condition: Condition { scope == .all ? machineCondition : run.condition }

    /// The condition by which the end of the current run is explained.
    var runCondition: Condition { run.condition }

    var ignoredFailure: IgnoredFailure? { run.ignoredFailure }

    /// Whether enough checks have failed in a row to be an outage.
    var showsOutage: Bool {
        // In a grace period, the guard reports a result only for the first failure, so `condition`
        // stays at one failure. The later ones arrive in `recordFailure`, and are counted there.
        if let count = run.failuresSinceUp, count > 1, count >= failureLimit { return true }
        guard case .failing(_, let times, _) = condition else { return false }
        return failureStart != nil && times >= failureLimit
    }

    /// Returns what the check says about an active run, unless it `showsOutage`.
    ///
    /// If no regular check fails before the first pass, the service is taken to have been up from
    /// its start, or every move of 0.1 s would read 1.1 s.
    func availability(ofRunActiveSince start: Instant, isProven: Bool) -> RunAvailability {
        if failureStart != nil { return .doubtful }
        guard plan == nil || isOff || condition.isPassing else { return .unchecked }
        return .up(since: max(start, failureEnd), isAssumed: plan == nil && !isProven)
    }

    /// Returns whether a pass is still awaited.
    func isUnchecked(hasRun: Bool) -> Bool {
        switch machineCondition {
        case .unknown: isCheckingMachine || (hasRun && plan != nil && run.pass != .current)
        // After `resume`, `wait --ready` must not rely on a pass from before the operator's work.
        case .passing: !isMachineReady
        case .failing: false
        }
    }

    /// Returns `nil` if this peer has nothing to check.
    func reportedState(hasRun: Bool) -> CommandReport.CheckState? {
        let isDue = scope == .all ? isCheckingMachine : hasRun && plan != nil
        return switch condition {
        case _ where isOff: .off
        case .unknown: isDue ? .pending : nil
        case .passing: .passing
        case .failing: .failing
        }
    }
}

extension HealthCheckState.Condition {
    var isPassing: Bool { if case .passing = self { true } else { false } }
    var isFailing: Bool { error != nil }
    var error: ServiceError? { if case .failing(_, _, let error) = self { error } else { nil } }

    fileprivate mutating func record(_ result: HealthCheckResult, at now: Instant) {
        switch (self, result.failure) {
        case (.passing, nil): break
        case (_, nil): self = .passing(since: now)
        case (.failing(let since, let times, _), let error?):
            self = .failing(since: since, times: times + 1, error: error)
        case (_, let error?): self = .failing(since: now, times: 1, error: error)
        }
    }

    /// Forgets a pass that may no longer be true, whereas a failure lasts until a check passes.
    fileprivate mutating func forgetPass() { if isPassing { self = .unknown } }
}

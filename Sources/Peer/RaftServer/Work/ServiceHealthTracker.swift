internal import Raft
internal import RaftWire

/// Decides from the runs on this peer whether the service is proven here, or has failed.
///
/// A run is on trial until it has passed its health check and lasted 2 s or, without a check, has
/// lasted 5 s. Only the end of a trial clears the failure of an earlier run.
///
/// Suppose that the service crashes after 3 s on peer 2. Peer 2 gets a second turn, and hands over
/// after 1 s. That run has not failed, but it says nothing about the service either, so peer 2 keeps
/// reporting the crash.
struct ServiceHealthTracker: Hashable, Sendable {
    /// Something that has happened to a run under the lease.
    ///
    /// A waiting standby causes no events.
    enum Event: Hashable, Sendable {
        /// The service is running.
        ///
        /// Send this event in every full step.
        ///
        /// `isHealthy` is false until the check passes, and during the probation after a crash loop.
        case running(isHealthy: Bool)
        /// systemd is starting or restarting a unit.
        ///
        /// Send this event in every full step.
        case activating
        /// The run has ended without a fault of the service.
        case stopped
        case failed(Fitness.ServiceFailure)
        /// The check of `--check-on all` has reached its limit of failures.
        ///
        /// That is a failed run, but leaves no lasting mark, because the check goes on.
        case machineCheckFailed
        /// The peer should rank as if the service had failed in this term, although no run counts
        /// as failed. An example is a machine that is shutting down.
        case disqualified(Term)
        /// The cause of the failed start is gone.
        case startRepaired
    }

    /// How long a periodic worker must run for its trial to continue until its next start.
    private static let shortestPeriodicRun = Duration.milliseconds(500)

    private let hasCheck: Bool
    private var isProven = false
    private var failedRuns: UInt64 = 0
    private var runFailure: Fitness.ServiceFailure?
    private var startFailure: Fitness.ServiceFailure?

    /// When the service last came up, or `nil` if no trial has begun.
    private var trialStart: Instant?
    private var isRunning = false

    init(hasCheck: Bool) { self.hasCheck = hasCheck }

    var health: ServiceHealth {
        var health = ServiceHealth()
        health.isProven = isProven
        health.failure = startFailure ?? runFailure
        health.failedRuns = failedRuns
        return health
    }

    mutating func handle(_ event: Event, at now: Instant) {
        switch event {
        case .running(let isHealthy):
            if !isRunning { trialStart = now }
            isRunning = true
            startFailure = nil
            if isHealthy { finishTrialIfDue(at: now) }
        case .activating: handleActivation(at: now)
        case .stopped: endRun()
        case .failed(let failure):
            endRun()
            failedRuns += 1
            startFailure = failure.reason == .start ? failure : nil
            if failure.reason != .start { runFailure = failure }
        case .machineCheckFailed:
            endRun()
            failedRuns += 1
        case .disqualified(let term):
            endRun()
            runFailure = .init(.run, in: term)
        case .startRepaired: startFailure = nil
        }
        assert(!isProven || health.failure == nil, "a proven run clears the failure")
        assert(!isProven || trialStart != nil, "only a run that has begun is proven")
    }

    /// Handles a unit that is waiting to be started by systemd.
    ///
    /// With a health check, each start needs its own proof. Without one, the unit may be a periodic
    /// worker that has exited with 0, so its trial continues until its next start. A crash arrives
    /// as `.failed`.
    private mutating func handleActivation(at now: Instant) {
        guard !hasCheck, let trialStart else { return endRun() }
        let hasEndedAtOnce = isRunning && now < trialStart + Self.shortestPeriodicRun
        guard isProven || !hasEndedAtOnce else { return endRun() }
        isRunning = false
        finishTrialIfDue(at: now)
    }

    private mutating func finishTrialIfDue(at now: Instant) {
        let length = hasCheck ? ServiceHealth.trialWithCheck : ServiceHealth.trialWithoutCheck
        guard let trialStart, now >= trialStart + length else { return }
        isProven = true
        runFailure = nil
    }

    private mutating func endRun() {
        isProven = false
        isRunning = false
        trialStart = nil
    }
}

internal import Raft
package import RaftServer

extension LeaderChangeEvent {
    /// The environment variables that describe this change of leader to the `--on-change` hook.
    package var environmentVariables: [(name: String, value: String)] {
        [
            ("RAFT_TERM", "\(term)"), ("RAFT_LEADER", leader.map { "\($0)" } ?? ""),
            ("RAFT_LEADER_ADDRESS", address ?? ""), ("RAFT_REASON", reason),
        ]
    }
}

/// Decides when to run the hook (the command given with `--on-change`) after the leader has
/// changed.
///
/// Only one hook runs at a time. If several changes happen in the meantime, the first and the
/// newest are reported, in that order. The newest change describes the current state, so it is
/// never dropped.
///
/// A new leader's own hook may use the floating addresses, for example as the source of a route. But
/// after a power cut, they come only when the old leader's lease has expired. So that change is held
/// back until they are there, and any newer change replaces it.
///
/// A hook that takes too long is killed. A hook never delays the peer, even if the kernel cannot
/// end its process.
///
/// A failed hook is reported, but not repeated. Suppose that the hook on peer 2 fails to send the
/// clients there, and that peer 3 leads a moment later. A second attempt could undo the work of the
/// hook on peer 3.
struct LeaderChangeNotifier: Hashable, Sendable {
    /// How long the hook may run before it is killed.
    static let timeout = Duration.seconds(10)
    /// How long to wait for the hook's process to exit after it was killed.
    private static let exitTimeout = Duration.seconds(1)
    /// How long a new leader's hook waits for the floating addresses.
    ///
    /// This is well above the longest wait for an old leader's lease.
    static let addressTimeout = Duration.seconds(10)

    private var phase = Phase.idle
    private var pendingEvents: [LeaderChangeEvent] = []
    /// This peer's own election, which is newer than all `pendingEvents`.
    private var heldEvent: HeldEvent?
    private var isCancelled = false

    /// Whether a hook has failed, and no later one has succeeded.
    private(set) var hasFailed = false
    private var failureCount: UInt64 = 0

    private struct HeldEvent: Hashable, Sendable {
        let event: LeaderChangeEvent
        /// The time from which the hook runs even without the addresses.
        var dueTime: Instant
    }

    /// The state of the hook's process.
    private enum Phase: Hashable, Sendable {
        case idle
        case running(killAt: Instant)
        case killed(giveUpAt: Instant)
        /// The hook was killed, but its process has not exited.
        ///
        /// No other hook starts in this state, and a shutdown does not wait for the process.
        case stuck
    }

    /// The time at which to kill the running hook, or to stop waiting for a killed hook to exit or
    /// for the addresses.
    ///
    /// It is `nil` if the notifier is not waiting for anything.
    var deadline: Instant? {
        switch phase {
        case .running(let instant), .killed(let instant): instant
        case .idle: heldEvent?.dueTime
        case .stuck: nil
        }
    }

    /// Whether a shutdown no longer has to wait for the `--on-change` hook.
    ///
    /// That is the case once the hook has run for every queued change of leader, or if its process
    /// cannot be killed. A shutdown does not wait for a held change.
    var isDone: Bool {
        let hasReportedEverything = phase == .idle && pendingEvents.isEmpty
        return hasReportedEverything || phase == .stuck
    }

    /// Queues a change of leader for the hook.
    ///
    /// If two changes are already queued, the new change replaces the second one.
    mutating func enqueue(_ event: LeaderChangeEvent) {
        guard !isCancelled else { return }
        discardReplacedEvents()
        pendingEvents.append(event)
    }

    /// Like `enqueue`, but holds the change back until the floating addresses are on this machine.
    mutating func holdForAddresses(_ event: LeaderChangeEvent, at now: Instant) {
        guard !isCancelled else { return }
        discardReplacedEvents()
        heldEvent = HeldEvent(event: event, dueTime: now + Self.addressTimeout)
    }

    /// Lets the hook run for the held change, if the addresses were added in that change's term.
    ///
    /// Those of an earlier term are about to be removed, together with that term's service.
    mutating func markAddressesAdded(in term: Term, at now: Instant) {
        if heldEvent?.event.term == term { heldEvent?.dueTime = now }
    }

    private mutating func discardReplacedEvents() {
        heldEvent = nil
        if pendingEvents.count == 2 { pendingEvents.removeLast() }
    }

    private mutating func removeNextEvent(dueAt now: Instant) -> LeaderChangeEvent? {
        guard pendingEvents.isEmpty else { return pendingEvents.removeFirst() }
        guard let held = heldEvent, now >= held.dueTime else { return nil }
        heldEvent = nil
        return held.event
    }

    /// Discards all queued and future changes of leader, and arranges for the running hook to be
    /// killed at once.
    mutating func cancel(at now: Instant) {
        isCancelled = true
        pendingEvents = []
        heldEvent = nil
        if case .running = phase { phase = .running(killAt: now) }
    }

    /// Records that the hook has exited or could not be started, so that the next hook may run.
    ///
    /// `failure` says what went wrong, and is `nil` if the hook has succeeded.
    mutating func markHookEnded(failure: LogLine?, _ step: inout ServiceStep) {
        defer { phase = .idle }
        // An overdue hook was already counted when it was killed.
        guard case .running = phase else { return }
        if let failure { recordFailure(failure, &step) } else { hasFailed = false }
    }

    /// Orders the host to start the next hook, or to kill an overdue one.
    mutating func advance(_ step: inout ServiceStep) {
        let now = step.now
        switch phase {
        case .idle:
            guard let event = removeNextEvent(dueAt: now) else { return }
            phase = .running(killAt: now + Self.timeout)
            step.actions.hook.append(.run(event))
        case .running(let killAt) where now >= killAt:
            phase = .killed(giveUpAt: now + Self.exitTimeout)
            step.actions.hook.append(.kill)
            if !isCancelled { recordFailure(.hookEndedWithError("took too long"), &step) }
        case .killed(let giveUpAt) where now >= giveUpAt: phase = .stuck
        case .running, .killed, .stuck: break
        }
    }

    private mutating func recordFailure(_ line: LogLine, _ step: inout ServiceStep) {
        hasFailed = true
        failureCount += 1
        step.log(line)
    }

    func addMetrics(to text: inout PrometheusText) {
        text.addCounter(
            "raft_hook_failures_total", "How often the command of --on-change has failed.",
            failureCount)
    }
}

/// An instruction for `raftd` to start or kill the hook, which is the command given with
/// `--on-change`.
package enum HookAction: Hashable, Sendable {
    /// Run the hook for this change of leader, and report its exit in a ``ServiceInput``.
    case run(LeaderChangeEvent)

    /// Kill the running hook and its process group.
    case kill
}

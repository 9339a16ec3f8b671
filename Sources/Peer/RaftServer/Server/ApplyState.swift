package import Raft

/// Tracks how far the committed log has been applied to this peer's state machine.
struct ApplyState: Hashable, Sendable {
    var cursor: ApplyCursor

    /// The committed entries that have not been applied yet.
    var backlog: ArraySlice<LogEntry> = []
    /// When a step last ended with entries still in the backlog.
    private var lastPartialApplyTime = Instant.zero

    /// The snapshot that another thread is decoding, if any.
    ///
    /// The entries in the backlog come after this snapshot.
    var pendingSnapshot: Snapshot?

    /// The bookkeeping for the jobs of a ``DetachedStateMachine``.
    ///
    /// The value is `nil` if the server applies commands itself.
    ///
    /// With a queue, an entry counts as applied as soon as it is queued, because all later jobs run
    /// after it.
    var queue: StateMachineQueue?

    init(after position: LogPosition, isDetached: Bool) {
        cursor = ApplyCursor(after: position)
        queue = isDetached ? StateMachineQueue() : nil
    }

    /// Whether every entry that is known to be committed has been applied or queued.
    var isCurrent: Bool { backlog.isEmpty && pendingSnapshot == nil }

    var mayTakeSnapshot: Bool {
        queue.map { $0.isFreeForSnapshot && pendingSnapshot == nil } ?? isCurrent
    }

    /// Returns whether the state machine is far enough along to serve a read that needs the entries
    /// up to `position`.
    ///
    /// A state machine on its own thread may be slow, so that its backlog is never empty under
    /// load. A read therefore waits only until `position` has been queued for that thread.
    ///
    /// However, the thread must have finished the commands of earlier terms. A read that was queued
    /// behind them would keep waiting even after this peer has handed over its leadership.
    func canServeRead(after position: LogPosition) -> Bool {
        guard let term = queue?.lastApplied.term else { return isCurrent }
        guard term == cursor.lastApplied.term else { return false }
        let hasQueuedPosition = pendingSnapshot == nil && cursor.lastApplied >= position
        return isCurrent || hasQueuedPosition
    }

    /// When to continue applying the backlog.
    ///
    /// The value is `nil` if there is nothing to apply now, or if the state machine has its own
    /// thread, whose progress reports wake the server instead.
    var deadline: Instant? {
        backlog.isEmpty || pendingSnapshot != nil || queue != nil
            ? nil : lastPartialApplyTime + .microseconds(1)
    }

    /// Applies entries from the backlog until the current step has applied `limit` bytes, and
    /// returns the applied commands.
    mutating func applyBacklogEntries(
        to stateMachine: inout some StateMachine, upTo limit: Int, _ step: inout ServerStep
    )
        -> [AppliedCommand]
    {
        var applied: [AppliedCommand] = []
        while step.appliedBytes < limit, let entry = backlog.popFirst() {
            let before = cursor.bytes
            if let command = cursor.applyEntry(entry, to: &stateMachine) { applied.append(command) }
            step.appliedBytes += cursor.bytes - before
        }
        if backlog.isEmpty {
            backlog = []
            lastPartialApplyTime = .zero
        } else {
            lastPartialApplyTime = step.now
        }
        return applied
    }
}

/// A job that takes or restores a snapshot.
///
/// It would block the event loop for too long, so the host runs it on another thread.
package enum SnapshotJob: Hashable, Sendable {
    /// Take a snapshot of this copy of the state machine.
    case take(Applier)

    /// Decode a snapshot from the leader into a state machine of the same type as the given one.
    case restore(Snapshot, like: Applier)

    /// Runs the job, and returns the result as an input for the server.
    package func run() -> ServerInput {
        switch self {
        case .take(let source): return .event(.snapshotTaken(source.snapshot()))
        case .restore(let snapshot, var applier):
            return .snapshotRestored(snapshot.last, applier.restore(snapshot) ? applier : nil)
        }
    }
}

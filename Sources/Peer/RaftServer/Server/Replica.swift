package import Raft

/// How far the log is applied to a peer's copy of the state machine.
struct Replica: Hashable, Sendable {
    var cursor: ApplyCursor

    /// The committed entries that wait for a later turn, and since when.
    var backlog: ArraySlice<LogEntry> = []
    private var backlogSince = Instant.zero

    /// The snapshot that another thread is decoding; the backlog follows it.
    var restoring: Snapshot?

    /// The jobs of a ``DetachedMachine``; `nil` if the server applies the commands itself.
    ///
    /// With a queue, an entry counts as applied when it is queued, because later jobs wait for it.
    var queue: MachineQueue?

    init(after position: LogPosition, isDetached: Bool) {
        cursor = ApplyCursor(after: position)
        queue = isDetached ? MachineQueue() : nil
    }

    /// Whether the state machine has every entry that is known to be committed.
    var isCurrent: Bool { backlog.isEmpty && restoring == nil }

    var mayTakeSnapshot: Bool {
        queue.map { $0.isFreeForSnapshot && restoring == nil } ?? isCurrent
    }

    /// Whether a read that must see the entries up to this one may go ahead.
    ///
    /// Under load, the backlog of a slow state machine is never empty. No read is queued behind
    /// the commands of earlier terms, where it would wait even after a hand-over.
    func serves(_ position: LogPosition) -> Bool {
        guard let term = queue?.lastApplied.term else { return isCurrent }
        return term == cursor.lastApplied.term
            && (isCurrent || restoring == nil && cursor.lastApplied >= position)
    }

    /// When to go on applying; a queue goes on when its thread reports.
    var deadline: Instant? {
        backlog.isEmpty || restoring != nil || queue != nil ? nil : backlogSince + .microseconds(1)
    }

    /// Applies entries of the backlog until this turn has applied `limit` bytes.
    mutating func apply(to machine: inout some StateMachine, upTo limit: Int, _ turn: inout Turn)
        -> [AppliedCommand]
    {
        var applied: [AppliedCommand] = []
        while turn.appliedBytes < limit, let entry = backlog.popFirst() {
            let before = cursor.bytes
            if let command = cursor.apply(entry, to: &machine) { applied.append(command) }
            turn.appliedBytes += cursor.bytes - before
        }
        if backlog.isEmpty {
            backlog = []
            backlogSince = .zero
        } else {
            backlogSince = turn.now
        }
        return applied
    }
}

/// Work on a whole state machine, which takes too long for a turn: run it on another thread.
package enum SnapshotJob: Hashable, Sendable {
    /// Take a snapshot of this copy.
    case take(Applier)

    /// Decode a snapshot of the leader as a state machine of the same type.
    case restore(Snapshot, like: Applier)

    /// Does the work, and returns the input for the peer.
    package func run() -> ServerInput {
        switch self {
        case .take(let source): return .event(.snapshotTaken(source.snapshot()))
        case .restore(let snapshot, var applier):
            return .snapshotRestored(snapshot.last, applier.restore(snapshot) ? applier : nil)
        }
    }
}

/// Applies committed log entries to a state machine, in order and exactly once.
///
/// This is the rule "if commitIndex > lastApplied: increment lastApplied, apply log[lastApplied] to
/// state machine" (Figure 2, All Servers).
///
/// After each step of the node, pass ``Output/Promises/snapshot`` to ``restore(_:)`` if there is
/// one. Then pass each entry of ``Output/Promises/committed`` to ``apply(_:)``. The applier
/// reassembles commands that were split over several entries (see ``EntryKind``), so the state
/// machine only ever sees complete commands.
public struct Applier: Hashable, Sendable {
    /// The state machine to which the entries are applied.
    public private(set) var machine: any StateMachine

    private var cursor = ApplyCursor()

    /// The term and the "index of highest log entry applied to state machine" (Figure 2).
    public var lastApplied: LogPosition { cursor.lastApplied }

    /// The approximate size of the entries applied since the last snapshot, in bytes.
    public var bytes: Int { cursor.bytes }

    /// The maximum size of a command, in bytes.
    public static let longestCommand = 160 << 10

    /// Creates an applier for a state machine that is in its initial state, and restores `snapshot`
    /// if one is given.
    ///
    /// The initializer fails if the state machine cannot read the snapshot.
    public init?(_ stateMachine: any StateMachine, restoring snapshot: Snapshot? = nil) {
        self.machine = stateMachine
        if let snapshot, !restore(snapshot) { return nil }
    }

    /// Creates an applier for a state machine that has already applied the log up to `cursor`.
    package init(_ stateMachine: some StateMachine, at cursor: ApplyCursor) {
        self.machine = stateMachine
        self.cursor = cursor
    }

    /// Replaces the state machine's state with a snapshot, and returns `false` if the state machine
    /// cannot read the snapshot.
    public mutating func restore(_ snapshot: Snapshot) -> Bool {
        guard let restored = type(of: machine).init(snapshot: snapshot.data) else { return false }
        machine = restored
        cursor = ApplyCursor(after: snapshot.last)
        return true
    }

    /// Applies the next committed entry, and returns the command that the entry completes.
    ///
    /// The result is `nil` if the entry holds no command or only the beginning of one.
    public mutating func apply(_ entry: LogEntry) -> AppliedCommand? {
        cursor.applyEntry(entry, to: &machine)
    }

    /// Whether every command that the applier has begun to receive is complete.
    ///
    /// It is `false` in the middle of a command that was split over several entries.
    public var isBetweenCommands: Bool { cursor.isBetweenCommands }

    /// Returns a snapshot of the state machine, to be passed to the node in
    /// ``Event/snapshotTaken(_:)``.
    ///
    /// A copy of the applier can take the snapshot on another thread. A snapshot cannot hold part
    /// of a command, so it ends before any command that is still incomplete.
    public func snapshot() -> Snapshot {
        Snapshot(last: cursor.snapshotEnd, data: machine.snapshot())
    }

    /// Resets ``bytes`` to zero.
    ///
    /// Call this method when you begin to take a snapshot.
    public mutating func noteSnapshot() { cursor.bytes = 0 }

    /// Returns whether two appliers have applied the same entries and have equal state machines.
    ///
    /// State machines that are not `Hashable` count as equal.
    public static func == (one: Applier, other: Applier) -> Bool {
        one.lastApplied == other.lastApplied
            && one.cursor.partialCommand == other.cursor.partialCommand
            && one.machine as? AnyHashable == other.machine as? AnyHashable
    }

    /// Hashes the state machine and the last applied entry.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(lastApplied)
        hasher.combine(machine as? AnyHashable)
    }
}

/// The position up to which the log has been applied to a state machine.
///
/// A long command is split over several entries, so the cursor also collects the parts of an
/// incomplete command. It is separate from the state machine, so that it works with a state machine
/// of any type.
package struct ApplyCursor: Hashable, Sendable {
    package private(set) var lastApplied: LogPosition

    /// The approximate size of the entries applied since the last snapshot, in bytes.
    package var bytes = 0

    /// The parts so far of a command that was split over several entries and is not complete yet.
    fileprivate var partialCommand: [UInt8] = []

    /// The position of the last entry before `partialCommand` began.
    private var positionBeforePartialCommand = LogPosition.zero

    package init(after position: LogPosition = .zero) { lastApplied = position }

    package var isBetweenCommands: Bool { partialCommand.isEmpty }

    /// The last entry that a snapshot would cover if it were taken now.
    package var snapshotEnd: LogPosition {
        partialCommand.isEmpty ? lastApplied : positionBeforePartialCommand
    }

    /// Applies the next committed entry, and returns the command that the entry completes.
    ///
    /// The result is `nil` if the entry holds no command or only the beginning of one.
    package mutating func applyEntry(
        _ entry: LogEntry, to stateMachine: inout some StateMachine
    ) -> AppliedCommand? {
        // If a leader dies before it has replicated all parts of a command, the remaining parts
        // never arrive.
        if entry.term != lastApplied.term { partialCommand = [] }
        if partialCommand.isEmpty { positionBeforePartialCommand = lastApplied }
        lastApplied = entry.position
        bytes += entry.bytes
        switch entry.command.first.flatMap(EntryKind.init) {
        case .part:
            partialCommand += entry.command.dropFirst()
            return nil
        case .command:
            partialCommand += entry.command.dropFirst()
            let command = partialCommand
            partialCommand = []
            let response = stateMachine.apply(command, at: entry.position)
            return AppliedCommand(position: entry.position, command: command, response: response)
        case .empty, nil: return nil
        }
    }
}

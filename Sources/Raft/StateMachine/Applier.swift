/// Applies committed entries to a state machine, each once and in order: "if commitIndex > lastApplied:
/// increment lastApplied, apply log[lastApplied] to state machine" (Figure 2, All Servers).
///
/// Give it ``Output/Promises/snapshot`` if there is one, and then ``Output/Promises/committed``.
public struct Applier: Hashable, Sendable {
    /// The state machine.
    public private(set) var machine: any StateMachine

    private var cursor = ApplyCursor()

    /// "Index of highest log entry applied to state machine" (Figure 2), and its term.
    public var lastApplied: LogPosition { cursor.lastApplied }

    /// The approximate size of the entries applied since the last snapshot, in bytes.
    public var bytes: Int { cursor.bytes }

    /// The size of the longest command, in bytes.
    public static let longestCommand = 160 << 10

    /// Applies entries to this state machine in its initial state, or to a snapshot; `nil` if this
    /// kind of state machine cannot read the snapshot.
    public init?(_ machine: any StateMachine, restoring snapshot: Snapshot? = nil) {
        self.machine = machine
        if let snapshot, !restore(snapshot) { return nil }
    }

    /// Continues with a state machine that has applied the entries before this cursor.
    package init(_ machine: some StateMachine, at cursor: ApplyCursor) {
        self.machine = machine
        self.cursor = cursor
    }

    /// Replaces the state by a snapshot; false if this kind of state machine cannot read it.
    public mutating func restore(_ snapshot: Snapshot) -> Bool {
        guard let machine = type(of: machine).init(snapshot: snapshot.data) else { return false }
        self.machine = machine
        cursor = ApplyCursor(after: snapshot.last)
        return true
    }

    /// Applies the next entry, and returns the command that this entry completes, if any.
    public mutating func apply(_ entry: LogEntry) -> AppliedCommand? {
        cursor.apply(entry, to: &machine)
    }

    /// Whether every command that has begun is complete.
    public var isBetweenCommands: Bool { cursor.isBetweenCommands }

    /// A snapshot for ``Event/snapshotTaken(_:)``; a copy can take it on another thread.
    ///
    /// It cannot hold a part of a command, so it ends before a command that is not complete.
    public func snapshot() -> Snapshot {
        Snapshot(last: cursor.snapshotEnd, data: machine.snapshot())
    }

    /// Resets ``bytes``, because a snapshot is being taken.
    public mutating func noteSnapshot() { cursor.bytes = 0 }

    /// Whether both have applied the same entries to equal state machines.
    public static func == (one: Applier, other: Applier) -> Bool {
        one.lastApplied == other.lastApplied && one.cursor.parts == other.cursor.parts
            && AnyHashable(one.machine) == AnyHashable(other.machine)
    }

    /// Hashes the state machine and the last applied entry.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(lastApplied)
        hasher.combine(AnyHashable(machine))
    }
}

/// How far the log is applied to a state machine of any type.
package struct ApplyCursor: Hashable, Sendable {
    package private(set) var lastApplied: LogPosition

    /// The approximate size of the entries applied since the last snapshot, in bytes.
    package var bytes = 0

    /// The first parts of a command whose last part is not committed yet.
    fileprivate var parts: [UInt8] = []

    /// The last entry before those parts.
    private var beforeParts = LogPosition.zero

    package init(after position: LogPosition = .zero) { lastApplied = position }

    package var isBetweenCommands: Bool { parts.isEmpty }

    /// The last entry of a snapshot that is taken now.
    package var snapshotEnd: LogPosition { parts.isEmpty ? lastApplied : beforeParts }

    /// Applies the next entry, and returns the command that this entry completes, if any.
    package mutating func apply(
        _ entry: LogEntry, to machine: inout some StateMachine
    ) -> AppliedCommand? {
        // If a leader dies before it has sent all parts of a command, the rest never comes.
        if entry.term != lastApplied.term { parts = [] }
        if parts.isEmpty { beforeParts = lastApplied }
        lastApplied = entry.position
        bytes += entry.bytes
        switch entry.command.first.flatMap(EntryKind.init) {
        case .part:
            parts += entry.command.dropFirst()
            return nil
        case .command:
            parts += entry.command.dropFirst()
            let command = parts
            parts = []
            let response = machine.apply(command, at: entry.position)
            return AppliedCommand(position: entry.position, command: command, response: response)
        case .empty, nil: return nil
        }
    }
}

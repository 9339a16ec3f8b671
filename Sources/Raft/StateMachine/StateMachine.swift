/// The state that a cluster replicates: equal on all peers, because they apply the same commands in
/// the same order.
///
/// It must depend on nothing else: no clock, no randomness, no setting of a single machine.
public protocol StateMachine: Hashable, Sendable {
    /// Restores a state from its snapshot; `nil` if these bytes are not a valid snapshot.
    init?(snapshot: [UInt8])

    /// Applies a committed command as the client proposed it, and returns the response for the
    /// client.
    ///
    /// No later command has a lower index than `position`.
    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8]

    /// The whole state, as bytes from which ``init(snapshot:)`` restores an equal one.
    func snapshot() -> [UInt8]
}

/// A command that was applied.
public struct AppliedCommand: Hashable, Sendable {
    /// The position of its last entry.
    public let position: LogPosition

    /// The command as it was proposed.
    public let command: [UInt8]

    /// The response of the state machine.
    public let response: [UInt8]
}

/// The kind of an entry of a replicated state machine: the first byte of the entry.
///
/// A peer stores entries of every kind, and applies those of the kinds that it knows.
public enum EntryKind: UInt8, Hashable, Sendable {
    /// A command, or the last part of one.
    case command = 0
    /// A part of a command that is too long for one datagram; the next entry continues it.
    case part = 1
    /// No command: a new leader begins its term with such an entry (§8).
    case empty = 2

    /// Splits a command into entries of at most this many bytes.
    public static func entries(of command: [UInt8], bytes: Int) -> [[UInt8]] {
        precondition(bytes > 1, "an entry has room for its kind and for something else")
        return stride(from: 0, to: max(1, command.count), by: bytes - 1).map { start in
            let end = min(start + bytes - 1, command.count)
            var entry: [UInt8] = []
            entry.reserveCapacity(1 + end - start)
            entry.append((end < command.count ? EntryKind.part : .command).rawValue)
            entry += command[start..<end]
            return entry
        }
    }
}

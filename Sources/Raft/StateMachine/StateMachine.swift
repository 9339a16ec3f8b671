/// The state that a cluster replicates.
///
/// Every peer applies the same commands in the same order, and therefore reaches the same state.
///
/// A state machine must be deterministic. It must not depend on a clock, on random numbers, or on
/// settings that differ between peers.
public protocol StateMachine: Sendable {
    /// Restores the state from a snapshot, or fails if the bytes are not a valid snapshot.
    init?(snapshot: [UInt8])

    /// Applies a committed command, and returns the response for the client that proposed it.
    ///
    /// `position` is the command's position in the log. Its index never decreases from one call to
    /// the next.
    mutating func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8]

    /// Returns the whole state as bytes, from which ``init(snapshot:)`` restores an equal state.
    func snapshot() -> [UInt8]
}

/// A command that was applied to the state machine, together with the state machine's response.
public struct AppliedCommand: Hashable, Sendable {
    /// The position of the log entry that holds the command, or its last part if the command was
    /// split.
    public let position: LogPosition

    /// The complete command, as the client proposed it.
    public let command: [UInt8]

    /// The response that the state machine returned for the client.
    public let response: [UInt8]
}

/// The first byte of a log entry, which says whether the entry holds a command, a part of one, or
/// nothing.
///
/// A peer stores entries of every kind, but applies only the kinds that it knows.
public enum EntryKind: UInt8, Hashable, Sendable {
    /// The entry holds a complete command, or the last part of a command that was split.
    case command = 0
    /// The entry holds a part of a command that is too long for one datagram, and the next entry
    /// continues the command.
    case part = 1
    /// The entry holds no command.
    ///
    /// A new leader begins its term with such an entry (§8).
    case empty = 2

    /// Splits a command into the contents of one or more log entries, each of which is at most
    /// `bytes` long.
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

/// A field of a diagnostic log line, not of the Raft log.
///
/// A field is a named value that programs can read without parsing the line's message.
public struct LogField: Hashable, Sendable {
    /// The value of a log field, which is a number or a string.
    public enum Value: Hashable, Sendable {
        case number(UInt64)
        case text(String)
    }

    /// The name of the field.
    ///
    /// A name has the same meaning in every kind of log line.
    public let name: String

    /// The value of the field.
    public let value: Value

    package static func number(_ name: String, _ number: UInt64) -> LogField {
        LogField(name: name, value: .number(number))
    }

    package static func text(_ name: String, _ text: String) -> LogField {
        LogField(name: name, value: .text(text))
    }

    /// Returns a field that holds a duration in microseconds, and appends that unit to the field's
    /// name.
    package static func duration(_ name: String, _ duration: Duration) -> LogField {
        .number("\(name)Microseconds", UInt64(max(0, duration.microseconds)))
    }

    package static func term(_ term: Term) -> LogField { .number("term", term.number) }
    package static func leader(_ id: NodeID) -> LogField { .number("leader", id.number) }
    package static func otherPeer(_ id: NodeID) -> LogField { .number("other", id.number) }

    package static func reason(_ word: String) -> LogField { .text("reason", word) }

    /// Returns a field that holds free-form text about a cause, such as an error message from the
    /// system or a library.
    package static func detail(_ text: String) -> LogField { .text("detail", text) }
}

/// The severity of a log line.
public enum LogLevel: String, Comparable, Sendable, CaseIterable {
    case error, warning, info, debug

    /// Returns whether the first level is more severe than the second.
    public static func < (one: LogLevel, other: LogLevel) -> Bool { one.rank < other.rank }

    /// The verbosity of this level, from 0 for errors to 3 for every detail of an election.
    public var rank: Int {
        switch self {
        case .error: 0
        case .warning: 1
        case .info: 2
        case .debug: 3
        }
    }
}

/// A client's operation on one key, with its result.
///
/// Values are identified by strings; `nil` means that the key is missing. Operations reveal most
/// about their order if each change writes a unique value.
package struct KeyOperation: Hashable, Sendable {
    /// The state that the key must have had when the operation took effect.
    package enum Condition: Hashable, Sendable {
        case anything
        case value(String?)
        case anythingBut(String?)
    }

    package enum Effect: Hashable, Sendable {
        case none
        case value(String?)
    }

    package let condition: Condition

    package let effect: Effect

    /// When the client asked.
    package let start: Int64

    /// When the response arrived; `nil` for a change that can take effect at any later time, or
    /// never.
    package let end: Int64?

    package static func read(_ value: String?, from start: Int64, to end: Int64) -> KeyOperation {
        KeyOperation(condition: .value(value), effect: .none, start: start, end: end)
    }

    /// A client has written a value or deleted the key, subject to a condition.
    package static func write(
        _ value: String?, if condition: Condition = .anything, from start: Int64, to end: Int64?
    ) -> KeyOperation {
        KeyOperation(condition: condition, effect: .value(value), start: start, end: end)
    }

    /// A change was rejected because the key did not have the expected value.
    package static func conflict(
        with expected: String?, from start: Int64, to end: Int64
    ) -> KeyOperation {
        KeyOperation(condition: .anythingBut(expected), effect: .none, start: start, end: end)
    }
}

extension KeyOperation: CustomStringConvertible {
    /// For example `from 3 to 9: finds a, writes b`.
    package var description: String {
        let span = "from \(start) " + (end.map { "to \($0)" } ?? "on, without an answer")
        let found: String? =
            switch condition {
            case .anything: nil
            case .value(let value): "finds \(value ?? "nothing")"
            case .anythingBut(let value): "does not find \(value ?? "nothing")"
            }
        let written: String? =
            switch effect {
            case .none: nil
            case .value(let value): value.map { "writes \($0)" } ?? "deletes the key"
            }
        return "\(span): " + [found, written].compactMap(\.self).joined(separator: ", ")
    }
}

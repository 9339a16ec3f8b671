/// One operation of a client on a single key, with its result and the times of its request and
/// response.
///
/// Values are represented by strings, and `nil` means that the key does not exist. The
/// linearizability check learns most about the order of operations if every write uses a unique
/// value.
package struct KeyOperation: Hashable, Sendable {
    /// What must have been true of the key's value at the moment when the operation took effect.
    package enum Condition: Hashable, Sendable {
        /// The operation does not depend on the key's value.
        case anything
        /// The key had this value, or did not exist if the value is `nil`.
        case value(String?)
        /// The key had anything but this value, where `nil` stands for a key that does not exist.
        case anythingBut(String?)
    }

    /// The change that an operation makes to the key.
    package enum Effect: Hashable, Sendable {
        /// The operation leaves the key unchanged.
        case none
        /// The operation sets the key to this value, or deletes the key if the value is `nil`.
        case value(String?)
    }

    package let condition: Condition

    package let effect: Effect

    /// The time at which the client sent the request.
    package let start: Int64

    /// The time at which the client received the response.
    ///
    /// This is `nil` for a write that got no response. Such a write may take effect at any time
    /// after `start`, or never.
    package let end: Int64?

    /// Returns a read that found the given value, or found that the key did not exist if `value` is
    /// `nil`.
    package static func read(_ value: String?, from start: Int64, to end: Int64) -> KeyOperation {
        KeyOperation(condition: .value(value), effect: .none, start: start, end: end)
    }

    /// Returns a write that stores a value, or deletes the key if `value` is `nil`, provided that
    /// the condition holds.
    package static func write(
        _ value: String?, if condition: Condition = .anything, from start: Int64, to end: Int64?
    ) -> KeyOperation {
        KeyOperation(condition: condition, effect: .value(value), start: start, end: end)
    }

    /// Returns a conditional write that was rejected because the key did not have the expected
    /// value.
    package static func rejectedWrite(
        expecting expected: String?, from start: Int64, to end: Int64
    ) -> KeyOperation {
        KeyOperation(condition: .anythingBut(expected), effect: .none, start: start, end: end)
    }
}

extension KeyOperation: CustomStringConvertible {
    /// A one-line summary of the operation, such as `from 3 to 9: finds a, writes b`.
    package var description: String {
        let interval = "from \(start) " + (end.map { "to \($0)" } ?? "on, without an answer")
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
        return "\(interval): " + [found, written].compactMap(\.self).joined(separator: ", ")
    }
}

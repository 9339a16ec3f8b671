internal import RaftJSON
package import Raft

/// A line of a peer's log in the format of `--log-format json`, on which programs rely.
package struct PrintedLine: Sendable, CustomStringConvertible {
    /// The whole line.
    package let description: String

    private let object: JSONValue

    /// Parses a line; `nil` if it is something else, such as the output of a command.
    init?(_ bytes: some Collection<UInt8>) {
        guard let object = try? JSONParser.value(of: Array(bytes)), case .object = object else {
            return nil
        }
        self.object = object
        description = String(decoding: bytes, as: UTF8.self)
    }

    package var event: String? { text("event") }

    /// The severity, in a word.
    package var level: String? { text("level") }

    /// The sentence for people.
    package var message: String { text("message") ?? "" }

    /// The other peer that the event is about, if any.
    package var other: NodeID? { number("other").map { NodeID($0) } }

    /// The text of a field; `nil` if the field is missing or not a string.
    package func text(_ name: String) -> String? { object[name]?.text }

    /// The number in a field; `nil` if the field is missing or not a whole number.
    package func number(_ name: String) -> UInt64? { object[name]?.number }
}

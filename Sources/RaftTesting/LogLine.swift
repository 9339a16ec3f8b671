internal import JSON
package import Raft

/// A line of a peer's log in the format of `--log-format json`, on which programs rely.
package struct LogLine: Sendable, CustomStringConvertible {
    /// The whole line.
    package let description: String

    private let members: [JSONValue.Member]

    /// Parses a line; `nil` if it is something else, such as the output of a command.
    init?(_ bytes: some Collection<UInt8>) {
        guard case .object(let members)? = try? JSONParser.value(of: Array(bytes)) else {
            return nil
        }
        self.members = members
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
    package func text(_ name: String) -> String? {
        guard case .string(let text)? = members.first(where: { $0.key == name })?.value else {
            return nil
        }
        return text
    }

    /// The number in a field; `nil` if the field is missing or not a whole number.
    package func number(_ name: String) -> UInt64? {
        guard case .number(let text)? = members.first(where: { $0.key == name })?.value else {
            return nil
        }
        return UInt64(text)
    }
}

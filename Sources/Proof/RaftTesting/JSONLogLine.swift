internal import RaftJSON
package import Raft

/// One parsed line of a peer's log, in the machine-readable format that `--log-format json`
/// selects.
package struct JSONLogLine: Sendable, CustomStringConvertible {
    /// The complete line, as the peer printed it.
    package let description: String

    private let object: JSONValue

    /// Parses a log line, or returns `nil` if it is not a JSON object.
    ///
    /// The log can contain such lines, because it includes the output of the peer's service.
    init?(_ bytes: some Collection<UInt8>) {
        guard let object = try? JSONParser.parseValue(Array(bytes)), case .object = object else {
            return nil
        }
        self.object = object
        description = String(decoding: bytes, as: UTF8.self)
    }

    package var event: String? { stringField("event") }

    /// The severity of the event, as the word in the `level` field.
    package var level: String? { stringField("level") }

    /// The human-readable description of the event, or an empty string if the line has none.
    package var message: String { stringField("message") ?? "" }

    /// The other peer that the event concerns, or `nil` if the line names none.
    package var otherPeer: NodeID? { numberField("other").map { NodeID($0) } }

    /// Returns the value of a string field, or `nil` if the field is missing or is not a string.
    package func stringField(_ name: String) -> String? { object[name]?.text }

    /// Returns the value of a numeric field, or `nil` if the field is missing or is not a whole
    /// number.
    package func numberField(_ name: String) -> UInt64? { object[name]?.number }
}

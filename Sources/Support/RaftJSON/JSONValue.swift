/// A JSON value as it is written: objects keep the order of their keys and every duplicate, and
/// numbers keep their spelling, so that an error can quote them.
package enum JSONValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case number(String)
    case string(String)
    case list([JSONValue])
    case object([Member])

    /// A key and its value.
    package struct Member: Hashable, Sendable {
        /// The key, its escapes resolved.
        package let key: String

        package let value: JSONValue
    }

    /// The first field with this name; `nil` if there is none, or if this is no object.
    package subscript(name: String) -> JSONValue? {
        get { members.first { $0.key == name }?.value }
        set {
            var others = members.filter { $0.key != name }
            let place = members.firstIndex { $0.key == name } ?? others.count
            if let newValue { others.insert(Member(key: name, value: newValue), at: place) }
            self = .object(others)
        }
    }

    /// The fields; empty if this is no object.
    package var members: [Member] { if case .object(let members) = self { members } else { [] } }

    /// The text; `nil` if this is no string.
    package var text: String? { if case .string(let text) = self { text } else { nil } }

    /// The whole number; `nil` if this is none, or a negative one.
    package var number: UInt64? { if case .number(let text) = self { UInt64(text) } else { nil } }
}

extension JSONValue: CustomStringConvertible {
    /// The value in JSON, on one line.
    package var description: String {
        switch self {
        case .null: "null"
        case .bool(let isTrue): isTrue ? "true" : "false"
        case .number(let spelling): spelling
        case .string(let text): text.quoted
        case .list(let values): "[\(values.map(\.description).joined(separator: ", "))]"
        case .object(let members):
            "{\(members.map { "\($0.key.quoted): \($0.value)" }.joined(separator: ", "))}"
        }
    }
}

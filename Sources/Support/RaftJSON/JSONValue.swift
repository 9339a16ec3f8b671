/// A JSON value that preserves how it was written, so that an error message can quote it.
///
/// Objects keep the order of their keys and any duplicate keys, and numbers keep their spelling.
package enum JSONValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case number(String)
    case string(String)
    case list([JSONValue])
    case object([Member])

    /// A key of a JSON object, together with its value.
    package struct Member: Hashable, Sendable {
        /// The key, with its escape sequences decoded.
        package let key: String

        package let value: JSONValue
    }

    /// Accesses the value of an object's first field with the given name.
    ///
    /// The value is `nil` if there is no such field, or if this is not an object.
    package subscript(name: String) -> JSONValue? {
        get { members.first { $0.key == name }?.value }
        set {
            var others = members.filter { $0.key != name }
            let index = members.firstIndex { $0.key == name } ?? others.count
            if let newValue { others.insert(Member(key: name, value: newValue), at: index) }
            self = .object(others)
        }
    }

    /// The fields of an object, or an empty list if this is not an object.
    package var members: [Member] { if case .object(let members) = self { members } else { [] } }

    /// The elements of an array, or an empty list if this is not an array.
    package var elements: [JSONValue] { if case .list(let all) = self { all } else { [] } }

    /// The value as a string, or `nil` if it is not a string.
    package var text: String? { if case .string(let text) = self { text } else { nil } }

    /// The value as an unsigned integer, or `nil` if it is not an integer that fits in `UInt64`.
    ///
    /// Many programs write the integer 100 as `100.0`, so a fraction of zeros is allowed.
    package var number: UInt64? {
        guard case .number(let text) = self else { return nil }
        let whole = text.prefix { $0 != "." }
        let fraction = text.dropFirst(whole.count + 1)
        return fraction.allSatisfy { $0 == "0" } ? UInt64(whole) : nil
    }
}

extension JSONValue: CustomStringConvertible {
    /// The value encoded as JSON on a single line.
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

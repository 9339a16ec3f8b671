internal import RaftJSON
internal import Raft

/// The fields of an incoming JSON object.
///
/// If two fields have the same name, the first one counts.
struct FieldReader {
    private let members: [JSONValue.Member]

    /// The path of the object, such as `args.entries`; empty for the outermost one.
    private let path: String

    /// The place of the object in a list, if it is an element of one.
    private let index: Int?

    init(_ object: JSONValue, at path: String = "", _ index: Int? = nil) throws(WireError) {
        (self.path, self.index) = (path, index)
        guard case .object(let members) = object else {
            throw path.isEmpty ? .notJSON : .malformed(field: Self.place(path, index))
        }
        self.members = members
    }

    private static func place(_ path: String, _ index: Int?) -> String {
        index.map { "\(path)[\($0)]" } ?? path
    }

    private subscript(field: String) -> JSONValue? {
        // Lengths are much quicker to compare than texts.
        let length = field.utf8.count
        for index in members.indices
        where members[index].key.utf8.count == length && members[index].key == field {
            return members[index].value
        }
        return nil
    }

    /// Whether the field is there, and is not null.
    private func hasValue(_ field: String) -> Bool {
        if case .null = self[field] ?? .null { false } else { true }
    }

    func contains(_ field: String) -> Bool { self[field] != nil }

    /// The error that names this field.
    func malformed(_ field: String) -> WireError { .malformed(field: place(field)) }

    private func place(_ field: String) -> String {
        path.isEmpty ? field : "\(Self.place(path, index)).\(field)"
    }

    func object(_ field: String) throws(WireError) -> FieldReader {
        guard let value = self[field] else { throw malformed(field) }
        return try FieldReader(value, at: place(field))
    }

    func list<Element: WireObject>(_ field: String) throws(WireError) -> [Element] {
        guard case .list(let values) = self[field] else { throw malformed(field) }
        var elements: [Element] = []
        for (index, value) in values.enumerated() {
            elements.append(try Element(FieldReader(value, at: place(field), index)))
        }
        return elements
    }
}

extension FieldReader {
    /// A whole number from 0 to ``Limits/number``, written in digits: not `1.0`, not `1e3`.
    func number<Number: WireNumber>(_ field: String) throws(WireError) -> Number {
        guard case .number(let spelling) = self[field], let number = UInt64(spelling),
            number <= Limits.number
        else { throw malformed(field) }
        return Number(number)
    }

    /// A number; `nil` if the field is absent or null.
    func numberIfPresent<Number: WireNumber>(_ field: String) throws(WireError) -> Number? {
        hasValue(field) ? try number(field) : nil
    }

    /// A number; `nil` if the field is null, but not if it is absent.
    func numberOrNull<Number: WireNumber>(_ field: String) throws(WireError) -> Number? {
        self[field] == .null ? nil : try number(field)
    }

    /// Numbers in a text, separated by commas; empty if the field is absent or null.
    func numbers<Number: WireNumber>(_ field: String) throws(WireError) -> [Number] {
        guard let text = try textIfPresent(field) else { return [] }
        var numbers: [Number] = []
        for word in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let number = UInt64(word), number <= Limits.number else { throw malformed(field) }
            numbers.append(Number(number))
        }
        return numbers
    }

    /// A position in a log, from the fields for its term and its index.
    func position(_ term: String, _ index: String) throws(WireError) -> LogPosition {
        LogPosition(term: try number(term), index: try number(index))
    }

    func flag(_ field: String) throws(WireError) -> Bool {
        guard case .bool(let isTrue) = self[field] else { throw malformed(field) }
        return isTrue
    }

    /// A flag; `fallback` if the field is absent or null.
    func flagIfPresent(_ field: String, else fallback: Bool = false) throws(WireError) -> Bool {
        hasValue(field) ? try flag(field) : fallback
    }

    func text(_ field: String) throws(WireError) -> String {
        guard case .string(let text) = self[field] else { throw malformed(field) }
        return text
    }

    /// A text; `nil` if the field is absent or null.
    func textIfPresent(_ field: String) throws(WireError) -> String? {
        hasValue(field) ? try text(field) : nil
    }

    /// A span of whole milliseconds.
    func milliseconds(_ field: String) throws(WireError) -> Duration {
        let milliseconds: UInt64 = try number(field)
        return .milliseconds(milliseconds)
    }

    /// A span of whole milliseconds; `nil` if the field is absent or null.
    func millisecondsIfPresent(_ field: String) throws(WireError) -> Duration? {
        let milliseconds: UInt64? = try numberIfPresent(field)
        return milliseconds.map { .milliseconds($0) }
    }

    /// A span of whole microseconds; `nil` if the field is absent or null.
    func microsecondsIfPresent(_ field: String) throws(WireError) -> Duration? {
        let microseconds: UInt64? = try numberIfPresent(field)
        return microseconds.map { .microseconds($0) }
    }

    /// A word from a fixed list.
    func name<Name: RawRepresentable<String>>(_ field: String) throws(WireError) -> Name {
        guard let name = Name(rawValue: try text(field)) else { throw malformed(field) }
        return name
    }
}

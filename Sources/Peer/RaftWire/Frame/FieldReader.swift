internal import RaftJSON
internal import Raft

/// The fields of an incoming JSON object.
///
/// If two fields have the same name, the first one counts.
struct FieldReader {
    private let document: JSONDocument
    private let object: JSONDocument.Place

    init(_ document: JSONDocument, at object: JSONDocument.Place = .root) throws(WireError) {
        guard document.isObject(object) else {
            throw object == .root ? .notJSON : .malformed(field: document.path(to: object))
        }
        self.document = document
        self.object = object
    }

    private subscript(field: String) -> JSONDocument.Place? { document.field(field, of: object) }

    /// Whether the field is there, and is not null.
    private func hasValue(_ field: String) -> Bool {
        self[field].map { !document.isNull($0) } ?? false
    }

    func contains(_ field: String) -> Bool { self[field] != nil }

    /// The error that names this field.
    func malformed(_ field: String) -> WireError {
        .malformed(field: object == .root ? field : "\(document.path(to: object)).\(field)")
    }

    func object(_ field: String) throws(WireError) -> FieldReader {
        guard let place = self[field] else { throw malformed(field) }
        return try FieldReader(document, at: place)
    }

    func list<Element: WireObject>(_ field: String) throws(WireError) -> [Element] {
        guard let places = self[field].flatMap(document.elements) else { throw malformed(field) }
        return try places.map { place throws(WireError) in
            try Element(FieldReader(document, at: place))
        }
    }
}

extension FieldReader {
    /// A whole number from 0 to ``Limits/number``, written in digits: not `1.0`, not `1e3`.
    func number<Number: WireNumber>(_ field: String) throws(WireError) -> Number {
        guard let number = try wholeNumber(field) else { throw malformed(field) }
        return Number(number)
    }

    /// A number; `nil` if the field is absent or null.
    @inline(__always)
    func numberIfPresent<Number: WireNumber>(_ field: String) throws(WireError) -> Number? {
        guard let number = try wholeNumber(field) else { return nil }
        return Number(number)
    }

    private func wholeNumber(_ field: String) throws(WireError) -> UInt64? {
        guard let place = self[field], !document.isNull(place) else { return nil }
        guard let number = document.number(at: place), number <= Limits.number else {
            throw malformed(field)
        }
        return number
    }

    /// A number; `nil` if the field is null, but not if it is absent.
    func numberOrNull<Number: WireNumber>(_ field: String) throws(WireError) -> Number? {
        self[field].map(document.isNull) == true ? nil : try number(field)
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
        guard let isTrue = self[field].flatMap(document.flag) else { throw malformed(field) }
        return isTrue
    }

    /// A flag; `fallback` if the field is absent or null.
    func flagIfPresent(_ field: String, else fallback: Bool = false) throws(WireError) -> Bool {
        hasValue(field) ? try flag(field) : fallback
    }

    func text(_ field: String) throws(WireError) -> String {
        guard let text = self[field].flatMap(document.text) else { throw malformed(field) }
        return text
    }

    /// A text; `nil` if the field is absent or null.
    func textIfPresent(_ field: String) throws(WireError) -> String? {
        hasValue(field) ? try text(field) : nil
    }

    /// Bytes in Base64.
    func bytes(_ field: String) throws(WireError) -> [UInt8] {
        guard let bytes = self[field].flatMap(document.bytes(at:)) else { throw malformed(field) }
        return bytes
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

internal import RaftJSON
internal import Raft

/// Reads typed values from the fields of a JSON object in an incoming datagram.
///
/// If two fields have the same name, the first one is used.
struct FieldReader {
    private let document: JSONDocument
    private let object: JSONDocument.ValueIndex

    init(_ document: JSONDocument, at object: JSONDocument.ValueIndex = .root) throws(WireError) {
        guard document.isObject(object) else {
            throw object == .root ? .notJSON : .malformed(field: document.path(to: object))
        }
        self.document = document
        self.object = object
    }

    private subscript(field: String) -> JSONDocument.ValueIndex? {
        document.field(field, of: object)
    }

    /// Returns whether the field is present and not null.
    func hasValue(_ field: String) -> Bool {
        self[field].map { !document.isNull($0) } ?? false
    }

    func contains(_ field: String) -> Bool { self[field] != nil }

    /// Returns the error that reports this field as missing or invalid.
    func malformedError(_ field: String) -> WireError {
        .malformed(field: object == .root ? field : "\(document.path(to: object)).\(field)")
    }

    func object(_ field: String) throws(WireError) -> FieldReader {
        guard let location = self[field] else { throw malformedError(field) }
        return try FieldReader(document, at: location)
    }

    func objectIfPresent<Object: WireObject>(_ field: String) throws(WireError) -> Object? {
        try hasValue(field) ? Object(object(field)) : nil
    }

    func list<Element: WireObject>(_ field: String) throws(WireError) -> [Element] {
        guard let locations = self[field].flatMap(document.elements) else {
            throw malformedError(field)
        }
        return try locations.map { location throws(WireError) in
            try Element(FieldReader(document, at: location))
        }
    }
}

extension FieldReader {
    /// Reads an integer from 0 to ``Limits/maximumNumber``.
    ///
    /// It must be written in plain digits, so `1.0` and `1e3` are rejected.
    func number<Number: WireNumber>(_ field: String) throws(WireError) -> Number {
        guard let number = try uint64IfPresent(field) else { throw malformedError(field) }
        return Number(number)
    }

    /// Reads an integer, or returns `nil` if the field is absent or null.
    @inline(__always)
    func numberIfPresent<Number: WireNumber>(_ field: String) throws(WireError) -> Number? {
        guard let number = try uint64IfPresent(field) else { return nil }
        return Number(number)
    }

    private func uint64IfPresent(_ field: String) throws(WireError) -> UInt64? {
        guard let location = self[field], !document.isNull(location) else { return nil }
        guard let number = document.number(at: location),
            number <= Limits.maximumNumber
        else {
            throw malformedError(field)
        }
        return number
    }

    /// Reads a string of comma-separated integers.
    ///
    /// The result is empty if the field is absent or null.
    func numbers<Number: WireNumber>(_ field: String) throws(WireError) -> [Number] {
        guard let text = try textIfPresent(field) else { return [] }
        var numbers: [Number] = []
        for word in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let number = UInt64(word), number <= Limits.maximumNumber else {
                throw malformedError(field)
            }
            numbers.append(Number(number))
        }
        return numbers
    }

    /// Reads a log position from the two fields that hold its term and its index.
    func logPosition(_ term: String, _ index: String) throws(WireError) -> LogPosition {
        LogPosition(term: try number(term), index: try number(index))
    }

    func flag(_ field: String) throws(WireError) -> Bool {
        guard let isTrue = self[field].flatMap(document.bool) else { throw malformedError(field) }
        return isTrue
    }

    /// Reads a Boolean, or returns `fallback` if the field is absent or null.
    func flagIfPresent(_ field: String, else fallback: Bool = false) throws(WireError) -> Bool {
        hasValue(field) ? try flag(field) : fallback
    }

    func text(_ field: String) throws(WireError) -> String {
        guard let text = self[field].flatMap(document.text) else { throw malformedError(field) }
        return text
    }

    /// Reads a string, or returns `nil` if the field is absent or null.
    func textIfPresent(_ field: String) throws(WireError) -> String? {
        hasValue(field) ? try text(field) : nil
    }

    /// Reads a Base64 string, and returns the decoded bytes.
    func bytes(_ field: String) throws(WireError) -> [UInt8] {
        guard let bytes = self[field].flatMap(document.base64DecodedBytes(at:)) else {
            throw malformedError(field)
        }
        return bytes
    }

    /// Reads a duration that is written in whole milliseconds.
    func milliseconds(_ field: String) throws(WireError) -> Duration {
        let milliseconds: UInt64 = try number(field)
        return .milliseconds(milliseconds)
    }

    /// Reads a duration in whole milliseconds, or returns `nil` if the field is absent or null.
    func millisecondsIfPresent(_ field: String) throws(WireError) -> Duration? {
        let milliseconds: UInt64? = try numberIfPresent(field)
        return milliseconds.map { .milliseconds($0) }
    }

    /// Reads at most 300 years in whole milliseconds, so that no sum of such values overflows.
    ///
    /// The result is zero if the field is absent or null.
    func boundedMilliseconds(_ field: String) throws(WireError) -> Duration {
        let duration = try millisecondsIfPresent(field) ?? .zero
        guard duration < .seconds(300 * 365 * 86_400) else { throw malformedError(field) }
        return duration
    }

    /// Reads a duration in whole microseconds, or returns `nil` if the field is absent or null.
    func microsecondsIfPresent(_ field: String) throws(WireError) -> Duration? {
        let microseconds: UInt64? = try numberIfPresent(field)
        return microseconds.map { .microseconds($0) }
    }

    /// Reads a string, and returns the enum case that has it as its raw value.
    func enumCase<Name: RawRepresentable<String>>(_ field: String) throws(WireError) -> Name {
        guard let name = Name(rawValue: try text(field)) else { throw malformedError(field) }
        return name
    }
}

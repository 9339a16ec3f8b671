internal import RaftJSON
internal import Raft

/// A type that a row in the table of a `Report` can read and write.
protocol FieldValue: Equatable, Sendable {
    /// Returns `nil` if the field is absent, is null, or has a word that only a later release knows.
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self?

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError)
}

extension Optional: FieldValue where Wrapped: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        if let value = try Wrapped.read(from: fields, key) { return .some(value) }
        return fields.contains(key) ? .some(.none) : .none
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        guard let self else { return fields.json.writeNull(key) }
        try self.write(to: &fields, key)
    }
}

extension Bool: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.hasValue(key) ? fields.flag(key) : nil
    }

    func write(to fields: inout FieldWriter, _ key: String) { fields.write(self, key) }
}

extension String: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.textIfPresent(key)
    }

    func write(to fields: inout FieldWriter, _ key: String) { fields.write(self, key) }
}

extension Duration: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.millisecondsIfPresent(key)
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.write(self, key)
    }
}

extension FieldValue where Self: WireNumber {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.numberIfPresent(key)
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.write(self, key)
    }
}

extension UInt64: FieldValue {}
extension Term: FieldValue {}
extension NodeID: FieldValue {}
extension LogIndex: FieldValue {}

extension Int: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try UInt64.read(from: fields, key).map { Int(clamping: $0) }
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.write(UInt64(self), key)
    }
}

/// A log position takes two fields, such as `lostTerm` and `lostIndex` for the key `lost`.
extension LogPosition: FieldValue {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        let (term, index) = (key + "Term", key + "Index")
        return try fields.contains(index) ? fields.logPosition(term, index) : nil
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.writeLogPosition(self, key + "Term", key + "Index")
    }
}

extension FieldValue where Self: RawRepresentable<String> {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.textIfPresent(key).flatMap(Self.init)
    }

    func write(to fields: inout FieldWriter, _ key: String) { fields.write(rawValue, key) }
}

extension FieldValue where Self: WireObject {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try fields.objectIfPresent(key)
    }

    func write(to fields: inout FieldWriter, _ key: String) throws(WireError) {
        try fields.write(self, key)
    }
}

/// A type whose lists travel as comma-separated text, which is shorter than an array of objects.
protocol ListItem: Equatable, Sendable {
    static func readList(from fields: FieldReader, _ key: String) throws(WireError) -> [Self]
    static func write(_ list: [Self], to fields: inout FieldWriter, _ key: String)
}

extension Array: FieldValue where Element: ListItem {
    static func read(from fields: FieldReader, _ key: String) throws(WireError) -> Self? {
        try Element.readList(from: fields, key)
    }

    func write(to fields: inout FieldWriter, _ key: String) {
        Element.write(self, to: &fields, key)
    }
}

extension NodeID: ListItem {
    static func readList(from fields: FieldReader, _ key: String) throws(WireError) -> [Self] {
        try fields.numbers(key)
    }

    static func write(_ list: [Self], to fields: inout FieldWriter, _ key: String) {
        guard fields.isPrinting else { return fields.write(numbers: list, key) }
        fields.json.write(list.map(\.number), key)
    }
}

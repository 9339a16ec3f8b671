internal import RaftJSON
internal import Raft

/// Writes typed values as the fields of a JSON object in an outgoing datagram.
struct FieldWriter {
    var json = JSONWriter()

    /// Whether the fields are for `raftctl state --json`, and not for a datagram.
    private(set) var isPrinting = false

    init() {}

    init(printingTo json: JSONWriter) {
        self.json = json
        isPrinting = true
    }

    /// Returns the bytes of the finished object.
    consuming func finish() -> [UInt8] { json.finish() }

    /// Writes an integer.
    ///
    /// Throws if it is above ``Limits/maximumNumber``, because no peer would accept it.
    mutating func write(_ value: some WireNumber, _ field: String) throws(WireError) {
        guard value.number <= Limits.maximumNumber else { throw .malformed(field: field) }
        json.write(value.number, field)
    }

    /// Writes an integer, or omits the field if the value is `nil`.
    mutating func writeIfPresent(_ value: (some WireNumber)?, _ field: String) throws(WireError) {
        if let value { try write(value, field) }
    }

    /// Writes integers as one comma-separated string, or omits the field if there are none.
    mutating func write(numbers: [some WireNumber], _ field: String) {
        guard !numbers.isEmpty else { return }
        write(numbers.map { "\($0.number)" }.joined(separator: ","), field)
    }

    /// Writes a log position as two fields, one for its term and one for its index.
    mutating func writeLogPosition(
        _ position: LogPosition, _ term: String, _ index: String
    ) throws(WireError) {
        try write(position.term, term)
        try write(position.index, index)
    }

    mutating func write(_ flag: Bool, _ field: String) { json.write(flag, field) }

    /// Writes `true` if the flag is set, and omits the field otherwise.
    mutating func writeIfSet(_ flag: Bool, _ field: String) {
        if flag { write(true, field) }
    }

    mutating func write(_ text: String, _ field: String) { json.write(text, field) }

    mutating func write(base64 bytes: [UInt8], _ field: String) { json.write(base64: bytes, field) }

    /// Writes a string, or omits the field if the string is `nil`.
    mutating func writeIfPresent(_ text: String?, _ field: String) {
        if let text { write(text, field) }
    }

    /// Writes a duration in whole milliseconds.
    ///
    /// A negative duration is written as zero.
    mutating func write(_ duration: Duration, _ field: String) throws(WireError) {
        try write(UInt64(max(0, duration.milliseconds)), field)
    }

    /// Writes a duration in whole microseconds, or omits the field if the duration is `nil`.
    ///
    /// A negative duration is written as zero.
    mutating func writeMicrosecondsIfPresent(_ duration: Duration?, _ field: String)
        throws(WireError)
    {
        try writeIfPresent(duration.map { UInt64(max(0, $0.microseconds)) }, field)
    }

    /// Writes a duration in whole milliseconds, or omits the field if the duration is `nil`.
    mutating func writeIfPresent(_ duration: Duration?, _ field: String) throws(WireError) {
        if let duration { try write(duration, field) }
    }

    mutating func writeNestedObject(
        _ field: String, with write: (inout FieldWriter) throws(WireError) -> Void
    ) throws(WireError) {
        json.open("{", field)
        do { try write(&self) } catch { throw error.prefixingFieldPath(with: field) }
        json.close("}")
    }

    mutating func write(_ object: some WireObject, _ field: String) throws(WireError) {
        try writeNestedObject(field) { fields throws(WireError) in try object.write(to: &fields) }
    }

    mutating func write(_ elements: [some WireObject], _ field: String) throws(WireError) {
        json.open("[", field)
        for element in elements {
            json.open("{")
            do { try element.write(to: &self) } catch {
                throw error.prefixingFieldPath(with: "\(field)[]")
            }
            json.close("}")
        }
        json.close("]")
    }
}

extension WireError {
    /// Returns this error with the enclosing object's name prepended to its field path, so that
    /// `term` becomes `args.term`.
    fileprivate func prefixingFieldPath(with object: String) -> WireError {
        if case .malformed(let field) = self {
            .malformed(field: "\(object).\(field)")
        } else {
            self
        }
    }
}

internal import RaftJSON
internal import Raft

/// The fields of an outgoing JSON object.
struct FieldWriter {
    private var json = JSONWriter()

    /// Returns the bytes of the finished object.
    consuming func finish() -> [UInt8] { json.finish() }

    /// Writes a whole number; throws if it is above ``Limits/number``, because no peer would accept
    /// it.
    mutating func write(_ value: some WireNumber, _ field: String) throws(WireError) {
        guard value.number <= Limits.number else { throw .malformed(field: field) }
        json.write(value.number, field)
    }

    mutating func writeOrNull(_ value: (some WireNumber)?, _ field: String) throws(WireError) {
        guard let value else { return json.writeNull(field) }
        try write(value, field)
    }

    /// Writes a number, or leaves the field out.
    mutating func writeIfPresent(_ value: (some WireNumber)?, _ field: String) throws(WireError) {
        if let value { try write(value, field) }
    }

    /// Writes numbers as a text, separated by commas; leaves the field out if there are none.
    mutating func write(numbers: [some WireNumber], _ field: String) {
        guard !numbers.isEmpty else { return }
        write(numbers.map { "\($0.number)" }.joined(separator: ","), field)
    }

    /// Writes a position in a log into the fields for its term and its index.
    mutating func write(
        _ position: LogPosition, _ term: String, _ index: String
    ) throws(WireError) {
        try write(position.term, term)
        try write(position.index, index)
    }

    mutating func write(_ flag: Bool, _ field: String) { json.write(flag, field) }

    /// Writes a flag if it is true, or leaves the field out.
    mutating func writeIfSet(_ flag: Bool, _ field: String) {
        if flag { write(true, field) }
    }

    mutating func write(_ text: String, _ field: String) { json.write(text, field) }

    mutating func write(base64 bytes: [UInt8], _ field: String) { json.write(base64: bytes, field) }

    /// Writes a text, or leaves the field out.
    mutating func writeIfPresent(_ text: String?, _ field: String) {
        if let text { write(text, field) }
    }

    /// Writes a span in whole milliseconds; a negative one becomes zero.
    mutating func write(_ span: Duration, _ field: String) throws(WireError) {
        try write(UInt64(max(0, span.milliseconds)), field)
    }

    /// Writes a span in whole microseconds, or leaves the field out; a negative one becomes zero.
    mutating func writeMicrosecondsIfPresent(_ span: Duration?, _ field: String) throws(WireError) {
        try writeIfPresent(span.map { UInt64(max(0, $0.microseconds)) }, field)
    }

    /// Writes a span in whole milliseconds, or leaves the field out.
    mutating func writeIfPresent(_ span: Duration?, _ field: String) throws(WireError) {
        if let span { try write(span, field) }
    }

    mutating func write(
        _ field: String, with write: (inout FieldWriter) throws(WireError) -> Void
    ) throws(WireError) {
        json.open("{", field)
        do { try write(&self) } catch { throw error.inside(field) }
        json.close("}")
    }

    mutating func write(_ object: some WireObject, _ field: String) throws(WireError) {
        try write(field) { fields throws(WireError) in try object.write(to: &fields) }
    }

    mutating func write(_ elements: [some WireObject], _ field: String) throws(WireError) {
        json.open("[", field)
        for element in elements {
            json.open("{")
            do { try element.write(to: &self) } catch { throw error.inside("\(field)[]") }
            json.close("}")
        }
        json.close("]")
    }
}

extension WireError {
    /// The error as the enclosing object sees it.
    fileprivate func inside(_ object: String) -> WireError {
        if case .malformed(let field) = self {
            .malformed(field: "\(object).\(field)")
        } else {
            self
        }
    }
}

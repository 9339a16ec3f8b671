package import RaftJSON

/// A type that declares each of its fields once, in a table.
///
/// The table determines how the type is read from a datagram, how it is written to one, and how
/// `raftctl state --json` prints it. To add a fact, add a property and a row.
protocol Report: WireObject, FieldValue {
    /// A report in which every property has its default value.
    static var blank: Self { get }

    static var fields: [ReportField<Self>] { get }
}

extension Report {
    init(_ reader: FieldReader) throws(WireError) {
        self = .blank
        for field in Self.fields { try field.read(reader, &self) }
    }

    func write(to writer: inout FieldWriter) throws(WireError) {
        for field in Self.fields { try field.write(self, &writer) }
    }
}

extension StateReport {
    /// Writes the peer's fields of `raftctl state --json`.
    package func print(to json: inout JSONWriter) {
        var writer = FieldWriter(printingTo: json)
        // Writing fails only for a number that no datagram can have.
        try? write(to: &writer)
        json = writer.json
    }
}

/// One row in the table of a `Report`.
struct ReportField<Root: Report>: Sendable {
    /// When a datagram has the field.
    enum Presence {
        /// Only if the value is not the default.
        case ifSet
        /// Always, but a reader accepts a datagram without the field.
        case always
        /// Always. A reader rejects a datagram without the field.
        case required
    }

    /// When `raftctl state --json` has the field.
    enum Printing: Equatable {
        /// Whenever a datagram has it.
        case same
        /// Whenever a datagram has it, but under another name.
        case named(String)
        /// Always, and as `null` if there is no value.
        case always
        case never
    }

    let read: @Sendable (FieldReader, inout Root) throws(WireError) -> Void
    let write: @Sendable (Root, inout FieldWriter) throws(WireError) -> Void
}

extension ReportField {
    /// Declares that the property at `path` has the name `key` in a datagram.
    init<Value: FieldValue>(
        _ key: String, _ path: any WritableKeyPath<Root, Value> & Sendable,
        _ presence: Presence = .ifSet, json: Printing = .same
    ) {
        let defaultValue = Root.blank[keyPath: path]
        let printedKey = if case .named(let name) = json { name } else { key }
        read = { reader, report throws(WireError) in
            if let value = try Value.read(from: reader, key) {
                report[keyPath: path] = value
            } else if presence == .required {
                throw reader.malformedError(key)
            }
        }
        write = { report, writer throws(WireError) in
            let value = report[keyPath: path]
            let isSent = presence != .ifSet || value != defaultValue
            if !writer.isPrinting {
                if isSent { try value.write(to: &writer, key) }
            } else if json == .always || (isSent && json != .never) {
                try value.write(to: &writer, printedKey)
            }
        }
    }

    /// Declares a field that only `raftctl state --json` has, unless `value` returns `nil`.
    static func printed<Value: FieldValue>(
        _ key: String, _ value: @escaping @Sendable (Root) -> Value?
    ) -> Self {
        Self(
            read: { _, _ in },
            write: { report, writer throws(WireError) in
                if writer.isPrinting { try value(report)?.write(to: &writer, key) }
            })
    }
}

internal import RaftJSON
internal import RaftStore
internal import RaftText

/// One line of a backup from `raftctl export`, which holds a key and its value.
struct BackupLine: Hashable {
    let key: StoreKey
    let value: [UInt8]

    /// The total number of keys in the backup, which lets an import detect a truncated file.
    ///
    /// It is `nil` unless the line was written by `export --output`.
    var exportedKeys: UInt64?

    /// The name of the JSON field that holds `exportedKeys`.
    static let countField = "exportedKeys"

    /// The number of bytes that this key and value count towards the store's size limit.
    var cost: Int { StoreLimits.storageCost(of: key, value) }

    /// The reason why a line of a backup is invalid, and where in the line the problem is.
    struct ParseError: Error, Hashable {
        let problem: StoreProblem

        /// The column of the problem, counted in characters from 1 as in an editor.
        ///
        /// It is `nil` if the problem concerns the whole line.
        var column: Int?
    }
}

extension BackupLine {
    /// Parses one line of a backup, ignoring any JSON fields that the import does not need.
    ///
    /// `hasTerminator` is false if the file ends in this line.
    init(_ line: [UInt8], hasTerminator: Bool) throws(ParseError) {
        let object: JSONValue
        do throws(JSONSyntaxError) {
            object = try JSONParser.parseValue(line)
        } catch {
            throw ParseError(error, in: line, hasTerminator: hasTerminator)
        }
        do throws(StoreProblem) {
            try self.init(object)
        } catch {
            throw ParseError(problem: error)
        }
    }

    /// Reads the key and the value from a line's JSON object.
    ///
    /// Exports from etcd and Consul are rejected, because their Base64 values would otherwise be
    /// imported as plain text.
    private init(_ object: JSONValue) throws(StoreProblem) {
        guard !object.containsListOfEntries else { throw .singleJSONDocument }
        guard let name = try object.stringField("key") else { throw .missingField("key") }
        guard object["create_revision"] == nil else { throw .etcdExport }
        guard !object.isConsulEntry else { throw .consulExport }
        switch (try object.stringField("value"), try object.stringField("value64")) {
        case (nil, nil): throw .missingField("value")
        case (_?, _?): throw .invalidLine("the line has both value and value64: remove one")
        case (let text?, nil): value = Array(text.utf8)
        case (nil, let encoded?):
            guard let bytes = Base64.decode(encoded) else {
                throw .invalidLine("value64 is padded Base64")
            }
            value = bytes
        }
        key = try StoreKey(checking: Array(name.utf8))
        exportedKeys = object[Self.countField]?.number
        guard value.count <= StoreLimits.valueBytes else {
            throw .tooLarge("a value", limit: StoreLimits.valueBytes)
        }
    }
}

extension BackupLine.ParseError {
    /// Turns a JSON syntax error into a message that names the likely cause, such as a truncated
    /// file or the wrong encoding.
    fileprivate init(_ error: JSONSyntaxError, in bytes: [UInt8], hasTerminator: Bool) {
        let offset = error.offset
        let nonBlank = bytes.filter { !$0.isBlank }
        // If an escape sequence or a literal such as `true` is cut off, the parser stops at its
        // start, a few bytes before the end of the line.
        let stopsNearEnd = bytes.count - offset < 6 && !bytes[offset...].contains(0x7D)
        let isCutOff = offset == bytes.count || stopsNearEnd
        let isEscape = error.kind == .unknownEscape || error.kind == .invalidUnicodeEscape
        let beginsMultilineObject = nonBlank == [UInt8(ascii: "{")] && hasTerminator
        if nonBlank.first == UInt8(ascii: "[") || beginsMultilineObject {
            self.init(problem: .singleJSONDocument)
        } else if nonBlank.first == UInt8(ascii: "{"), !hasTerminator, isCutOff,
            error.kind != .trailingText
        {
            self.init(problem: .invalidLine("the file ends in the middle of a line"))
        } else if let invalid = bytes[...].firstInvalidUTF8 {
            self.init("this character is not UTF-8: save the file as UTF-8", at: invalid, in: bytes)
        } else if isEscape, let start = bytes[..<offset].lastIndex(of: UInt8(ascii: "\\")) {
            let escape = String(decoding: bytes[start...], as: UTF8.self)
                .prefix(error.kind == .invalidUnicodeEscape ? 6 : 2).prefix { $0 != "\"" }
            self.init(
                #"\#(escape) is no valid escape: write a backslash as \\"#, at: start, in: bytes)
        } else if nonBlank.first == UInt8(ascii: "{") {
            let expected = error.kind == .trailingText ? "the end of the line" : nil
            self.init("expected \(expected ?? error.expected)", at: offset, in: bytes)
        } else {
            self.init(problem: .notAnEntry)
        }
    }

    /// Creates an error for the given byte offset in a line, converting the offset to a column.
    private init(_ message: String, at offset: Int, in bytes: [UInt8]) {
        let column = String(decoding: bytes[..<offset], as: UTF8.self).count + 1
        self.init(problem: .invalidLine(message), column: column)
    }
}

extension JSONValue {
    /// Whether this JSON value contains a whole list of key-value pairs instead of a single pair.
    fileprivate var containsListOfEntries: Bool {
        if case .list = self { return true }
        guard case .object(let members) = self, self["key"] == nil else { return false }
        return members.contains { if case .list = $0.value { true } else { false } }
    }

    /// Whether this object looks like an entry from Consul's export.
    ///
    /// Such an entry has a number in `flags`, followed by Base64 in `value`. It has only fields
    /// that Consul writes.
    fileprivate var isConsulEntry: Bool {
        guard case .object(let members) = self, case .number? = self["flags"] else { return false }
        let names = members.map(\.key).filter { !["key", "namespace", "partition"].contains($0) }
        switch self["value"] {
        case nil, .null?: return names.allSatisfy(["flags", "value"].contains)
        case .string(let text)?:
            return names == ["flags", "value"] && Base64.decode(text) != nil
        case .number?, .bool?, .list?, .object?: return false
        }
    }

    /// Returns the string in the named field, or `nil` if the field is missing or null.
    ///
    /// It is an error if the field occurs twice or has another type.
    fileprivate func stringField(_ name: String) throws(StoreProblem) -> String? {
        guard case .object(let members) = self else { return nil }
        guard members.count(where: { $0.key == name }) <= 1 else {
            throw .invalidLine("\(name) is there twice")
        }
        switch self[name] {
        case nil, .null?: return nil
        case .string(let text)?: return text
        case .number?: throw .invalidLine("\(name) is a number: write it in quotation marks")
        case .bool(let flag)?: throw .invalidLine("\(name) is \(flag): write it in quotation marks")
        case .list?, .object?:
            throw .invalidLine(
                "\(name) is not a string: turn it into one, for example with jq's tojson")
        }
    }
}

extension StoreProblem {
    fileprivate static func invalidLine(_ message: String) -> Self { Self(.badRequest, message) }

    /// The error for a line that is not a JSON object.
    fileprivate static let notAnEntry = invalidLine(#"expected {"key":"…","value":"…"}"#)

    fileprivate static func missingField(_ field: String) -> Self {
        invalidLine("\(notAnEntry.message), but \(field) is missing or null")
    }

    /// The error for a file that is one JSON document instead of one object per line.
    fileprivate static let singleJSONDocument = invalidLine(
        "this is one JSON document; import takes one object on each line, as jq -c prints them")

    /// The error for a file that was exported from Consul, with the command that converts it.
    fileprivate static let consulExport = invalidLine(
        "flags shows that this is Consul's export, and its Base64 belongs in value64; convert it "
            + #"with jq -c '{key, value64: (.value // "")}'"#)

    /// The error for a file that was exported from etcd, with the command that converts it.
    fileprivate static let etcdExport = invalidLine(
        "create_revision shows that this is etcd's output, with keys and values in Base64; convert "
            + #"it with jq -c '{key: (.key | @base64d), value64: (.value // "")}'"#)
}

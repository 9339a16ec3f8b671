internal import RaftJSON
internal import Raft
internal import RaftStore
internal import RaftText

// The JSON body of `POST /store`.
extension HTTPStoreRequest.WriteRequest {
    /// Parses the conditions and changes in a JSON body of the form `{"if":[…],"do":[…]}`.
    ///
    /// - Throws: The first error in the body.
    init(json bytes: [UInt8]) throws(StoreProblem) {
        guard !bytes.startsWithWideCharacter else {
            throw .invalidJSON("the content is in UTF-16 or UTF-32: send it in UTF-8")
        }
        // A JSON parser may ignore a byte-order mark (RFC 8259, §8.1).
        let text = bytes.withoutByteOrderMark
        let value: JSONValue
        do throws(JSONSyntaxError) {
            value = try JSONParser.parseValue(text)
        } catch {
            let offset = bytes.count - text.count + error.offset
            throw .invalidJSON("\(error.expected) is expected after \(offset) bytes")
        }
        let fields = try value.objectFields("the content", allowing: ["if", "do"])
        let conditions = try fields.arrayField("if")
        let changes = try fields.arrayField("do")
        guard conditions.count + changes.count <= StoreLimits.requestParts else {
            throw .tooLarge("a request", limit: StoreLimits.requestParts, "conditions and changes")
        }
        style = .transaction
        self.conditions = try conditions.map(StoreCondition.init)
        self.changes = try changes.map(StoreChange.init)
    }
}

extension StoreCondition {
    /// Parses a condition of the form `{"key":"…","revision":3}`.
    fileprivate init(_ value: JSONValue) throws(StoreProblem) {
        let fields = try value.objectFields("a condition", allowing: ["key", "revision"])
        guard let key = try fields.stringField("key"),
            case .number(let number)? = fields["revision"],
            let revision = LogIndex(revision: number)
        else { throw .invalidJSON(#"a condition is {"key":"…","revision":3}"#) }
        self.init(try StoreKey(checking: Array(key.utf8)), .revision(revision))
    }
}

extension StoreChange {
    /// Parses a change of the form `{"put":"…","value":"…"}`, `{"put":"…","value64":"…"}` or
    /// `{"delete":"…"}`.
    fileprivate init(_ value: JSONValue) throws(StoreProblem) {
        let fields = try value.objectFields(
            "a change", allowing: ["put", "value", "value64", "delete"])
        let put = try fields.stringField("put")
        let delete = try fields.stringField("delete")
        let text = try fields.stringField("value")
        let encoded = try fields.stringField("value64")
        switch (put, delete, text, encoded) {
        case (nil, let name?, nil, nil): self = .delete(try StoreKey(checking: Array(name.utf8)))
        case (let name?, nil, let text?, nil):
            self = .put(try StoreKey(checking: Array(name.utf8)), value: Array(text.utf8))
        case (let name?, nil, nil, let encoded?):
            guard let value = Base64.decode(encoded) else {
                throw .invalidJSON("value64 is padded Base64")
            }
            self = .put(try StoreKey(checking: Array(name.utf8)), value: value)
        case _:
            throw .invalidJSON(
                #"a change is {"put":"…","value":"…"}, {"put":"…","value64":"…"} or {"delete":"…"}"#
            )
        }
    }
}

extension JSONValue {
    /// Returns the fields of this JSON object, and throws if a field is unknown or appears twice.
    fileprivate func objectFields(
        _ subject: String, allowing names: Set<String>
    ) throws(StoreProblem) -> [String: JSONValue] {
        guard case .object(let members) = self else {
            throw .invalidJSON("\(subject) is not an object")
        }
        var fields: [String: JSONValue] = [:]
        for member in members {
            guard names.contains(member.key) else {
                throw .invalidJSON("\(subject) has no field \(member.key.excerpt.quoted)")
            }
            guard fields.updateValue(member.value, forKey: member.key) == nil else {
                throw .invalidJSON("\(subject) has the field \(member.key.quoted) twice")
            }
        }
        return fields
    }
}

extension [String: JSONValue] {
    /// Returns the elements of the JSON array in this field, or an empty array if the field is
    /// missing.
    fileprivate func arrayField(_ name: String) throws(StoreProblem) -> [JSONValue] {
        guard let value = self[name] else { return [] }
        guard case .list(let elements) = value else {
            throw .invalidJSON("\(name.quoted) is not a list")
        }
        return elements
    }

    /// Returns the string in this field, or `nil` if the field is missing.
    fileprivate func stringField(_ name: String) throws(StoreProblem) -> String? {
        guard let value = self[name] else { return nil }
        guard case .string(let text) = value else {
            throw .invalidJSON("\(name.quoted) is not a string")
        }
        return text
    }
}

extension StoreProblem {
    fileprivate static func invalidJSON(_ message: String) -> StoreProblem {
        StoreProblem(.badRequest, message)
    }
}

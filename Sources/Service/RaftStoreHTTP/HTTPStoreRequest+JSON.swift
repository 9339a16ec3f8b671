internal import RaftJSON
internal import Raft
internal import RaftStore

// The content of `POST /store`.
extension HTTPStoreRequest.Write {
    /// Parses the conditions and changes in a JSON text: `{"if":[…],"do":[…]}`.
    ///
    /// - Throws: The first mistake in it.
    init(json bytes: [UInt8]) throws(StoreProblem) {
        guard !bytes.prefix(4).contains(0) else {
            throw .json("the content is in UTF-16 or UTF-32: send it in UTF-8")
        }
        let value: JSONValue
        do throws(JSONProblem) {
            value = try JSONParser.value(of: bytes.withMarkAsSpaces)
        } catch {
            throw .json("\(error.expected) is expected after \(error.offset) bytes")
        }
        let fields = try value.fields("the content", knowing: ["if", "do"])
        let conditions = try fields.list("if")
        let changes = try fields.list("do")
        guard conditions.count + changes.count <= StoreLimits.requestParts else {
            throw StoreProblem(
                .tooLarge,
                "a request has at most \(StoreLimits.requestParts) conditions and changes",
                limit: StoreLimits.requestParts)
        }
        style = .several
        self.conditions = []
        for condition in conditions { self.conditions.append(try StoreCondition(condition)) }
        var edits: [StoreChange] = []
        for change in changes { edits.append(try StoreChange(change)) }
        self.changes = edits
    }
}

extension StoreCondition {
    /// `{"key":"…","revision":3}`.
    fileprivate init(_ value: JSONValue) throws(StoreProblem) {
        let fields = try value.fields("a condition", knowing: ["key", "revision"])
        guard let key = try fields.text("key"), case .number(let number)? = fields["revision"],
            let revision = LogIndex(revision: number)
        else { throw .json(#"a condition is {"key":"…","revision":3}"#) }
        self.init(try StoreKey(checking: Array(key.utf8)), .revision(revision))
    }
}

extension StoreChange {
    /// `{"put":"…","value":"…"}`, `{"put":"…","value64":"…"}` or `{"delete":"…"}`.
    fileprivate init(_ value: JSONValue) throws(StoreProblem) {
        let fields = try value.fields(
            "a change", knowing: ["put", "value", "value64", "delete"])
        let put = try fields.text("put")
        let delete = try fields.text("delete")
        let text = try fields.text("value")
        let encoded = try fields.text("value64")
        switch (put, delete, text, encoded) {
        case (nil, let name?, nil, nil): self = .delete(try StoreKey(checking: Array(name.utf8)))
        case (let name?, nil, let text?, nil):
            self = .put(try StoreKey(checking: Array(name.utf8)), value: Array(text.utf8))
        case (let name?, nil, nil, let encoded?):
            guard let value = Base64.bytes(of: encoded) else {
                throw .json("value64 is padded Base64")
            }
            self = .put(try StoreKey(checking: Array(name.utf8)), value: value)
        case _:
            throw .json(
                #"a change is {"put":"…","value":"…"}, {"put":"…","value64":"…"} or {"delete":"…"}"#
            )
        }
    }
}

extension JSONValue {
    /// The fields of an object, each at most once; an unknown field is rejected.
    fileprivate func fields(
        _ subject: String, knowing names: Set<String>
    ) throws(StoreProblem) -> [String: JSONValue] {
        guard case .object(let members) = self else { throw .json("\(subject) is not an object") }
        var fields: [String: JSONValue] = [:]
        for member in members {
            guard names.contains(member.key) else {
                throw .json("\(subject) has no field \(member.key.quoted)")
            }
            guard fields.updateValue(member.value, forKey: member.key) == nil else {
                throw .json("\(subject) has the field \(member.key.quoted) twice")
            }
        }
        return fields
    }
}

extension [String: JSONValue] {
    /// The list in a field; empty if the field is not there.
    fileprivate func list(_ name: String) throws(StoreProblem) -> [JSONValue] {
        guard let value = self[name] else { return [] }
        guard case .list(let elements) = value else { throw .json("\(name.quoted) is not a list") }
        return elements
    }

    /// The text in a field; `nil` if the field is not there.
    fileprivate func text(_ name: String) throws(StoreProblem) -> String? {
        guard let value = self[name] else { return nil }
        guard case .string(let text) = value else { throw .json("\(name.quoted) is not a string") }
        return text
    }
}

extension [UInt8] {
    /// The text with spaces for its byte-order mark, which a parser may ignore (RFC 8259, §8.1).
    fileprivate var withMarkAsSpaces: [UInt8] {
        starts(with: "\u{FEFF}".utf8) ? Array("   ".utf8) + dropFirst(3) : self
    }
}

extension StoreProblem {
    fileprivate static func json(_ message: String) -> StoreProblem {
        StoreProblem(.badRequest, message)
    }
}

internal import RaftHTTP
internal import RaftJSON
internal import Raft
internal import RaftStore
internal import RaftText

// These extensions encode the requests and decode the responses that `SocketStore` exchanges with
// `raftd`.

extension ReceivedResponse {
    /// The revision in the response's `ETag` header, or zero if there is none.
    var revision: LogIndex { LogIndex(tag.flatMap { UInt64($0) } ?? 0) }

    /// The error that the body of a failed response describes.
    var problem: StoreProblem {
        guard status != 0 else {
            return StoreProblem(.unknown, "the answer on RAFT_SOCKET is too long, or is not HTTP")
        }
        let object = try? JSONParser.parseValue(body)
        guard let word = object?["error"]?.text, let kind = StoreProblem.Kind(rawValue: word) else {
            return StoreProblem(.unknown, "raftd answered with status \(status)")
        }
        return StoreProblem(
            kind, object?["message"]?.text ?? word,
            key: object?["key"]?.text.flatMap { StoreKey($0) },
            revision: object?["revision"]?.number.map { LogIndex($0) },
            limit: object?["limit"]?.number.map { Int(clamping: $0) })
    }
}

extension JSONValue {
    /// The bytes in this JSON object's `value` field, or those decoded from Base64 in its `value64`
    /// field.
    ///
    /// It is `nil` if neither field holds a valid value.
    var storedValue: [UInt8]? {
        self["value"]?.text.map { Array($0.utf8) }
            ?? self["value64"]?.text.flatMap { Base64.decode($0) }
    }
}

extension StoreListing {
    /// Parses the JSON body of a response that lists keys, or returns `nil` if it is not valid.
    init?(json: [UInt8]) {
        guard let object = try? JSONParser.parseValue(json),
            let revision = object["revision"]?.number,
            case .list(let keys)? = object["keys"]
        else { return nil }
        let elements = keys.compactMap { element -> Element? in
            guard let key = element["key"]?.text.flatMap({ StoreKey($0) }),
                let revision = element["revision"]?.number, let bytes = element["bytes"]?.number
            else { return nil }
            return Element(
                key, LogIndex(revision), bytes: Int(clamping: bytes), value: element.storedValue)
        }
        guard elements.count == keys.count else { return nil }
        self.init(revision: LogIndex(revision), elements: elements)
    }
}

extension StoreTransaction {
    /// The transaction encoded as the JSON body of a `POST /store` request.
    var json: [UInt8] {
        var writer = JSONWriter()
        writer.writeList(of: conditions, "if") { condition, writer in
            writer.write("\(condition.key)", "key")
            guard case .revision(let revision) = condition.expected else { return }
            writer.write(revision.number, "revision")
        }
        writer.writeList(of: changes, "do") { change, writer in
            switch change {
            case .put(let key, let value):
                writer.write("\(key)", "put")
                writer.write(Base64.encode(value), "value64")
            case .delete(let key): writer.write("\(key)", "delete")
            }
        }
        return writer.object
    }
}

extension [UInt8] {
    /// The bytes, percent-encoded for use in the path or the query of a URL.
    var percentEncoded: String {
        map { byte in
            let isPlain = byte.isLetterOrDigit || "-._~".utf8.contains(byte)
            return isPlain
                ? String(Unicode.Scalar(byte)) : "%" + Hexadecimal.text(of: byte).uppercased()
        }.joined()
    }
}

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

extension StoreListing {
    /// Parses the JSON body of a response that lists keys, or returns `nil` if it is not valid.
    init?(json: [UInt8]) {
        // A tree of `JSONValue` would slow down the export of a full store.
        guard let document = try? JSONParser.parseDocument(json),
            let revision = document.field("revision", of: .root).flatMap(document.number),
            let keys = document.field("keys", of: .root).flatMap(document.elements)
        else { return nil }
        let elements = keys.compactMap { element -> Element? in
            func field(_ name: String) -> JSONDocument.ValueIndex? {
                document.field(name, of: element)
            }
            guard let key = field("key").flatMap(document.text).flatMap({ StoreKey($0) }),
                let revision = field("revision").flatMap(document.number),
                let bytes = field("bytes").flatMap(document.number)
            else { return nil }
            let value =
                field("value").flatMap(document.text).map { Array($0.utf8) }
                ?? field("value64").flatMap(document.base64DecodedBytes)
            return Element(key, LogIndex(revision), bytes: Int(clamping: bytes), value: value)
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

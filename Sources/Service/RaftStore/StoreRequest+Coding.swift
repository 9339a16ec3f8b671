internal import Raft

// The encoding of requests and responses in datagrams, which uses the same binary format as the
// log.
extension StoreRequest {
    /// The request in the binary format that is sent in datagrams.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        switch self {
        case .position: writer.add(0)
        case .change(let request):
            writer.add(1)
            writer.add(text: request.encoded)
        case .value(let key, let revision):
            writer.add(2)
            writer.add(text: key.bytes)
            writer.add(revision?.number ?? .max)
        case .keys(let prefix, let hasValues):
            writer.add(3)
            writer.add(text: prefix.bytes)
            writer.add(hasValues ? 1 : 0)
        }
        return writer.bytes
    }

    /// Decodes a request, or returns `nil` if it is malformed or exceeds a limit.
    package init?(_ bytes: [UInt8]) {
        guard let request = ByteReader.decode(bytes, Self.read) else { return nil }
        self = request
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreRequest {
        switch try reader.number() {
        case 0: return .position
        case 1: return .change(try reader.text { StoreTransaction($0) })
        case 2:
            let key = try reader.key()
            let revision = try reader.index()
            return .value(key, unless: revision.number == .max ? nil : revision)
        case 3: return try .keys(withPrefix: .init(reader.text()), hasValues: reader.number() == 1)
        case _: throw Malformed()
        }
    }
}

extension StoreResponse {
    /// The response in the binary format that is sent in datagrams.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        switch self {
        case .position(let position):
            writer.add(0)
            writer.add(position.number)
        case .outcome(let outcome):
            writer.add(1)
            writer.add(text: outcome.encoded)
        case .value(let entry):
            writer.add(2)
            writer.add(entry?.revision.number ?? 0)
            writer.add(text: entry?.value ?? [])
        case .unchanged: writer.add(3)
        case .keys(let listing):
            writer.add(4)
            writer.add(listing.revision.number)
            for element in listing.elements {
                writer.add(text: element.key.bytes)
                writer.add(element.revision.number)
                writer.add(UInt64(element.bytes))
                writer.add(element.value == nil ? 0 : 1)
                if let value = element.value { writer.add(text: value) }
            }
        case .notUnderstood: writer.add(5)
        }
        return writer.bytes
    }

    /// Decodes a response, or returns `nil` if it is malformed.
    package init?(_ bytes: [UInt8]) {
        guard let response = ByteReader.decode(bytes, Self.read) else { return nil }
        self = response
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreResponse {
        switch try reader.number() {
        case 0: return .position(try reader.index())
        case 1: return .outcome(try reader.text { StoreOutcome($0) })
        case 2:
            let revision = try reader.index()
            let value = try reader.text()
            return .value(revision == .zero ? nil : Store.Entry(value: value, revision: revision))
        case 3: return .unchanged
        case 4: return try .keys(.init(revision: reader.index(), elements: reader.rest(element)))
        case 5: return .notUnderstood
        case _: throw Malformed()
        }
    }

    private static func element(_ reader: inout ByteReader) throws -> StoreListing.Element {
        let key = try reader.key()
        let revision = try reader.index()
        let bytes = try reader.number()
        let hasValue = try reader.number()
        guard hasValue <= 1 else { throw Malformed() }
        return StoreListing.Element(
            key, revision, bytes: Int(clamping: bytes),
            value: hasValue == 1 ? try reader.text() : nil)
    }
}

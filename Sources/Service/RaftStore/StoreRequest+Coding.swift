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
            writer.add(byteString: request.encoded)
        case .value(let key, let revision):
            writer.add(2)
            writer.add(byteString: key.bytes)
            writer.add(revision?.number ?? .max)
        case .nextValue(let key, let revision):
            // This is the encoding of `value`, and a last number that asks the leader to wait.
            writer.add(2)
            writer.add(byteString: key.bytes)
            writer.add(revision.number)
            writer.add(1)
        case .keys(let prefix, let hasValues):
            writer.add(3)
            writer.add(byteString: prefix.bytes)
            writer.add(hasValues ? 1 : 0)
        }
        return writer.bytes
    }

    /// Decodes a request, or returns `nil` if it is malformed or exceeds a limit.
    package init?(_ bytes: [UInt8]) {
        guard let request = ByteReader.decodeValue(bytes, Self.read) else { return nil }
        self = request
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreRequest {
        switch try reader.readNumber() {
        case 0: return .position
        case 1: return .change(try reader.readByteString { StoreTransaction($0) })
        case 2:
            let key = try reader.readKey()
            let revision = try reader.readIndex()
            if (try? reader.readNumber()) == 1 { return .nextValue(key, after: revision) }
            return .value(key, unless: revision.number == .max ? nil : revision)
        case 3:
            return try .keys(
                withPrefix: .init(reader.readByteString()), hasValues: reader.readNumber() == 1)
        case _: throw MalformedDataError()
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
            writer.add(byteString: outcome.encoded)
        case .value(let entry):
            writer.add(2)
            writer.add(entry?.revision.number ?? 0)
            writer.add(byteString: entry?.value ?? [])
        case .unchanged: writer.add(3)
        case .keys(let listing):
            writer.add(4)
            writer.add(listing.revision.number)
            for element in listing.elements {
                writer.add(byteString: element.key.bytes)
                writer.add(element.revision.number)
                writer.add(UInt64(element.bytes))
                writer.add(element.value == nil ? 0 : 1)
                if let value = element.value { writer.add(byteString: value) }
            }
        case .notUnderstood: writer.add(5)
        }
        return writer.bytes
    }

    /// Decodes a response, or returns `nil` if it is malformed.
    package init?(_ bytes: [UInt8]) {
        guard let response = ByteReader.decodeValue(bytes, Self.read) else { return nil }
        self = response
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreResponse {
        switch try reader.readNumber() {
        case 0: return .position(try reader.readIndex())
        case 1: return .outcome(try reader.readByteString { StoreOutcome($0) })
        case 2:
            let revision = try reader.readIndex()
            let value = try reader.readByteString()
            return .value(revision == .zero ? nil : Store.Entry(value: value, revision: revision))
        case 3: return .unchanged
        case 4:
            return try .keys(
                .init(revision: reader.readIndex(), elements: reader.readRemaining(readElement)))
        case 5: return .notUnderstood
        case _: throw MalformedDataError()
        }
    }

    private static func readElement(_ reader: inout ByteReader) throws -> StoreListing.Element {
        let key = try reader.readKey()
        let revision = try reader.readIndex()
        let bytes = try reader.readNumber()
        let hasValue = try reader.readNumber()
        guard hasValue <= 1 else { throw MalformedDataError() }
        return StoreListing.Element(
            key, revision, bytes: Int(clamping: bytes),
            value: hasValue == 1 ? try reader.readByteString() : nil)
    }
}

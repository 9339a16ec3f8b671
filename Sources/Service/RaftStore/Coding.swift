internal import Raft

// The binary format of the store's log commands, snapshots, requests and responses. A number takes
// eight bytes in little-endian order, and a byte string is preceded by its length.

/// Encodes a sequence of numbers and length-prefixed byte strings in the store's binary format.
struct ByteWriter {
    private(set) var bytes: [UInt8] = []

    /// Creates an empty writer.
    ///
    /// The default capacity holds most transactions and outcomes in a single allocation.
    init(capacity: Int = 216) { bytes.reserveCapacity(capacity) }

    mutating func add(_ number: UInt64) {
        unsafe withUnsafeBytes(of: number.littleEndian) { unsafe bytes += $0 }
    }

    mutating func add(byteString: [UInt8]) {
        add(UInt64(byteString.count))
        bytes += byteString
    }
}

/// The error that is thrown when encoded data ends too early or contains an invalid value.
struct MalformedDataError: Error {}

/// Decodes a sequence of numbers and length-prefixed byte strings that `ByteWriter` has encoded.
struct ByteReader {
    private let bytes: [UInt8]
    private var position = 0

    var isAtEnd: Bool { position == bytes.count }

    /// Decodes a value from the bytes with the closure `read`, and returns `nil` if the bytes are
    /// malformed.
    static func decodeValue<Value>(
        _ bytes: [UInt8], _ read: (inout ByteReader) throws -> Value
    ) -> Value? {
        var reader = ByteReader(bytes: bytes)
        return try? read(&reader)
    }

    mutating func readNumber() throws -> UInt64 {
        guard bytes.count - position >= 8 else { throw MalformedDataError() }
        defer { position += 8 }
        return (0..<8).reduce(0) { $0 | UInt64(bytes[position + $1]) << (8 * $1) }
    }

    mutating func readByteString() throws -> [UInt8] {
        let count = try readNumber()
        guard count <= UInt64(bytes.count - position) else { throw MalformedDataError() }
        defer { position += Int(count) }
        return Array(bytes[position..<position + Int(count)])
    }

    /// Reads a length-prefixed byte string, and converts it to a value with `decode`.
    mutating func readByteString<Value>(as decode: ([UInt8]) -> Value?) throws -> Value {
        guard let value = decode(try readByteString()) else { throw MalformedDataError() }
        return value
    }

    mutating func readKey() throws -> StoreKey { try readByteString { StoreKey($0) } }

    /// Reads one element after another until the end of the data.
    mutating func readRemaining<Element>(_ read: (inout ByteReader) throws -> Element) throws
        -> [Element]
    {
        var elements: [Element] = []
        while !isAtEnd { elements.append(try read(&self)) }
        return elements
    }

    mutating func readIndex() throws -> LogIndex { LogIndex(try readNumber()) }
}

internal import Raft

// The bytes of commands, snapshots, questions and answers: numbers of eight bytes, little-endian,
// and texts after their length.

/// Encodes numbers and texts, one after the other.
struct ByteWriter {
    private(set) var bytes: [UInt8] = []

    /// By default, most commands and outcomes need a single allocation.
    init(capacity: Int = 216) { bytes.reserveCapacity(capacity) }

    mutating func add(_ number: UInt64) {
        unsafe withUnsafeBytes(of: number.littleEndian) { unsafe bytes += $0 }
    }

    mutating func add(text: [UInt8]) {
        add(UInt64(text.count))
        bytes += text
    }
}

/// The bytes end too early, or have a value that is not allowed.
struct Malformed: Error {}

/// Decodes numbers and texts, one after the other.
struct ByteReader {
    private let bytes: [UInt8]
    private var position = 0

    var isAtEnd: Bool { position == bytes.count }

    /// The value that `read` finds in these bytes; `nil` if they are malformed.
    static func decode<Value>(
        _ bytes: [UInt8], _ read: (inout ByteReader) throws -> Value
    ) -> Value? {
        var reader = ByteReader(bytes: bytes)
        return try? read(&reader)
    }

    mutating func number() throws -> UInt64 {
        guard bytes.count - position >= 8 else { throw Malformed() }
        defer { position += 8 }
        return (0..<8).reduce(0) { $0 | UInt64(bytes[position + $1]) << (8 * $1) }
    }

    mutating func text() throws -> [UInt8] {
        let count = try number()
        guard count <= UInt64(bytes.count - position) else { throw Malformed() }
        defer { position += Int(count) }
        return Array(bytes[position..<position + Int(count)])
    }

    /// A value that is encoded in a text of its own.
    mutating func text<Value>(as decode: ([UInt8]) -> Value?) throws -> Value {
        guard let value = decode(try text()) else { throw Malformed() }
        return value
    }

    mutating func key() throws -> StoreKey { try text { StoreKey($0) } }

    /// Elements up to the end of the bytes.
    mutating func rest<Element>(_ read: (inout ByteReader) throws -> Element) throws -> [Element] {
        var elements: [Element] = []
        while !isAtEnd { elements.append(try read(&self)) }
        return elements
    }

    mutating func index() throws -> LogIndex { LogIndex(try number()) }
}

/// A key of the store, which consists of 1 to 256 bytes of UTF-8 without control characters.
///
/// Keys are compared byte by byte, as a shell compares them. Swift's `String` would treat two
/// Unicode spellings of the same letter as equal.
package struct StoreKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The key's bytes, in UTF-8.
    package let bytes: [UInt8]

    /// Creates a key from its bytes, or returns `nil` if they are not a valid key.
    package init?(_ bytes: [UInt8]) {
        guard (1...StoreLimits.keyBytes).contains(bytes.count) else { return nil }
        let isPrintableASCII = bytes.allSatisfy { 0x20..<0x7F ~= $0 }
        if !isPrintableASCII {
            guard let text = String(validating: bytes, as: UTF8.self),
                !text.unicodeScalars.contains(where: \.isControl)
            else { return nil }
        }
        self.bytes = bytes
    }

    /// Creates a key from a string, or returns `nil` if the string is not a valid key.
    package init?(_ name: String) { self.init(Array(name.utf8)) }

    package static func < (one: StoreKey, other: StoreKey) -> Bool { one.precedes(other.bytes) }

    /// Returns whether this key sorts before these bytes.
    ///
    /// Keys often share a long prefix, which this method skips eight bytes at a time.
    func precedes(_ other: [UInt8]) -> Bool {
        let common = min(bytes.count, other.count)
        var offset = 0
        while offset + 8 <= common, bytes.word(at: offset) == other.word(at: offset) { offset += 8 }
        while offset < common, bytes[offset] == other[offset] { offset += 1 }
        return offset < common ? bytes[offset] < other[offset] : bytes.count < other.count
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    /// A prefix that selects keys.
    ///
    /// Unlike a key, it may be empty, or end in the middle of a UTF-8 character.
    package struct Prefix: Hashable, Sendable, ExpressibleByStringLiteral {
        package let bytes: [UInt8]

        package init(_ bytes: [UInt8]) { self.bytes = bytes }

        package init(stringLiteral text: String) { bytes = Array(text.utf8) }
    }
}

extension [UInt8] {
    /// Returns the eight bytes at this offset, which must all exist, as one number.
    fileprivate func word(at offset: Int) -> UInt64 {
        unsafe withUnsafeBytes { unsafe $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self) }
    }
}

extension Unicode.Scalar {
    fileprivate var isControl: Bool { value < 0x20 || 0x7F...0x9F ~= value }
}

/// The size limits of the store, which are the same on all peers.
package enum StoreLimits {
    /// The maximum length of a key, in bytes.
    package static let keyBytes = 256

    /// The maximum length of a value, in bytes.
    package static let valueBytes = 65_536

    /// The maximum total size of the keys and values in one transaction, in bytes.
    ///
    /// A transaction has to fit into a single command of the Raft log.
    package static let requestBytes = 131_072

    /// The maximum number of conditions and changes in one transaction.
    package static let requestParts = 256

    /// The maximum size of the whole store, in bytes.
    ///
    /// It is small enough for a follower with an empty log to receive the store in less than a
    /// second.
    package static let storeBytes = 4 << 20

    /// The number of bytes added to the size of each entry, on top of its key and value.
    ///
    /// This approximates the memory that an entry needs.
    package static let overhead = 64

    /// Returns the number of bytes that a key and its value count against ``storeBytes``.
    package static func storageCost(of key: StoreKey, _ value: [UInt8]) -> Int {
        key.bytes.count + value.count + overhead
    }
}

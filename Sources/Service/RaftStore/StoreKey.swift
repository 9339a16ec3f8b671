/// The name of a value: 1 to 256 bytes of UTF-8 without control characters.
///
/// Keys are compared by their bytes, as a shell does it. Swift would take two spellings of one
/// letter for the same text.
package struct StoreKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The UTF-8 of the key.
    package let bytes: [UInt8]

    /// Makes a key of these bytes; `nil` if they are no valid key.
    package init?(_ bytes: [UInt8]) {
        guard (1...StoreLimits.keyBytes).contains(bytes.count),
            bytes.allSatisfy({ 0x20..<0x7F ~= $0 })
                || String(validating: bytes, as: UTF8.self)?.unicodeScalars
                    .contains(where: \.isControl) == false
        else { return nil }
        self.bytes = bytes
    }

    /// Makes a key of this name; `nil` if it is no valid key.
    package init?(_ name: String) { self.init(Array(name.utf8)) }

    package static func < (one: StoreKey, other: StoreKey) -> Bool {
        one.bytes.lexicographicallyPrecedes(other.bytes)
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    /// The beginning of some keys; it may be empty, or end in the middle of a letter.
    package struct Prefix: Hashable, Sendable, ExpressibleByStringLiteral {
        package let bytes: [UInt8]

        package init(_ bytes: [UInt8]) { self.bytes = bytes }

        package init(stringLiteral text: String) { bytes = Array(text.utf8) }
    }
}

extension Unicode.Scalar {
    fileprivate var isControl: Bool { value < 0x20 || 0x7F...0x9F ~= value }
}

/// The limits of a store, which are the same on all peers.
package enum StoreLimits {
    /// The longest key, in bytes.
    package static let keyBytes = 256

    /// The longest value, in bytes.
    package static let valueBytes = 65_536

    /// The keys and values of one request, in bytes: the request has to fit into one command of the
    /// log.
    package static let requestBytes = 131_072

    /// The conditions and changes of one request.
    package static let requestParts = 256

    /// All keys and values, in bytes: a follower without a log receives them in less than a second.
    package static let storeBytes = 4 << 20

    /// The cost of a key besides its name and its value, in bytes: about the memory that it needs.
    package static let overhead = 64

    /// How many bytes of the store's limit a key uses.
    package static func cost(of key: StoreKey, _ value: [UInt8]) -> Int {
        key.bytes.count + value.count + overhead
    }
}

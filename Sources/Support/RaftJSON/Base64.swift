/// A strict Base64 encoder and decoder (RFC 4648, section 4).
///
/// Every log entry passes through here on its way to a follower. So the loops handle a whole group
/// of three bytes and four characters at once, and check the bounds only before they begin.
package enum Base64 {
    private static let alphabet = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    private static var padding: UInt8 { UInt8(ascii: "=") }

    /// The two characters for each value of 12 bits, with the first one in the lower byte.
    private static let pairs: [UInt16] = (0..<4_096).map { (bits: Int) -> UInt16 in
        UInt16(alphabet[bits >> 6]) | UInt16(alphabet[bits & 63]) << 8
    }

    /// The 6-bit value of each character, indexed by its byte.
    ///
    /// A character that is not in the alphabet has all bits set.
    private static let values: [UInt32] = {
        var values = [UInt32](repeating: .max, count: 256)
        for (value, character) in alphabet.enumerated() { values[Int(character)] = UInt32(value) }
        return values
    }()

    /// Encodes bytes as Base64, padded to a multiple of four characters.
    package static func encode(_ bytes: [UInt8]) -> String {
        var text = [UInt8](repeating: 0, count: encodedLength(of: bytes))
        unsafe text.withUnsafeMutableBufferPointer { unsafe writeEncoded(bytes, into: $0) }
        return String(decoding: text, as: UTF8.self)
    }

    /// Decodes a Base64 string, or returns `nil` unless the string is exactly what ``encode(_:)``
    /// would produce.
    package static func decode(_ text: String) -> [UInt8]? {
        let characters = Array(text.utf8)
        return decode(characters.span)
    }

    /// Returns the number of characters that the given bytes take up in Base64.
    static func encodedLength(of bytes: [UInt8]) -> Int { (bytes.count + 2) / 3 * 4 }

    /// Encodes bytes into a buffer of exactly `encodedLength(of:)` characters.
    static func writeEncoded(_ bytes: [UInt8], into text: UnsafeMutableBufferPointer<UInt8>) {
        precondition(encodedLength(of: bytes) == text.count, "the text has room")
        guard !bytes.isEmpty else { return }
        let table = pairs
        let pairs = table.span
        func write(_ bits: UInt32, asGroup group: Int) {
            let first = unsafe UInt32(pairs[unchecked: Int(bits >> 12 & 4_095)])
            let second = unsafe UInt32(pairs[unchecked: Int(bits & 4_095)])
            unsafe UnsafeMutableRawBufferPointer(text).storeBytes(
                of: (first | second << 16).littleEndian, toByteOffset: group &* 4, as: UInt32.self)
        }
        // A load takes four bytes, so it would reach beyond the last group.
        let last = text.count / 4 - 1
        let input = unsafe bytes.span.bytes
        for group in 0..<last {
            let word = unsafe input.unsafeLoadUnaligned(
                fromUncheckedByteOffset: group &* 3, as: UInt32.self)
            write(word.bigEndian >> 8, asGroup: group)
        }
        let rest = bytes[(last * 3)...]
        let missing = 3 - rest.count
        write(rest.reduce(0) { $0 << 8 | UInt32($1) } << (8 * missing), asGroup: last)
        for index in (text.count - missing)..<text.count { unsafe text[index] = padding }
    }

    /// Decodes Base64 characters, or returns `nil` if they are invalid.
    static func decode(_ text: Span<UInt8>) -> [UInt8]? {
        guard text.count.isMultiple(of: 4) else { return nil }
        guard !text.isEmpty else { return [] }
        var missing = 0
        while missing < 2, text[text.count - 1 - missing] == padding { missing += 1 }
        let last = text.count / 4 - 1
        var isValid = false
        // A store writes four bytes, of which the next group overwrites one.
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: last * 3 + 4) { bytes, count in
            let table = values
            let values = table.span
            var allBits: UInt32 = 0
            func read(group: Int, characters: Int) -> UInt32 {
                var bits: UInt32 = 0
                for index in 0..<characters {
                    let character = unsafe text[unchecked: group &* 4 &+ index]
                    bits |= unsafe values[unchecked: Int(character)] &<< (18 &- 6 &* index)
                }
                unsafe UnsafeMutableRawBufferPointer(bytes).storeBytes(
                    of: (bits << 8).bigEndian, toByteOffset: group &* 3, as: UInt32.self)
                return bits
            }
            for group in 0..<last { allBits |= read(group: group, characters: 4) }
            let lastBits = read(group: last, characters: 4 - missing)
            // The bits of the last character that belong to no byte must be zero.
            isValid = allBits | lastBits < 1 << 24 && lastBits.trailingZeroBitCount >= 8 * missing
            count = last * 3 + 3 - missing
        }
        return isValid ? bytes : nil
    }
}

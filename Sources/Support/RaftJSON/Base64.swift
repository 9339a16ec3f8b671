internal import CRaftBytes

/// A strict Base64 encoder and decoder (RFC 4648, section 4).
///
/// Vector instructions process most of the input if the processor has them, and portable Swift code
/// processes the rest.
package enum Base64 {
    private static let alphabet = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    /// The 6-bit value of each character, indexed by its byte.
    ///
    /// A character that is not in the alphabet has the value 255.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 255, count: 256)
        for (value, character) in alphabet.enumerated() { values[Int(character)] = UInt8(value) }
        return values
    }()

    /// Encodes bytes as Base64, padded to a multiple of four characters.
    package static func encode(_ bytes: [UInt8]) -> String { encode(bytes, isPortable: false) }

    /// Decodes a Base64 string, or returns `nil` unless the string is exactly what ``encode(_:)``
    /// would produce.
    package static func decode(_ text: String) -> [UInt8]? {
        let characters = Array(text.utf8)
        return decode(characters.span)
    }

    /// Decodes a JSON string that contains Base64, or returns `nil` if the Base64 is invalid.
    ///
    /// `position` must point just past the opening quotation mark. On return, it points at the
    /// closing one.
    package static func decodeJSONString(in text: Span<UInt8>, at position: inout Int) -> [UInt8]? {
        let start = position
        position = unsafe text.extracting(start...).withUnsafeBufferPointer {
            unsafe start + cbytes_skip_to_quote($0.baseAddress, $0.count)
        }
        return decode(text.extracting(start..<position))
    }

    static func encode(_ bytes: [UInt8], isPortable: Bool) -> String {
        var text = [UInt8](repeating: 0, count: encodedLength(of: bytes))
        unsafe text.withUnsafeMutableBufferPointer {
            unsafe writeEncoded(bytes, into: $0, isPortable: isPortable)
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Returns the number of characters that the given bytes take up in Base64.
    static func encodedLength(of bytes: [UInt8]) -> Int { (bytes.count + 2) / 3 * 4 }

    /// Encodes bytes into a buffer of exactly `encodedLength(of:)` characters.
    ///
    /// If `isPortable` is true, no vector instructions are used.
    static func writeEncoded(
        _ bytes: [UInt8], into text: UnsafeMutableBufferPointer<UInt8>, isPortable: Bool = false
    ) {
        precondition(encodedLength(of: bytes) == text.count, "the text has room")
        let done =
            isPortable ? 0 : unsafe cbytes_encode_base64(bytes, bytes.count, text.baseAddress)
        let alphabet = Self.alphabet
        for start in stride(from: done, to: bytes.count, by: 3) {
            let count = min(3, bytes.count - start)
            var bits = 0
            for index in 0..<3 {
                bits = bits << 8 | (index < count ? Int(bytes[start + index]) : 0)
            }
            for index in 0..<4 {
                unsafe text[start / 3 * 4 + index] =
                    index <= count ? alphabet[bits &>> (18 - 6 * index) & 63] : UInt8(ascii: "=")
            }
        }
    }

    /// Decodes Base64 characters, or returns `nil` if they are invalid.
    ///
    /// If `isPortable` is true, no vector instructions are used.
    static func decode(_ text: Span<UInt8>, isPortable: Bool = false) -> [UInt8]? {
        guard text.count.isMultiple(of: 4) else { return nil }
        // With a capacity of 0, the initializer below would write to the empty array that all
        // threads share.
        guard !text.isEmpty else { return [] }
        var end = text.count
        while end > max(0, text.count - 2), text[end - 1] == UInt8(ascii: "=") { end -= 1 }
        // The array can start uninitialized, because the vector code and the loop below write every
        // byte.
        var bytes = unsafe [UInt8](unsafeUninitializedCapacity: end * 3 / 4) { _, count in
            count = end * 3 / 4
        }
        let done = unsafe text.withUnsafeBufferPointer { text in
            isPortable ? 0 : unsafe cbytes_decode_base64(text.baseAddress, end, &bytes)
        }
        let values = Self.values
        var bits = 0
        var next = done / 4 * 3
        for index in done..<end {
            let value = values[Int(text[index])]
            guard value < 64 else { return nil }
            bits = (bits << 6 | Int(value)) & 0xFFFF
            // The second, third and fourth characters of a group each complete one byte.
            let left = 6 - index % 4 * 2
            guard left < 6 else { continue }
            bytes[next] = UInt8(bits &>> left & 255)
            next += 1
        }
        // The unused bits of the last character must be zero.
        let isExact = bits & (1 << (2 * (text.count - end)) - 1) == 0
        return isExact ? bytes : nil
    }
}

/// Base64 (RFC 4648, section 4).
package enum Base64 {
    private static let alphabet = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    /// The value of each character; 255 for one that is not allowed.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 255, count: 256)
        for (value, character) in alphabet.enumerated() { values[Int(character)] = UInt8(value) }
        return values
    }()

    /// Encodes bytes, padded to a multiple of four characters.
    package static func text(of bytes: [UInt8]) -> String {
        let alphabet = Self.alphabet
        var text = [UInt8](repeating: UInt8(ascii: "="), count: (bytes.count + 2) / 3 * 4)
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let count = min(3, bytes.count - start)
            var bits = 0
            for index in 0..<3 {
                bits = bits << 8 | (index < count ? Int(bytes[start + index]) : 0)
            }
            for index in 0...count {
                text[start / 3 * 4 + index] = alphabet[bits &>> (18 - 6 * index) & 63]
            }
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Decodes a text; `nil` if it is not exactly what ``text(of:)`` writes.
    package static func bytes(of text: String) -> [UInt8]? {
        let characters = Array(text.utf8)
        let padding = characters.suffix(2).count { $0 == UInt8(ascii: "=") }
        guard characters.count.isMultiple(of: 4) else { return nil }
        let values = Self.values
        var bytes: [UInt8] = []
        bytes.reserveCapacity(characters.count / 4 * 3)
        var bits = 0
        for (index, character) in characters.dropLast(padding).enumerated() {
            let value = values[Int(character)]
            guard value < 64 else { return nil }
            bits = (bits << 6 | Int(value)) & 0xFFFF
            // The second, the third and the fourth character of a group complete a byte each.
            let left = 6 - index % 4 * 2
            if left < 6 { bytes.append(UInt8(bits &>> left & 255)) }
        }
        // The unused bits of the last character must be zero.
        let isExact = bits & [0, 3, 15][padding] == 0
        return isExact ? bytes : nil
    }
}

import Testing

@testable import RaftJSON

@Suite("Base64")
struct Base64Tests {
    private func bytes(_ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: ($0 + count) &* 167 >> 1) }
    }

    @Test("the examples of RFC 4648 are encoded and decoded correctly")
    func examples() {
        for (count, text) in ["", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"]
            .enumerated()
        {
            let bytes = Array("foobar".utf8.prefix(count))
            #expect(Base64.encode(bytes) == text)
            #expect(Base64.decode(text) == bytes)
        }
    }

    private let alphabet = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

    /// Encodes one bit after the other, as the RFC describes it.
    private func encodeBitByBit(_ bytes: [UInt8]) -> String {
        let bits = bytes.flatMap { byte in (0..<8).map { Int(byte >> (7 - $0) & 1) } }
        let text = stride(from: 0, to: bits.count, by: 6).map { start in
            alphabet[(bits[start...].prefix(6) + [0, 0, 0, 0]).prefix(6).reduce(0) { $0 * 2 + $1 }]
        }
        let padding = String(repeating: "=", count: (4 - text.count % 4) % 4)
        return String(decoding: text, as: UTF8.self) + padding
    }

    @Test("inputs of many lengths are encoded as the RFC describes, and decoded again")
    func lengths() {
        for bytes in (0..<100).map(bytes) + [Array(0...255) + Array(0...255) + Array(0...255)] {
            let text = encodeBitByBit(bytes)
            #expect(Base64.encode(bytes) == text)
            #expect(Base64.decode(text) == bytes)
        }
    }

    @Test(
        "the decoder accepts a changed character only if the encoder could have written it",
        arguments: [1, 2, 3, 10, 11, 12])
    func characters(count: Int) {
        let valid = Array(Base64.encode(bytes(count)).utf8)
        for position in valid.indices {
            let wrong = (UInt8.min ... .max).filter { character in
                var text = valid
                text[position] = character
                guard let decoded = Base64.decode(text.span) else {
                    return alphabet.contains(character) && position < count * 8 / 6
                }
                return Array(encodeBitByBit(decoded).utf8) != text
            }
            #expect(wrong == [], "at \(position)")
        }
    }

    @Test("plain text ends at the first byte that JSON treats specially, wherever that is")
    func endOfPlainText() {
        for position in 0..<20 {
            let wrong = (UInt8.min ... .max).filter { byte in
                var text = Array(" !#[]~ ~~!!##[[]]  ~".utf8)
                text[position] = byte
                return text.span.endOfPlainText(from: 0) != (byte.isPlainJSONText ? 20 : position)
            }
            #expect(wrong == [], "at \(position)")
        }
    }
}

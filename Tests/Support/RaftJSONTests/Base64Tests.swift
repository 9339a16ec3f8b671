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

    @Test("the SIMD code encodes and decodes like the portable code, for inputs of many lengths")
    func lengths() {
        for bytes in (0..<100).map(bytes) + [Array(0...255) + Array(0...255) + Array(0...255)] {
            let text = Base64.encode(bytes, isPortable: true)
            #expect(Base64.encode(bytes) == text)
            #expect(Base64.decode(text) == bytes)
        }
    }

    @Test("the SIMD decoder and the portable decoder reject the same characters at every position")
    func characters() {
        let valid = Array(Base64.encode(bytes(39)).utf8)
        for position in valid.indices {
            let differing = (UInt8.min ... .max).filter { character in
                var text = valid
                text[position] = character
                return Base64.decode(text.span) != Base64.decode(text.span, isPortable: true)
            }
            #expect(differing == [], "at \(position)")
        }
    }
}

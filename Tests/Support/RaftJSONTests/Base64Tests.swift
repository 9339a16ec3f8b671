import Testing

@testable import RaftJSON

@Suite("Base64")
struct Base64Tests {
    private func bytes(_ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: ($0 + count) &* 167 >> 1) }
    }

    @Test("the examples of RFC 4648 are written and read")
    func examples() {
        for (count, text) in ["", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"]
            .enumerated()
        {
            let bytes = Array("foobar".utf8.prefix(count))
            #expect(Base64.encode(bytes) == text)
            #expect(Base64.decode(text) == bytes)
        }
    }

    @Test("the vector instructions write and read what the portable code does, at every length")
    func lengths() {
        for bytes in (0..<100).map(bytes) + [Array(0...255) + Array(0...255) + Array(0...255)] {
            let text = Base64.encode(bytes, isPortable: true)
            #expect(Base64.encode(bytes) == text)
            #expect(Base64.decode(text) == bytes)
        }
    }

    @Test("both refuse the same characters, at every place")
    func characters() {
        let valid = Array(Base64.encode(bytes(39)).utf8)
        for place in valid.indices {
            let differing = (UInt8.min ... .max).filter { character in
                var text = valid
                text[place] = character
                return Base64.decode(text.span) != Base64.decode(text.span, isPortable: true)
            }
            #expect(differing == [], "at \(place)")
        }
    }
}

import RaftText
import Testing

@Suite("Turning the bytes of a file into text")
struct DecodingTests {
    @Test(
        "a byte-order mark decides the encoding, and is removed",
        arguments: [
            [0xC3, 0xA9], [0xEF, 0xBB, 0xBF, 0xC3, 0xA9], [0xFF, 0xFE, 0xE9, 0],
            [0xFE, 0xFF, 0, 0xE9],
        ] as [[UInt8]])
    func marks(bytes: [UInt8]) { #expect(bytes.decodedText == Array("é".utf8)) }

    @Test(
        "UTF-16 without its mark, damaged UTF-16 and UTF-32 are refused",
        arguments: [
            [97, 0], [0, 97], [0xFF, 0xFE, 97], [0xFF, 0xFE, 0x3D, 0xD8], [0, 0, 0, 97],
            [0xFF, 0xFE, 0, 0, 97, 0, 0, 0], [0, 0, 0xFE, 0xFF, 0, 0, 0, 97],
        ] as [[UInt8]])
    func refusals(bytes: [UInt8]) { #expect(bytes.decodedText == nil) }

    @Test("invalid UTF-8 is kept, so that it can stand in a comment or be named in an error")
    func latin() {
        let bytes = Array("# é".utf8) + [0xFC]
        #expect(bytes.decodedText == bytes)
        #expect(bytes[...].firstInvalidUTF8 == 4)
    }

    @Test("a line ends with LF, CR LF or CR, and the last one needs no ending")
    func lines() {
        let lines = ["a\rb\nc\r\n\n\r\rd", "a\n", ""].map { text in
            Array(text.utf8).lines.map { String(decoding: $0, as: UTF8.self) }
        }
        #expect(lines == [["a", "b", "c", "", "", "", "d"], ["a"], []])
    }
}

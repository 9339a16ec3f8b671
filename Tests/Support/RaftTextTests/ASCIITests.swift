import RaftText
import Testing

@Suite("ASCII and hexadecimal")
struct ASCIITests {
    @Test("every byte is classified as the standard library classifies its ASCII character")
    func classes() {
        for byte in UInt8.min ... .max {
            let character = byte < 0x80 ? Character(Unicode.Scalar(byte)) : "?"
            #expect(byte.isDigit == character.isNumber)
            #expect(byte.isLetterOrDigit == (character.isLetter || character.isNumber))
            #expect(byte.hexadecimalValue.map(Int.init) == character.hexDigitValue)
            #expect(byte.lowercased == (character.isUppercase ? byte + 32 : byte))
        }
    }

    @Test("a number is padded with zeros, or cut to its last digits")
    func writing() {
        #expect(Hexadecimal.text(of: UInt16(0xAB)) == "00ab")
        #expect(Hexadecimal.text(of: UInt64(0x1234_5678), count: 3) == "678")
        #expect(Hexadecimal.text(of: [0, 0x9A, 0xFF]) == "009aff")
    }

    @Test("bytes are parsed in either case, but a number has only one spelling")
    func parsing() {
        #expect(Hexadecimal.parseBytes("0aFf".utf8) == [10, 255])
        for text in ["0", "+1", "0g", "0a 1"] { #expect(Hexadecimal.parseBytes(text.utf8) == nil) }
        let numbers: [UInt8?] = ["fe", "09", "a0", "Fe", "100", "0g", "0`", "0:", "0/"].map {
            let digits = Array($0.utf8)
            return Hexadecimal.parseNumber(digits.span)
        }
        #expect(numbers == [254, 9, 160, nil, nil, nil, nil, nil, nil])
        #expect(["09af", "09aF", "g"].map(Hexadecimal.isLowercase) == [true, false, false])
    }
}

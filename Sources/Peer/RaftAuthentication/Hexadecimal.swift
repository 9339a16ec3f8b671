/// Numbers in hexadecimal digits, as in a key file and in a signature.
enum Hexadecimal {
    /// Two lower-case digits for each byte.
    static func text(of bytes: [UInt8]) -> String {
        String(decoding: bytes.flatMap { digits(of: $0, count: 2) }, as: UTF8.self)
    }

    /// This many lower-case digits of a number, the highest first.
    static func digits(of number: some UnsignedInteger & FixedWidthInteger, count: Int) -> [UInt8] {
        var digits: [UInt8] = []
        append(number, count: count, to: &digits)
        return digits
    }

    /// Appends these digits to a text.
    static func append(
        _ number: some UnsignedInteger & FixedWidthInteger, count: Int, to text: inout [UInt8]
    ) {
        let start = text.count
        text += repeatElement(0, count: count)
        var digits = text.mutableSpan
        var rest = number
        for place in (start..<(start + count)).reversed() {
            digits[place] = digit(UInt8(truncatingIfNeeded: rest) & 15)
            rest >>= 4
        }
    }

    /// The number that these digits spell.
    ///
    /// `nil` if one of them is not a lower-case digit, or if there are too many for the type.
    static func number<Number: UnsignedInteger & FixedWidthInteger>(
        _ digits: ArraySlice<UInt8>
    ) -> Number? {
        guard digits.count * 4 <= Number.bitWidth else { return nil }
        var number: Number = 0
        for digit in digits {
            guard let value = value(of: digit) else { return nil }
            number = number << 4 | Number(value)
        }
        return number
    }

    /// The value of a lower-case digit.
    static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        case _: nil
        }
    }

    private static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
    }
}

/// Converts numbers to and from the hexadecimal digits that key files and signatures use.
enum Hexadecimal {
    /// Returns a string with two lower-case hexadecimal digits for each byte.
    static func text(of bytes: [UInt8]) -> String {
        String(decoding: bytes.flatMap { digits(of: $0, count: 2) }, as: UTF8.self)
    }

    /// Returns a number as `count` lower-case hexadecimal digits, most significant first.
    static func digits(of number: some UnsignedInteger & FixedWidthInteger, count: Int) -> [UInt8] {
        var digits: [UInt8] = []
        appendDigits(number, count: count, to: &digits)
        return digits
    }

    /// Appends a number to `text` as `count` lower-case hexadecimal digits, most significant first.
    static func appendDigits(
        _ number: some UnsignedInteger & FixedWidthInteger, count: Int, to text: inout [UInt8]
    ) {
        let start = text.count
        text += [UInt8](repeating: 0, count: count)
        var digits = text.mutableSpan
        var rest = number
        for position in (start..<(start + count)).reversed() {
            digits[position] = digit(UInt8(truncatingIfNeeded: rest) & 15)
            rest >>= 4
        }
    }

    /// Parses hexadecimal digits as a number.
    ///
    /// Returns `nil` if any byte is not a lower-case hexadecimal digit, or if there are too many
    /// digits for the type.
    static func parseNumber<Number: UnsignedInteger & FixedWidthInteger>(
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

    /// Returns the value of a lower-case hexadecimal digit, or `nil` for any other byte.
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

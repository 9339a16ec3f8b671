/// Converts numbers and bytes to and from hexadecimal digits, which it writes in lower case.
@usableFromInline
package enum Hexadecimal {
    /// Returns a string with two digits for each byte.
    package static func text(of bytes: [UInt8]) -> String { bytes.map { text(of: $0) }.joined() }

    /// Returns the last `count` digits of a number, or by default as many as its type can have.
    package static func text<Number: UnsignedInteger & FixedWidthInteger>(
        of number: Number, count: Int = Number.bitWidth / 4
    ) -> String {
        var digits: [UInt8] = []
        appendDigits(number, count: count, to: &digits)
        return String(decoding: digits, as: UTF8.self)
    }

    /// Appends a number to `text` as `count` digits, most significant first.
    @inlinable package static func appendDigits(
        _ number: some UnsignedInteger & FixedWidthInteger, count: Int, to text: inout [UInt8]
    ) {
        let start = text.count
        text += repeatElement(0, count: count)
        var digits = text.mutableSpan
        var rest = number
        for position in (start..<(start + count)).reversed() {
            let value = UInt8(truncatingIfNeeded: rest) & 15
            digits[position] = value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10)
            rest >>= 4
        }
    }

    /// Parses lower-case digits as a number.
    ///
    /// Returns `nil` if any byte is not such a digit, or if there are too many digits for the type.
    @inlinable package static func parseNumber<Number: UnsignedInteger & FixedWidthInteger>(
        _ digits: Span<UInt8>
    ) -> Number? {
        guard digits.count * 4 <= Number.bitWidth else { return nil }
        var number: Number = 0
        var validCount = 0
        // The digits of a signature are random, so a branch for letters would often be
        // mispredicted.
        for index in digits.indices {
            let digit = digits[index]
            validCount &+= digit.isDigit ? 1 : 0
            validCount &+= digit &- UInt8(ascii: "a") < 6 ? 1 : 0
            number = number << 4 | Number(digit & 15 &+ digit >> 6 &* 9)
        }
        return validCount == digits.count ? number : nil
    }

    /// Parses pairs of digits in either case, or returns `nil` if the text has anything else.
    package static func parseBytes(_ text: some Collection<UInt8>) -> [UInt8]? {
        let values = text.compactMap(\.hexadecimalValue)
        guard values.count == text.count, values.count.isMultiple(of: 2) else { return nil }
        return stride(from: 0, to: values.count, by: 2).map { values[$0] << 4 | values[$0 + 1] }
    }

    /// Returns whether a text has only lower-case digits.
    package static func isLowercase(_ text: String) -> Bool {
        text.utf8.allSatisfy { $0.isHexadecimalDigit && $0 == $0.lowercased }
    }
}

extension UInt8 {
    /// The value of this byte as a hexadecimal digit in either case, or `nil` if it is not one.
    @inlinable package var hexadecimalValue: UInt8? {
        if isDigit { return self & 15 }
        return lowercased &- UInt8(ascii: "a") < 6 ? self & 15 + 9 : nil
    }

    @inlinable package var isHexadecimalDigit: Bool { hexadecimalValue != nil }
}

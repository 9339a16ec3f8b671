extension [UInt8] {
    /// Creates bytes from pairs of hexadecimal digits, and ignores anything else in the text.
    init(hexadecimal text: String) {
        let digits = text.compactMap(\.hexDigitValue)
        self = stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] * 16 + digits[$0 + 1])
        }
    }
}

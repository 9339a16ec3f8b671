/// Computes the CRC-32C (Castagnoli) checksums of the data files, as specified in RFC 3720,
/// appendix B.4.
///
/// This is a module of its own, so that a debug build can optimize it.
package enum Checksum {
    /// Sixteen lookup tables of 256 entries each, for processing sixteen bytes at a time.
    ///
    /// Table `n` holds the remainder of each byte value followed by `n` zero bytes. The polynomial
    /// is 0x1EDC6F41, with its bits reversed.
    private static let tables: [UInt32] = {
        var tables: [UInt32] = (0..<256).map { (byte: UInt32) -> UInt32 in
            (0..<8).reduce(byte) { (remainder: UInt32, _) -> UInt32 in
                remainder & 1 == 1 ? remainder >> 1 ^ 0x82F6_3B78 : remainder >> 1
            }
        }
        for index in 0..<(15 * 256) {
            let remainder = tables[index]
            tables.append(tables[Int(remainder & 255)] ^ remainder >> 8)
        }
        return tables
    }()

    /// Returns the checksum of these bytes.
    ///
    /// To continue a checksum over several pieces, pass the checksum of the preceding pieces as
    /// `earlier`.
    package static func of(_ bytes: ArraySlice<UInt8>, after earlier: UInt32 = 0) -> UInt32 {
        let storage = tables
        let tables = storage.span
        let input = unsafe bytes.span.bytes
        /// Returns the remainder of four bytes that are followed by this many zero bytes.
        func remainder(of word: UInt32, zeros: Int) -> UInt32 {
            var result: UInt32 = 0
            for position in 0..<4 {
                let byte = Int(word >> (8 * position) & 255)
                result ^= unsafe tables[unchecked: (zeros + 3 - position) * 256 + byte]
            }
            return result
        }
        func word(at offset: Int) -> UInt32 {
            unsafe input.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: UInt32.self)
                .littleEndian
        }
        var sum = ~earlier
        for block in 0..<(bytes.count / 16) {
            let start = block &* 16
            sum =
                remainder(of: word(at: start &+ 12), zeros: 0)
                ^ remainder(of: word(at: start &+ 8), zeros: 4)
                ^ remainder(of: word(at: start &+ 4), zeros: 8)
                ^ remainder(of: word(at: start) ^ sum, zeros: 12)
        }
        for byte in bytes.suffix(bytes.count % 16) {
            sum = tables[Int(UInt8(truncatingIfNeeded: sum) ^ byte)] ^ sum >> 8
        }
        return ~sum
    }
}

import CRaftBytes

/// Computes the CRC-32C (Castagnoli) checksums of the data files, as specified in RFC 3720,
/// appendix B.4.
enum Checksum {
    /// Eight lookup tables of 256 entries each, for processing eight bytes at a time.
    ///
    /// Table `n` holds the remainder of each byte value followed by `n` zero bytes. The polynomial
    /// is 0x1EDC6F41, with its bits reversed.
    private static let tables: [UInt32] = {
        var tables: [UInt32] = (0..<256).map { (byte: UInt32) -> UInt32 in
            (0..<8).reduce(byte) { (remainder: UInt32, _) -> UInt32 in
                remainder & 1 == 1 ? remainder >> 1 ^ 0x82F6_3B78 : remainder >> 1
            }
        }
        for index in 0..<(7 * 256) {
            let remainder = tables[index]
            tables.append(tables[Int(remainder & 255)] ^ remainder >> 8)
        }
        return tables
    }()

    /// Returns the checksum of these bytes.
    ///
    /// To continue a checksum over several pieces, pass the checksum of the preceding pieces as
    /// `earlier`.
    static func of(_ bytes: ArraySlice<UInt8>, after earlier: UInt32 = 0) -> UInt32 {
        var remainder = ~earlier
        let done = unsafe bytes.withUnsafeBufferPointer {
            unsafe cbytes_add_to_crc32c($0.baseAddress, $0.count, &remainder)
        }
        return portableChecksum(of: bytes.dropFirst(done), after: ~remainder)
    }

    /// Returns the CRC-32C checksum of these bytes without using the processor's CRC instruction.
    ///
    /// The loop processes eight bytes at a time for speed, because a peer reads its whole log when
    /// it starts.
    static func portableChecksum(of bytes: ArraySlice<UInt8>, after earlier: UInt32 = 0) -> UInt32 {
        let tables = tables
        var remainder = ~earlier
        var index = bytes.startIndex
        while index + 8 <= bytes.endIndex {
            var next: UInt32 = 0
            for position in 0..<8 {
                let before =
                    position < 4 ? UInt8(truncatingIfNeeded: remainder >> (8 * position)) : 0
                next ^= tables[(7 - position) << 8 | Int(bytes[index + position] ^ before)]
            }
            remainder = next
            index = index + 8
        }
        for byte in bytes[index...] {
            remainder = tables[Int(UInt8(truncatingIfNeeded: remainder) ^ byte)] ^ remainder >> 8
        }
        return ~remainder
    }
}

import CRaftBytes

/// CRC-32C (Castagnoli), as in RFC 3720, appendix B.4.
enum Checksum {
    /// The remainders of all bytes with 0 to 7 zeros behind them, for 0x1EDC6F41 reversed.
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

    /// The checksum of these bytes, and of those before them, whose checksum is `earlier`.
    static func of(_ bytes: ArraySlice<UInt8>, after earlier: UInt32 = 0) -> UInt32 {
        var remainder = ~earlier
        let done = unsafe bytes.withUnsafeBufferPointer {
            unsafe cbytes_add_to_crc32c($0.baseAddress, $0.count, &remainder)
        }
        return portable(of: bytes.dropFirst(done), after: ~remainder)
    }

    /// The same checksum without the processor's instruction.
    ///
    /// It takes eight bytes at a time, because a peer that starts reads its whole log.
    static func portable(of bytes: ArraySlice<UInt8>, after earlier: UInt32 = 0) -> UInt32 {
        let tables = tables
        var remainder = ~earlier
        var index = bytes.startIndex
        while index + 8 <= bytes.endIndex {
            var next: UInt32 = 0
            for place in 0..<8 {
                let before = place < 4 ? UInt8(truncatingIfNeeded: remainder >> (8 * place)) : 0
                next ^= tables[(7 - place) << 8 | Int(bytes[index + place] ^ before)]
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

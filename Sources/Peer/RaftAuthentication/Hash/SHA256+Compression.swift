internal import RaftSHAInstructions

// The compression function of SHA-256 (FIPS 180-4 §6.2.2).
extension SHA256 {
    /// Mixes whole 64-byte blocks into the hash state, using the processor's SHA instructions if it
    /// has them.
    static func compress(_ blocks: Span<UInt8>, _ state: inout SIMD8<UInt32>) {
        #if arch(x86_64)
            guard !SHAInstructions.areAvailable else {
                return SHAInstructions.compress(unsafe blocks.bytes, &state, constants: constants)
            }
        #endif
        for start in stride(from: 0, to: blocks.count, by: blockBytes) {
            compressPortably(blocks.extracting(start..<(start + blockBytes)), &state)
        }
    }

    /// Mixes one 64-byte block into the hash state without special processor instructions.
    ///
    /// The loop is written for speed. It unrolls sixteen rounds, which is a third faster than
    /// unrolling eight. The working variables swap roles from round to round instead of being
    /// moved. The message schedule keeps only its last sixteen words, and needs no bounds checks.
    static func compressPortably(_ block: Span<UInt8>, _ state: inout SIMD8<UInt32>) {
        var schedule = InlineArray<16, UInt32>(repeating: 0)
        for index in 0..<16 { schedule[index] = bigEndianWord(block, index * 4) }
        var a = state[0]
        var b = state[1]
        var c = state[2]
        var d = state[3]
        var e = state[4]
        var f = state[5]
        var g = state[6]
        var h = state[7]
        var start = 0
        while start < 64 {
            performRound(a, b, c, &d, e, f, g, &h, nextRoundInput(start, 0, &schedule))
            performRound(h, a, b, &c, d, e, f, &g, nextRoundInput(start, 1, &schedule))
            performRound(g, h, a, &b, c, d, e, &f, nextRoundInput(start, 2, &schedule))
            performRound(f, g, h, &a, b, c, d, &e, nextRoundInput(start, 3, &schedule))
            performRound(e, f, g, &h, a, b, c, &d, nextRoundInput(start, 4, &schedule))
            performRound(d, e, f, &g, h, a, b, &c, nextRoundInput(start, 5, &schedule))
            performRound(c, d, e, &f, g, h, a, &b, nextRoundInput(start, 6, &schedule))
            performRound(b, c, d, &e, f, g, h, &a, nextRoundInput(start, 7, &schedule))
            performRound(a, b, c, &d, e, f, g, &h, nextRoundInput(start, 8, &schedule))
            performRound(h, a, b, &c, d, e, f, &g, nextRoundInput(start, 9, &schedule))
            performRound(g, h, a, &b, c, d, e, &f, nextRoundInput(start, 10, &schedule))
            performRound(f, g, h, &a, b, c, d, &e, nextRoundInput(start, 11, &schedule))
            performRound(e, f, g, &h, a, b, c, &d, nextRoundInput(start, 12, &schedule))
            performRound(d, e, f, &g, h, a, b, &c, nextRoundInput(start, 13, &schedule))
            performRound(c, d, e, &f, g, h, a, &b, nextRoundInput(start, 14, &schedule))
            performRound(b, c, d, &e, f, g, h, &a, nextRoundInput(start, 15, &schedule))
            start += 16
        }
        state = state &+ SIMD8(a, b, c, d, e, f, g, h)
    }

    @inline(__always)
    private static func bigEndianWord(_ block: Span<UInt8>, _ start: Int) -> UInt32 {
        UInt32(block[start]) << 24 | UInt32(block[start + 1]) << 16
            | UInt32(block[start + 2]) << 8 | UInt32(block[start + 3])
    }

    /// Performs one of the 64 rounds (FIPS 180-4 §6.2.2, step 3).
    ///
    /// The standard shifts the working variables at the end of a round, but here the caller rotates
    /// the arguments instead.
    @inline(__always)
    private static func performRound(
        _ a: UInt32, _ b: UInt32, _ c: UInt32, _ d: inout UInt32,
        _ e: UInt32, _ f: UInt32, _ g: UInt32, _ h: inout UInt32, _ term: UInt32
    ) {
        let sum1 = rotatedRight(e, 6) ^ rotatedRight(e, 11) ^ rotatedRight(e, 25)
        let choice = g ^ (e & (f ^ g))
        let sum0 = rotatedRight(a, 2) ^ rotatedRight(a, 13) ^ rotatedRight(a, 22)
        let majority = (a & b) | (c & (a | b))
        h = h &+ sum1 &+ choice &+ term
        d = d &+ h
        h = h &+ sum0 &+ majority
    }

    /// Returns the input of round t, where t is `start + index`.
    ///
    /// The input is the round constant K(t) plus the word W(t) of the message schedule (FIPS 180-4
    /// §6.2.2, step 1). The method also replaces W(t) in `schedule` with W(t + 16).
    @inline(__always)
    private static func nextRoundInput(
        _ start: Int, _ index: Int, _ schedule: inout InlineArray<16, UInt32>
    ) -> UInt32 {
        let current = schedule[index]
        let early = schedule[(index + 1) & 15]
        let late = schedule[(index + 14) & 15]
        let sigma0 = rotatedRight(early, 7) ^ rotatedRight(early, 18) ^ (early >> 3)
        let sigma1 = rotatedRight(late, 17) ^ rotatedRight(late, 19) ^ (late >> 10)
        schedule[index] = current &+ sigma0 &+ schedule[(index + 9) & 15] &+ sigma1
        return current &+ constants[start + index]
    }

    @inline(__always)
    private static func rotatedRight(_ word: UInt32, _ bits: UInt32) -> UInt32 {
        word >> bits | word << (32 &- bits)
    }

    /// The round constants of SHA-256 (FIPS 180-4 §4.2.2).
    ///
    /// "These words represent the first thirty-two bits of the fractional parts of the cube roots
    /// of the first sixty-four prime numbers."
    private static let constants: [UInt32] = [
        0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5,
        0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
        0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3,
        0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
        0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc,
        0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
        0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7,
        0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
        0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13,
        0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
        0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3,
        0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
        0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5,
        0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
        0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208,
        0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
    ]
}

#if arch(x86_64)
    internal import _Builtin_intrinsics.intel
    internal import _Builtin_intrinsics.intel.cpuid

    /// Runs the compression function of SHA-256 with the SHA instructions of an x86-64 processor.
    ///
    /// This is a module of its own, because the compiler enables instructions only for a whole
    /// module. It enables no others, so that the rest of this code runs on any processor.
    package enum SHAInstructions {
        /// Whether this processor has the instructions.
        package static let areAvailable: Bool = {
            var eax: UInt32 = 0
            var ebx: UInt32 = 0
            var ecx: UInt32 = 0
            var edx: UInt32 = 0
            let isKnown = unsafe __get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx) != 0
            return isKnown && ebx & UInt32(bit_SHA) != 0
        }()

        /// Mixes whole 64-byte blocks into the hash state.
        ///
        /// `constants` has the 64 words of FIPS 180-4 §4.2.2.
        @inline(never)
        package static func compress(
            _ blocks: RawSpan, _ state: inout SIMD8<UInt32>, constants: [UInt32]
        ) {
            precondition(areAvailable && constants.count == 64)
            let constants = unsafe constants.span.bytes
            // The instructions keep the working variables a to h in two registers, in this order.
            var abef = Words(state[5], state[4], state[1], state[0])
            var cdgh = Words(state[7], state[6], state[3], state[2])
            for block in 0..<(blocks.byteCount / 64) {
                let before = (abef: abef, cdgh: cdgh)
                // The next sixteen words of the message schedule.
                var first = blocks.words(at: 4 * block).bigEndian
                var second = blocks.words(at: 4 * block + 1).bigEndian
                var third = blocks.words(at: 4 * block + 2).bigEndian
                var fourth = blocks.words(at: 4 * block + 3).bigEndian
                for step in 0..<16 {
                    let input = first &+ constants.words(at: step)
                    // After two rounds, the registers have swapped their roles.
                    cdgh = twoRounds(cdgh, abef, input)
                    abef = twoRounds(abef, cdgh, Words(input[2], input[3], 0, 0))
                    let next = wordsAfter(first, second, third, fourth)
                    first = second
                    second = third
                    third = fourth
                    fourth = next
                }
                abef &+= before.abef
                cdgh &+= before.cdgh
            }
            state = SIMD8(abef[3], abef[2], cdgh[3], cdgh[2], abef[1], abef[0], cdgh[1], cdgh[0])
        }

        private static func twoRounds(_ older: Words, _ newer: Words, _ input: Words) -> Words {
            Words(register: _mm_sha256rnds2_epu32(older.register, newer.register, input.register))
        }

        /// Returns the four words of the message schedule that follow these sixteen.
        private static func wordsAfter(
            _ first: Words, _ second: Words, _ third: Words, _ fourth: Words
        ) -> Words {
            let partial = Words(register: _mm_sha256msg1_epu32(first.register, second.register))
            let sum = partial &+ Words(third[1], third[2], third[3], fourth[0])
            return Words(register: _mm_sha256msg2_epu32(sum.register, fourth.register))
        }
    }

    private typealias Words = SIMD4<UInt32>

    extension Words {
        fileprivate init(register: __m128i) { self = unsafe unsafeBitCast(register, to: Self.self) }

        fileprivate var register: __m128i { unsafe unsafeBitCast(self, to: __m128i.self) }

        fileprivate var bigEndian: Self {
            Self(x.bigEndian, y.bigEndian, z.bigEndian, w.bigEndian)
        }
    }

    extension RawSpan {
        /// Returns the group of four words with this index, which must be in bounds.
        fileprivate func words(at index: Int) -> Words {
            unsafe unsafeLoadUnaligned(fromUncheckedByteOffset: 16 &* index, as: Words.self)
        }
    }
#endif

#include "CRaftBytes.h"
#include "Processor.h"

#if defined(__x86_64__)
#include <immintrin.h>
#include <string.h>

USES_VECTORS static size_t add(const uint8_t *bytes, size_t count, uint32_t *remainder) {
    uint64_t sum = *remainder;
    size_t done = 0;
    for (; done + 8 <= count; done += 8) {
        uint64_t word;
        memcpy(&word, bytes + done, 8);
        sum = _mm_crc32_u64(sum, word);
    }
    *remainder = (uint32_t)sum;
    return done;
}

__attribute__((target("sse4.2,sha"))) static size_t compress(
    const uint8_t *bytes, size_t count, uint32_t *state, const uint32_t *constants) {
    const __m128i big_endian = _mm_setr_epi8(3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12);
    // The SHA instructions keep the working variables a to h in two registers, in this order.
    __m128i abef = _mm_set_epi32(state[0], state[1], state[4], state[5]);
    __m128i cdgh = _mm_set_epi32(state[2], state[3], state[6], state[7]);
    size_t done = 0;
    for (; done + 64 <= count; done += 64) {
        const __m128i abef_before = abef, cdgh_before = cdgh;
        // The most recent sixteen words of the message schedule.
        __m128i words[4];
#pragma unroll
        for (int step = 0; step < 16; step++) {
            __m128i next;
            if (step < 4) {
                next = _mm_loadu_si128((const __m128i_u *)(bytes + done + 16 * step));
                next = _mm_shuffle_epi8(next, big_endian);
            } else {
                const __m128i newest = words[(step + 3) % 4];
                next = _mm_sha256msg1_epu32(words[step % 4], words[(step + 1) % 4]);
                next = _mm_add_epi32(next, _mm_alignr_epi8(newest, words[(step + 2) % 4], 4));
                next = _mm_sha256msg2_epu32(next, newest);
            }
            words[step % 4] = next;
            next = _mm_add_epi32(next, _mm_loadu_si128((const __m128i_u *)(constants + 4 * step)));
            // After two rounds, the registers have swapped their roles.
            cdgh = _mm_sha256rnds2_epu32(cdgh, abef, next);
            abef = _mm_sha256rnds2_epu32(abef, cdgh, _mm_unpackhi_epi64(next, next));
        }
        abef = _mm_add_epi32(abef, abef_before);
        cdgh = _mm_add_epi32(cdgh, cdgh_before);
    }
    uint32_t first[4], second[4];
    memcpy(first, &abef, 16);
    memcpy(second, &cdgh, 16);
    const uint32_t ordered[8] = {
        first[3], first[2], second[3], second[2], first[1], first[0], second[1], second[0]};
    memcpy(state, ordered, sizeof ordered);
    return done;
}
#endif

size_t cbytes_add_to_crc32c(const uint8_t *bytes, size_t count, uint32_t *remainder) {
#if defined(__x86_64__)
    if (processor(has_sse42)) return add(bytes, count, remainder);
#endif
    return 0;
}

size_t cbytes_compress_sha256(
    const uint8_t *bytes, size_t count, uint32_t *state, const uint32_t *constants) {
#if defined(__x86_64__)
    if (processor(has_sha)) return compress(bytes, count, state, constants);
#endif
    return 0;
}

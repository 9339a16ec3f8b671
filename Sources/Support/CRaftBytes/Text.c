#include "CRaftBytes.h"
#include "Processor.h"

#include <string.h>

// Comparing two vectors sets all bits in each lane for which the comparison is true.
typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint32_t words4 __attribute__((vector_size(16)));
typedef uint64_t halves2 __attribute__((vector_size(16)));

#define WHERE(condition, value) ((bytes16)(condition) & (uint8_t)(value))
#define WITHIN(vector, first, last) ((bytes16)((vector) - (first)) <= (last) - (first))

USES_VECTORS static size_t encode(const uint8_t *bytes, size_t count, uint8_t *text) {
    size_t done = 0;
    for (; done + 16 <= count; done += 12, text += 16) {
        bytes16 in;
        memcpy(&in, bytes + done, 16);
        words4 groups =
            (words4)__builtin_shufflevector(in, in, 2, 1, 0, 0, 5, 4, 3, 3, 8, 7, 6, 6, 11, 10, 9, 9);
        bytes16 values = (bytes16)((groups >> 18 & 0x3F) | (groups >> 4 & 0x3F00) |
                                   (groups << 10 & 0x3F0000) | (groups << 24 & 0x3F000000));
        // The alphabet consists of five ranges of ASCII. A value beyond the end of a range is
        // shifted by the gap between that range and the next.
        bytes16 out = values + 'A' + WHERE(values > 25, 'a' - 'Z' - 1) +
                      WHERE(values > 51, '0' - 'z' - 1) + WHERE(values > 61, '+' - '9' - 1) +
                      WHERE(values > 62, '/' - '+' - 1);
        memcpy(text, &out, 16);
    }
    return done;
}

USES_VECTORS static size_t decode(const uint8_t *text, size_t count, uint8_t *bytes) {
    size_t done = 0;
    for (; done + 16 <= count; done += 16, bytes += 12) {
        bytes16 in;
        memcpy(&in, text + done, 16);
        bytes16 shifts = WHERE(WITHIN(in, 'A', 'Z'), 0 - 'A') | WHERE(WITHIN(in, 'a', 'z'), 26 - 'a') |
                         WHERE(WITHIN(in, '0', '9'), 52 - '0') | WHERE(in == '+', 62 - '+') |
                         WHERE(in == '/', 63 - '/');
        halves2 invalid = (halves2)(shifts == 0);
        if (invalid[0] | invalid[1]) break;
        words4 values = (words4)(in + shifts);
        bytes16 groups = (bytes16)((values & 0x3F) << 18 | (values & 0x3F00) << 4 |
                                   (values & 0x3F0000) >> 10 | values >> 24);
        bytes16 out = __builtin_shufflevector(
            groups, groups, 2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, 0, 0, 0, 0);
        memcpy(bytes, &out, 12);
    }
    return done;
}

USES_VECTORS static size_t skip(const uint8_t *text, size_t count) {
    size_t done = 0;
    for (; done + 16 <= count; done += 16) {
        bytes16 in;
        memcpy(&in, text + done, 16);
        halves2 special = (halves2)(~WITHIN(in, ' ', '~') | (in == '"') | (in == '\\'));
        if (special[0]) return done + __builtin_ctzll(special[0]) / 8;
        if (special[1]) return done + 8 + __builtin_ctzll(special[1]) / 8;
    }
    return done;
}

#if defined(__x86_64__)
#include <immintrin.h>

// The AVX2 versions process twice as many bytes at once, and use lookup tables that are indexed by
// nibbles (Muła and Lemire, "Faster Base64 Encoding and Decoding Using AVX2 Instructions", 2018).
#define TABLE(...) _mm256_setr_epi8(__VA_ARGS__, __VA_ARGS__)

__attribute__((target("avx2"))) static size_t encode_wide(
    const uint8_t *bytes, size_t count, uint8_t *text) {
    size_t done = 0;
    for (; done + 28 <= count; done += 24, text += 32) {
        __m256i in = _mm256_loadu2_m128i(
            (const __m128i_u *)(bytes + done + 12), (const __m128i_u *)(bytes + done));
        in = _mm256_shuffle_epi8(in, TABLE(1, 0, 2, 1, 4, 3, 5, 4, 7, 6, 8, 7, 10, 9, 11, 10));
        const __m256i values =
            _mm256_mulhi_epu16(in & _mm256_set1_epi32(0x0FC0FC00), _mm256_set1_epi32(0x04000040)) |
            _mm256_mullo_epi16(in & _mm256_set1_epi32(0x003F03F0), _mm256_set1_epi32(0x01000010));
        // The table index is 0 for an uppercase letter, 1 for a lowercase letter, and 2 or more for
        // the other characters.
        const __m256i range = _mm256_sub_epi8(
            _mm256_subs_epu8(values, _mm256_set1_epi8(51)),
            _mm256_cmpgt_epi8(values, _mm256_set1_epi8(25)));
        const __m256i shifts = _mm256_shuffle_epi8(
            TABLE('A', 'a' - 26, -4, -4, -4, -4, -4, -4, -4, -4, -4, -4, '+' - 62, '/' - 63, 0, 0),
            range);
        _mm256_storeu_si256((__m256i_u *)text, _mm256_add_epi8(values, shifts));
    }
    return done;
}

__attribute__((target("avx2"))) static size_t decode_wide(
    const uint8_t *text, size_t count, uint8_t *bytes) {
    size_t done = 0;
    for (; done + 32 <= count; done += 32, bytes += 24) {
        const __m256i in = _mm256_loadu_si256((const __m256i_u *)(text + done));
        const __m256i high = _mm256_srli_epi32(in, 4) & _mm256_set1_epi8(15);
        // Each high nibble maps to one bit. Each low nibble maps to the bits of those high nibbles
        // with which it forms an invalid character.
        const __m256i row =
            _mm256_shuffle_epi8(TABLE(16, 16, 1, 2, 4, 8, 4, 8, 16, 16, 16, 16, 16, 16, 16, 16), high);
        const __m256i forbidden = _mm256_shuffle_epi8(
            TABLE(21, 17, 17, 17, 17, 17, 17, 17, 17, 17, 19, 26, 27, 27, 27, 26),
            in & _mm256_set1_epi8(15));
        if (!_mm256_testz_si256(row, forbidden)) break;
        const __m256i shifts = _mm256_shuffle_epi8(
            TABLE(0, 63 - '/', 62 - '+', 52 - '0', -'A', -'A', 26 - 'a', 26 - 'a', 0, 0, 0, 0, 0, 0, 0, 0),
            _mm256_add_epi8(high, _mm256_cmpeq_epi8(in, _mm256_set1_epi8('/'))));
        __m256i out = _mm256_maddubs_epi16(_mm256_add_epi8(in, shifts), _mm256_set1_epi16(0x0140));
        out = _mm256_madd_epi16(out, _mm256_set1_epi32(0x00011000));
        out = _mm256_shuffle_epi8(out, TABLE(2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, 0, 0, 0, 0));
        out = _mm256_permutevar8x32_epi32(out, _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 0, 0));
        memcpy(bytes, &out, 24);
    }
    return done;
}

#define WIDE(call) (processor(has_avx2) ? call : 0)
#else
#define WIDE(call) 0
#endif

size_t cbytes_encode_base64(const uint8_t *bytes, size_t count, uint8_t *text) {
    if (!HAS_VECTORS || count == 0) return 0;
    const size_t done = WIDE(encode_wide(bytes, count, text));
    return done + encode(bytes + done, count - done, text + done / 3 * 4);
}

size_t cbytes_decode_base64(const uint8_t *text, size_t count, uint8_t *bytes) {
    if (!HAS_VECTORS || count == 0) return 0;
    const size_t done = WIDE(decode_wide(text, count, bytes));
    return done + decode(text + done, count - done, bytes + done / 4 * 3);
}

size_t cbytes_skip_plain_text(const uint8_t *text, size_t count) {
    return HAS_VECTORS ? skip(text, count) : 0;
}

size_t cbytes_skip_to_quote(const uint8_t *text, size_t count) {
    const uint8_t *quote = count > 0 ? memchr(text, '"', count) : NULL;
    return quote ? (size_t)(quote - text) : count;
}

bool cbytes_are_equal(const uint8_t *one, const uint8_t *other, size_t count) {
    return memcmp(one, other, count) == 0;
}

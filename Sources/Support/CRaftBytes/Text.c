#include "CRaftBytes.h"
#include "Processor.h"

#include <string.h>

// A comparison of two vectors yields all ones in each lane where it holds.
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
        // Each range of the alphabet adds its distance from the range before it.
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

size_t cbytes_encode_base64(const uint8_t *bytes, size_t count, uint8_t *text) {
    return HAS_VECTORS ? encode(bytes, count, text) : 0;
}

size_t cbytes_decode_base64(const uint8_t *text, size_t count, uint8_t *bytes) {
    return HAS_VECTORS ? decode(text, count, bytes) : 0;
}

size_t cbytes_skip_plain_text(const uint8_t *text, size_t count) {
    return HAS_VECTORS ? skip(text, count) : 0;
}

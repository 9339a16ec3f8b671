/// Detects which instruction set extensions the processor supports.
#pragma once

#if defined(__x86_64__)
#include <cpuid.h>
#include <stdatomic.h>
#include <stdbool.h>

enum feature { has_been_asked = 1, has_sse42 = 2, has_sha = 4, has_avx2 = 8 };

/// Returns whether the processor has a feature.
///
/// The result of CPUID is cached, because that instruction takes many microseconds in a virtual
/// machine.
static inline bool processor(enum feature feature) {
    static atomic_int known;
    int features = atomic_load_explicit(&known, memory_order_relaxed);
    if (features == 0) {
        unsigned a, b, c, d, needed = bit_SSSE3 | bit_SSE4_1 | bit_SSE4_2;
        features = has_been_asked;
        if (__get_cpuid(1, &a, &b, &c, &d) && (c & needed) == needed) {
            features |= has_sse42;
            // AVX2 is usable only if the kernel saves the 256-bit registers on a context switch.
            unsigned saved = 0;
            if (c & bit_OSXSAVE) __asm__("xgetbv" : "=a"(saved), "=d"(d) : "c"(0));
            if (!__get_cpuid_count(7, 0, &a, &b, &c, &d)) b = 0;
            if (b & bit_SHA) features |= has_sha;
            if ((b & bit_AVX2) && (saved & 6) == 6) features |= has_avx2;
        }
        atomic_store_explicit(&known, features, memory_order_relaxed);
    }
    return features & feature;
}

#define USES_VECTORS __attribute__((target("sse4.2")))
#define HAS_VECTORS processor(has_sse42)
#else
#define USES_VECTORS
#define HAS_VECTORS (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__)
#endif

/// Loops over bytes that use the processor's vector and special instructions.
///
/// Nothing here calls the system. Each function may do less than it is asked, or nothing, if the
/// processor lacks the instructions. It returns how much it did, and portable Swift does the rest.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Encodes whole groups of three bytes in Base64, and returns the number of bytes.
///
/// The text has room for all bytes.
size_t cbytes_encode_base64(const uint8_t *bytes, size_t count, uint8_t *text);

/// Decodes whole groups of four characters, and returns the number of characters.
///
/// It stops before padding or an invalid character. `bytes` has room for `count / 4 * 3`.
size_t cbytes_decode_base64(const uint8_t *text, size_t count, uint8_t *bytes);

/// Skips printable ASCII other than `"` and `\`, and returns the number of characters.
size_t cbytes_skip_plain_text(const uint8_t *text, size_t count);

/// Adds bytes to the remainder of a CRC-32C, and returns their number.
size_t cbytes_add_to_crc32c(const uint8_t *bytes, size_t count, uint32_t *remainder);

/// Mixes whole blocks into the eight words of a SHA-256, and returns the number of bytes.
///
/// The constants are the 64 words of FIPS 180-4 §4.2.2.
size_t cbytes_compress_sha256(
    const uint8_t *bytes, size_t count, uint32_t *state, const uint32_t *constants);

/// Returns the number of bytes before the first quotation mark, or all of them.
size_t cbytes_skip_to_quote(const uint8_t *text, size_t count);

bool cbytes_are_equal(const uint8_t *one, const uint8_t *other, size_t count);

/// Fast paths for Base64, JSON scanning, CRC-32C and SHA-256 that use the processor's vector and
/// special-purpose instructions.
///
/// These functions make no system calls. A function may process only part of its input, or none of
/// it if the processor lacks the instructions. It returns how much it has processed, and portable
/// Swift code handles the rest.
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Encodes whole groups of three bytes as Base64, and returns the number of bytes consumed.
///
/// `text` must have room for the encoding of all `count` bytes.
size_t cbytes_encode_base64(const uint8_t *bytes, size_t count, uint8_t *text);

/// Decodes whole groups of four Base64 characters, and returns the number of characters consumed.
///
/// Decoding stops before any padding or invalid character. `bytes` must have room for `count / 4 *
/// 3` bytes.
size_t cbytes_decode_base64(const uint8_t *text, size_t count, uint8_t *bytes);

/// Skips printable ASCII other than `"` and `\`, and returns the number of characters skipped.
size_t cbytes_skip_plain_text(const uint8_t *text, size_t count);

/// Updates the running remainder of a CRC-32C, and returns the number of bytes consumed.
size_t cbytes_add_to_crc32c(const uint8_t *bytes, size_t count, uint32_t *remainder);

/// Runs the SHA-256 compression function on whole 64-byte blocks, and returns the number of bytes
/// consumed.
///
/// `state` holds the eight words of the hash, and `constants` the 64 words of FIPS 180-4 §4.2.2.
size_t cbytes_compress_sha256(
    const uint8_t *bytes, size_t count, uint32_t *state, const uint32_t *constants);

/// Returns the number of bytes before the first quotation mark, or `count` if there is none.
size_t cbytes_skip_to_quote(const uint8_t *text, size_t count);

/// Returns whether two buffers have the same first `count` bytes.
bool cbytes_are_equal(const uint8_t *one, const uint8_t *other, size_t count);

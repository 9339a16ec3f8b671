internal import RaftText

/// The SHA-256 hash function (FIPS 180-4).
///
/// The message can be added in pieces of any length. A copy of the value continues from the same
/// point in the message.
package struct SHA256: Sendable {
    static let blockBytes = 64

    private var state = initialState
    /// A buffer for the bytes that do not fill a whole block yet, followed by zeros.
    private var block = InlineArray<64, UInt8>(repeating: 0)
    private var bufferedCount = 0
    private var messageBytes: UInt64 = 0

    init() {}

    package static func digest(of message: [UInt8]) -> Digest {
        var hash = SHA256()
        hash.update(message)
        return hash.digest()
    }

    /// Appends bytes to the message that is being hashed.
    mutating func update(_ piece: [UInt8]) { update(piece.span) }

    /// Appends the bytes of a span to the message that is being hashed.
    mutating func update(_ piece: Span<UInt8>) {
        messageBytes &+= UInt64(piece.count)
        var next = 0
        while next < piece.count {
            let start = next
            if bufferedCount == 0, piece.count - start >= Self.blockBytes {
                next = piece.count - (piece.count - start) % Self.blockBytes
                Self.compress(piece.extracting(start..<next), &state)
            } else {
                next = min(piece.count, start + Self.blockBytes - bufferedCount)
                for index in start..<next { block[bufferedCount + index - start] = piece[index] }
                bufferedCount += next - start
                if bufferedCount == Self.blockBytes { compressBuffer() }
            }
        }
    }

    /// Returns the digest of the message so far.
    ///
    /// More bytes can still be appended afterwards.
    ///
    /// The padding follows FIPS 180-4 §5.1.1: "Append the bit "1" to the end of the message,
    /// followed by k zero bits […]. Then append the 64-bit block that is equal to the number ℓ
    /// expressed using a binary representation."
    func digest() -> Digest {
        var padded = self
        padded.block[bufferedCount] = 0x80
        if bufferedCount >= Self.blockBytes - 8 { padded.compressBuffer() }
        for index in 0..<8 {
            padded.block[Self.blockBytes - 1 - index] = UInt8(
                truncatingIfNeeded: (messageBytes &* 8) >> (8 * index))
        }
        padded.compressBuffer()
        return Digest(words: padded.state)
    }

    private mutating func compressBuffer() {
        Self.compress(block.span, &state)
        block = InlineArray(repeating: 0)
        bufferedCount = 0
    }

    /// The initial hash value of SHA-256 (FIPS 180-4 §5.3.3).
    ///
    /// "These words were obtained by taking the first thirty-two bits of the fractional parts of
    /// the square roots of the first eight prime numbers."
    private static let initialState = SIMD8<UInt32>(
        0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a,
        0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19)
}

extension SHA256 {
    /// Returns the hash state after the first block of a message has been processed.
    fileprivate static func hashState(afterFirstBlock block: [UInt8]) -> SIMD8<UInt32> {
        var state = initialState
        compress(block.span, &state)
        return state
    }

    /// Creates a hash that has already processed the first block of its message.
    ///
    /// `state` must come from `hashState(afterFirstBlock:)`.
    fileprivate init(_ state: SIMD8<UInt32>) {
        self.state = state
        messageBytes = UInt64(Self.blockBytes)
    }
}

/// A 256-bit SHA-256 hash value.
///
/// Comparing two digests takes constant time, so an attacker cannot measure how many leading bytes
/// of a guess were right.
package struct Digest: Sendable {
    let words: SIMD8<UInt32>

    package var bytes: [UInt8] { (0..<32).map(byte) }

    fileprivate func byte(at index: Int) -> UInt8 {
        UInt8(truncatingIfNeeded: words[index / 4] >> (24 - index % 4 * 8))
    }

    /// The first 128 bits of the digest as a big-endian number.
    ///
    /// This is the truncation that HMAC-SHA-256-128 uses (RFC 2104 §5, RFC 4868).
    var leading128Bits: UInt128 {
        (0..<4).reduce(0) { $0 << 32 | UInt128(words[$1]) }
    }
}

extension Digest: Equatable {
    /// Compares two digests in constant time.
    package static func == (one: Digest, other: Digest) -> Bool {
        let differences = one.words ^ other.words
        return differences.indices.reduce(0) { $0 | differences[$1] } == 0
    }
}

extension Digest: CustomStringConvertible {
    /// The bytes in lower-case hexadecimal digits.
    package var description: String { Hexadecimal.text(of: bytes) }
}

/// Computes HMAC-SHA-256 authentication codes with one key (RFC 2104, FIPS 198-1).
///
/// It stores the two hash states that result from the padded key, so the key is hashed only once
/// instead of for every message.
struct HMAC: Hashable, Sendable {
    private let inner: SIMD8<UInt32>
    private let outer: SIMD8<UInt32>

    /// Creates an HMAC from a key of any length.
    init(key: [UInt8]) {
        let short = key.count > SHA256.blockBytes ? SHA256.digest(of: key).bytes : key
        let padded = short + [UInt8](repeating: 0, count: SHA256.blockBytes - short.count)
        inner = SHA256.hashState(afterFirstBlock: padded.map { $0 ^ 0x36 })
        outer = SHA256.hashState(afterFirstBlock: padded.map { $0 ^ 0x5c })
    }

    /// Returns the authentication code of a message, which is H(K ⊕ opad, H(K ⊕ ipad, message)).
    func authenticationCode(of message: [UInt8]) -> Digest { authenticationCode(of: message.span) }

    /// Returns the authentication code of a message, without the need to copy the message into an
    /// array.
    func authenticationCode(of message: Span<UInt8>) -> Digest {
        var inner = SHA256(inner)
        inner.update(message)
        var outer = SHA256(outer)
        let innerCode = InlineArray<32, UInt8>(inner.digest().byte)
        outer.update(innerCode.span)
        return outer.digest()
    }
}

internal import RaftText

/// The signature of a datagram, which is the `"auth"` member at the end of its JSON object.
///
/// The member has a fixed layout of ``byteCount`` bytes, including the brace that closes the
/// datagram. So a receiver can verify it before parsing any JSON. The article "Wire protocol"
/// describes the layout.
struct Signature: Sendable {
    /// The fields of a signature that say where a datagram belongs: its kind, its session ids and
    /// its counter.
    ///
    /// The key's id and the authentication tag are not included.
    struct Claims: Hashable, Sendable {
        var kind: Kind
        /// The id that the sender chose for the session.
        var sender: SessionID
        /// The id that the receiver chose for the session.
        ///
        /// It is `nil` if the sender has not learned it yet.
        var receiver: SessionID?
        /// The datagram's number within the session, which lets the receiver detect replays.
        var counter: UInt64
    }

    /// The purpose of a signed datagram.
    ///
    /// The raw value is the letter that represents it in the signature.
    enum Kind: Unicode.Scalar, Sendable {
        /// A message from a sender that accepts only signed datagrams.
        case message = "s"
        /// A message from a sender that also accepts unsigned datagrams.
        case messageOfLenientSender = "a"
        /// A challenge, which says that a datagram was not accepted and must be sent again in a new
        /// session.
        case challenge = "c"
    }

    /// The size of the `"auth"` member in bytes, including the comma before it and the brace after
    /// it.
    static let byteCount = 101
    /// The number of hexadecimal digits in the 48-bit counter.
    private static let counterDigits = 12
    private static let memberPrefix = Array(#","auth":""#.utf8)
    private static let memberSuffix = Array(#""}"#.utf8)
    private static let tagDigits = 32
    private static let dot = UInt8(ascii: ".")

    let claims: Claims
    let keyID: KeyID
    private let tag: UInt128
    private let datagram: [UInt8]
    /// The number of leading bytes of the datagram that the HMAC tag authenticates.
    private let signedCount: Int
}

extension Signature {
    /// Parses the signature at the end of a datagram, ignoring any white space that pads the
    /// datagram.
    ///
    /// Returns `nil` if the datagram does not end with an `"auth"` member of exactly the right
    /// layout. This does not verify the signature.
    init?(endOf datagram: [UInt8]) {
        let count = Self.lengthWithoutPadding(datagram)
        guard count > Self.byteCount else { return nil }
        var reader = SignatureReader(datagram: datagram, offset: count - Self.byteCount)
        guard reader.consume(Self.memberPrefix),
            let kind = Kind(rawValue: reader.readCharacter()),
            let keyID: UInt32 = reader.readNumber(digits: 8),
            let sender: UInt64 = reader.readNumber(digits: 16), sender != 0,
            let receiver: UInt64 = reader.readNumber(digits: 16),
            let counter: UInt64 = reader.readNumber(digits: Self.counterDigits),
            let tag: UInt128 = reader.readNumber(digits: Self.tagDigits),
            reader.consume(Self.memberSuffix)
        else { return nil }
        claims = Claims(
            kind: kind, sender: SessionID(number: sender),
            receiver: receiver == 0 ? nil : SessionID(number: receiver), counter: counter)
        self.keyID = KeyID(number: keyID)
        self.tag = tag
        self.datagram = datagram
        signedCount = count - Self.memberSuffix.count - Self.tagDigits
    }

    /// Returns whether the signature was made with this key.
    ///
    /// The signature's tag must be the HMAC of all the bytes before it. The comparison takes
    /// constant time.
    func isValid(for key: HMAC) -> Bool {
        let code = key.authenticationCode(of: datagram.span.extracting(first: signedCount))
        let differences = code.leading128Bits ^ tag
        return UInt64(truncatingIfNeeded: differences | differences >> 64) == 0
    }

    /// Returns the datagram with a signature as its last JSON member.
    ///
    /// If the datagram is padded with white space, the signature replaces as much of the padding as
    /// it needs. So a padded query keeps its length.
    static func appendingSignature(
        _ claims: Claims, to datagram: [UInt8], keyID: KeyID, using key: HMAC
    ) -> [UInt8] {
        let count = lengthWithoutPadding(datagram)
        precondition(count > 2, "an object with members")
        precondition(datagram[count - 1] == UInt8(ascii: "}"), "an object with members")
        var bytes: [UInt8] = []
        bytes.reserveCapacity(max(datagram.count, count + byteCount))
        bytes += datagram[..<(count - 1)]
        bytes += memberPrefix
        bytes.append(UInt8(ascii: claims.kind.rawValue))
        func appendField(_ number: UInt64, digits: Int) {
            bytes.append(dot)
            Hexadecimal.appendDigits(number, count: digits, to: &bytes)
        }
        appendField(UInt64(keyID.number), digits: 8)
        appendField(claims.sender.number, digits: 16)
        appendField(claims.receiver?.number ?? 0, digits: 16)
        appendField(claims.counter, digits: counterDigits)
        bytes.append(dot)
        let tag = key.authenticationCode(of: bytes.span).leading128Bits
        Hexadecimal.appendDigits(tag, count: tagDigits, to: &bytes)
        bytes += memberSuffix
        bytes += repeatElement(UInt8(ascii: " "), count: max(0, datagram.count - bytes.count))
        return bytes
    }

    /// Returns the size of a datagram without its trailing JSON white space (RFC 8259 §2).
    private static func lengthWithoutPadding(_ datagram: [UInt8]) -> Int {
        datagram.lastIndex { !$0.isWhitespace }.map { $0 + 1 } ?? 0
    }
}

/// Reads the fields of a signature from left to right.
///
/// The datagram must have room for a whole signature after the first `offset`.
private struct SignatureReader {
    let datagram: [UInt8]
    var offset: Int

    /// Skips as many bytes as are given, and returns whether they were these.
    mutating func consume(_ bytes: [UInt8]) -> Bool {
        defer { offset += bytes.count }
        return bytes.indices.allSatisfy { datagram[offset + $0] == bytes[$0] }
    }

    mutating func readCharacter() -> Unicode.Scalar {
        defer { offset += 1 }
        return Unicode.Scalar(datagram[offset])
    }

    /// Reads a dot followed by a hexadecimal number with the given number of digits.
    ///
    /// Returns `nil` if anything else comes next.
    mutating func readNumber<Number: UnsignedInteger & FixedWidthInteger>(digits: Int) -> Number? {
        guard readCharacter() == "." else { return nil }
        offset += digits
        return Hexadecimal.parseNumber(datagram.span.extracting((offset - digits)..<offset))
    }
}

/// The information in a datagram's signature, read without verifying the signature.
package struct UnverifiedSignature: Hashable, Sendable {
    package let key: KeyID

    /// Whether the sender accepts only signed datagrams.
    ///
    /// If so, the sender ignores a receiver that has no keys. That receiver then ignores the sender
    /// too, so that both notice the mismatch.
    package let refusesUnsigned: Bool

    /// Parses the signature at the end of a datagram.
    ///
    /// Returns `nil` if the datagram has no well-formed signature.
    package init?(endOf datagram: [UInt8]) {
        guard let signature = Signature(endOf: datagram) else { return nil }
        key = signature.keyID
        refusesUnsigned = signature.claims.kind == .message
    }
}

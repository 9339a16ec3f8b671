/// The `"auth"` member at the end of a datagram.
///
/// Its shape is fixed, with ``byteCount`` bytes including the brace that closes the datagram. So it
/// can be checked before anything is parsed. The article "Wire protocol" has the layout.
struct Signature: Sendable {
    /// The contents of a signature, apart from the key's name and the tag.
    struct Claims: Hashable, Sendable {
        var kind: Kind
        /// The sender's name for the session.
        var sender: SessionID
        /// The receiver's name for the session, if the sender knows it.
        var receiver: SessionID?
        /// The counter of the datagram in the session.
        var counter: UInt64
    }

    /// The purpose of a signed datagram, and its letter in the signature.
    enum Kind: Unicode.Scalar, Sendable {
        /// A message from a sender that accepts only signed datagrams.
        case message = "s"
        /// A message from a sender that also accepts unsigned datagrams.
        case messageOfLenientSender = "a"
        /// The sender did not accept a datagram of the receiver, which must use another session.
        case challenge = "c"
    }

    /// The size of the member in bytes, with the comma before it and the brace after it.
    static let byteCount = 101
    /// The number of digits of a counter, which has 48 bits.
    private static let counterDigits = 12
    private static let name = Array(#","auth":""#.utf8)
    private static let end = Array(#""}"#.utf8)
    private static let tagDigits = 32
    private static let dot = UInt8(ascii: ".")

    let claims: Claims
    let keyID: KeyID
    private let tag: UInt128
    private let datagram: [UInt8]
    private let signedCount: Int
}

extension Signature {
    /// Finds the signature at the end of a datagram, before the white space that pads it.
    ///
    /// `nil` if there is no such member of exactly this shape. The signature is not verified yet.
    init?(endOf datagram: [UInt8]) {
        let count = Self.unpaddedCount(datagram)
        guard count > Self.byteCount else { return nil }
        var reader = FieldReader(rest: datagram[(count - Self.byteCount)..<count])
        guard reader.take(Self.name), let letter = reader.rest.popFirst(),
            let kind = Kind(rawValue: Unicode.Scalar(letter)),
            let keyID: UInt32 = reader.takeNumber(digits: 8),
            let sender: UInt64 = reader.takeNumber(digits: 16), sender != 0,
            let receiver: UInt64 = reader.takeNumber(digits: 16),
            let counter: UInt64 = reader.takeNumber(digits: Self.counterDigits),
            let tag: UInt128 = reader.takeNumber(digits: Self.tagDigits), reader.take(Self.end)
        else { return nil }
        claims = Claims(
            kind: kind, sender: SessionID(number: sender),
            receiver: receiver == 0 ? nil : SessionID(number: receiver), counter: counter)
        self.keyID = KeyID(number: keyID)
        self.tag = tag
        self.datagram = datagram
        signedCount = count - Self.end.count - Self.tagDigits
    }

    /// Whether this key made the tag for all bytes before it; takes the same time for any two tags.
    func isMade(with key: HMAC) -> Bool {
        let code = key.code(of: datagram.span.extracting(first: signedCount))
        let differences = code.leading128Bits ^ tag
        return UInt64(truncatingIfNeeded: differences | differences >> 64) == 0
    }

    /// Appends a signature to a datagram.
    ///
    /// If white space follows the datagram, the signature takes its place, as far as possible. So a
    /// padded query keeps its length.
    static func append(
        _ claims: Claims, to datagram: [UInt8], keyID: KeyID, using key: HMAC
    ) -> [UInt8] {
        let count = unpaddedCount(datagram)
        precondition(
            count > 2 && datagram[count - 1] == UInt8(ascii: "}"), "an object with members")
        var bytes: [UInt8] = []
        bytes.reserveCapacity(max(datagram.count, count + byteCount))
        bytes += datagram[..<(count - 1)]
        bytes += name
        bytes.append(UInt8(ascii: claims.kind.rawValue))
        func add(_ number: UInt64, digits: Int) {
            bytes.append(dot)
            Hexadecimal.append(number, count: digits, to: &bytes)
        }
        add(UInt64(keyID.number), digits: 8)
        add(claims.sender.number, digits: 16)
        add(claims.receiver?.number ?? 0, digits: 16)
        add(claims.counter, digits: counterDigits)
        bytes.append(dot)
        let tag = key.code(of: bytes.span).leading128Bits
        Hexadecimal.append(tag, count: tagDigits, to: &bytes)
        bytes += end
        bytes += repeatElement(UInt8(ascii: " "), count: max(0, datagram.count - bytes.count))
        return bytes
    }

    /// The size of a datagram without the white space at its end (RFC 8259 §2).
    private static func unpaddedCount(_ datagram: [UInt8]) -> Int {
        let isContent = { (byte: UInt8) in
            byte != 0x20 && byte != 0x09 && byte != 0x0a && byte != 0x0d
        }
        return datagram.lastIndex(where: isContent).map { $0 + 1 } ?? 0
    }
}

/// Reads the parts of a signature, one after the other.
private struct FieldReader {
    var rest: ArraySlice<UInt8>

    /// Reads exactly these bytes; false if there are others.
    mutating func take(_ bytes: [UInt8]) -> Bool {
        guard rest.starts(with: bytes) else { return false }
        rest.removeFirst(bytes.count)
        return true
    }

    /// Reads a dot and this many digits; `nil` if there is anything else.
    mutating func takeNumber<Number: UnsignedInteger & FixedWidthInteger>(digits: Int) -> Number? {
        guard rest.first == UInt8(ascii: "."), rest.count > digits else { return nil }
        rest.removeFirst()
        defer { rest.removeFirst(digits) }
        return Hexadecimal.number(rest.prefix(digits))
    }
}

/// The unverified signature of a datagram.
package struct ClaimedSignature: Hashable, Sendable {
    package let key: KeyID

    /// Whether the sender accepts only signed datagrams.
    ///
    /// In that case, a peer without keys ignores the sender as well, so that both sides notice.
    package let refusesUnsigned: Bool

    /// Finds the signature at the end of a datagram; `nil` if there is nothing of its shape.
    package init?(endOf datagram: [UInt8]) {
        guard let signature = Signature(endOf: datagram) else { return nil }
        key = signature.keyID
        refusesUnsigned = signature.claims.kind == .message
    }
}

/// A secret of 32 bytes that all peers of a cluster share.
///
/// It is never printed: a log or the message of a trap shows its ``id`` instead.
package struct Key: Sendable {
    package static let byteCount = 32

    /// Its name, which is no secret: the first 32 bits of the keyed hash of a fixed text.
    package let id: KeyID

    private let bytes: [UInt8]

    /// - Precondition: there are ``byteCount`` bytes.
    package init(bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "a key has 32 bytes")
        self.bytes = bytes
        let code = HMAC(key: bytes).code(of: Array("raft key id".utf8))
        id = KeyID(number: UInt32(truncatingIfNeeded: code.leading128Bits >> 96))
    }

    /// The key for datagrams in one direction between two parties.
    ///
    /// So a signature is bound to the cluster, the sender and the receiver, even before a byte of
    /// the datagram is parsed.
    func derived(for direction: Direction) -> HMAC {
        HMAC(key: HMAC(key: bytes).code(of: direction.label).bytes)
    }
}

extension Key: Hashable {
    /// Whether both are the same secret; takes the same time for any two keys.
    package static func == (one: Key, other: Key) -> Bool {
        zip(one.bytes, other.bytes).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    /// Hashes the name, which reveals nothing about the secret.
    package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

extension Key: CustomStringConvertible, CustomReflectable {
    /// The name, not the secret.
    package var description: String { "key \(id)" }

    /// The name, not the secret.
    package var customMirror: Mirror { Mirror(self, children: ["id": id]) }
}

/// The name of a key: 32 bits that reveal nothing about the key, in eight hexadecimal digits.
package struct KeyID: Hashable, Sendable, CustomStringConvertible {
    let number: UInt32

    package var description: String {
        String(decoding: Hexadecimal.digits(of: number, count: 8), as: UTF8.self)
    }
}

/// The keys between this process and another one: for each ``Key``, one in each direction.
struct PairKeys: Hashable, Sendable {
    private struct Pair: Hashable {
        let id: KeyID
        let outgoing: HMAC
        let incoming: HMAC
    }

    private let pairs: [Pair]
    private let challengeText: [UInt8]

    /// Derives the keys of a ring for the datagrams between `me` and `other`.
    init(_ ring: KeyRing, cluster: String, me: Direction.Party, other: Direction.Party) {
        let out = Direction(cluster: cluster, sender: me, receiver: other)
        let back = Direction(cluster: cluster, sender: other, receiver: me)
        pairs = ring.keys.map { key in
            Pair(id: key.id, outgoing: key.derived(for: out), incoming: key.derived(for: back))
        }
        challengeText = out.challengeText
    }

    /// Appends a signature of the first key to a datagram.
    func sign(_ datagram: [UInt8], _ claims: Signature.Claims) -> [UInt8] {
        Signature.append(claims, to: datagram, keyID: pairs[0].id, using: pairs[0].outgoing)
    }

    /// The size of a challenge; a shorter datagram gets none, so that no reply amplifies traffic.
    var challengeBytes: Int { challengeText.count - 1 + Signature.byteCount }

    /// A datagram that tells a sender that its session is not known, and offers a name for a new one.
    func challenge(_ session: SessionID, counter: UInt64, offering name: SessionID) -> [UInt8] {
        sign(
            challengeText,
            .init(kind: .challenge, sender: name, receiver: session, counter: counter))
    }

    /// Whether one of the keys made this signature.
    func verify(_ signature: Signature) -> Bool {
        pairs.contains { $0.id == signature.keyID && signature.isMade(with: $0.incoming) }
    }
}

/// The sender and the receiver of a signed datagram.
struct Direction: Hashable, Sendable {
    enum Party: Hashable, Sendable, CustomStringConvertible {
        case peer(UInt64)
        case client

        var description: String {
            switch self {
            case .peer(let id): "\(id)"
            case .client: "client"
            }
        }
    }

    let cluster: String
    let sender: Party
    let receiver: Party

    /// The text from which the key of this direction is derived.
    ///
    /// The name of a cluster contains no line feed, so no two directions have the same text.
    var label: [UInt8] { Array("raft auth 1\n\(cluster)\n\(sender)\n\(receiver)".utf8) }

    /// A peer's challenge without its signature, which holds its whole content.
    var challengeText: [UInt8] {
        let to = receiver == .client ? "" : #","to":\#(receiver)"#
        return Array(
            #"{"v":1,"cluster":"\#(cluster)","from":\#(sender)\#(to),"seq":0,"rpc":"Challenge","args":{}}"#
                .utf8)
    }
}

/// The keys that are in use: the first one signs, and all of them verify.
///
/// So you can replace a key without a gap. Add the new key on every machine, then put it first on
/// every machine, then remove the old key from every machine.
@usableFromInline
package struct KeyRing: Hashable, Sendable {
    static let counts = 1...4

    /// All keys, starting with the signing key.
    package let keys: [Key]

    /// - Precondition: the number of keys is in `counts`.
    package init(_ keys: [Key]) {
        precondition(Self.counts.contains(keys.count), "one to four keys")
        self.keys = keys
    }

    package var signing: Key { keys[0] }

    /// The names of all keys, separated by commas, starting with the signing key.
    package var names: String { keys.map { "\($0.id)" }.joined(separator: ", ") }

    /// Whether every key of another ring is in this one.
    func isSuperset(of other: KeyRing) -> Bool { other.keys.allSatisfy(keys.contains) }
}

extension KeyRing: CustomStringConvertible {
    @usableFromInline package var description: String {
        "signs with key \(signing.id), verifies with \(names)"
    }
}

internal import RaftText

/// A 32-byte secret that all peers of a cluster share, and use to sign their datagrams.
///
/// The secret is never printed. Logs and crash messages show the key's ``id`` instead.
package struct Key: Sendable {
    package static let byteCount = 32

    /// The key's public identifier, which is the first 32 bits of the HMAC of a fixed string.
    package let id: KeyID

    private let bytes: [UInt8]

    /// Creates a key from its secret bytes.
    ///
    /// - Precondition: There are exactly ``byteCount`` bytes.
    package init(bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "a key has 32 bytes")
        self.bytes = bytes
        let code = HMAC(key: bytes).authenticationCode(of: Array("raft key id".utf8))
        id = KeyID(number: UInt32(truncatingIfNeeded: code.leading128Bits >> 96))
    }

    /// Derives the key for the datagrams that one party sends to another.
    ///
    /// Using a separate key for each direction binds a signature to the cluster, the sender and the
    /// receiver, before any byte of the datagram is parsed.
    func derivedKey(for direction: DatagramDirection) -> HMAC {
        HMAC(key: HMAC(key: bytes).authenticationCode(of: direction.derivationLabel).bytes)
    }
}

extension Key: Hashable {
    /// Compares the secrets of two keys in constant time.
    package static func == (one: Key, other: Key) -> Bool {
        zip(one.bytes, other.bytes).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    /// Hashes only the key's id, which reveals nothing about the secret.
    package func hash(into hasher: inout Hasher) { hasher.combine(id) }
}

extension Key: CustomStringConvertible, CustomReflectable {
    /// A description that shows the key's id and never the secret.
    package var description: String { "key \(id)" }

    /// A mirror that exposes only the key's id, so that `dump` cannot reveal the secret.
    package var customMirror: Mirror { Mirror(self, children: ["id": id]) }
}

/// A 32-bit identifier of a key, which reveals nothing about the secret.
///
/// It is printed as eight hexadecimal digits.
package struct KeyID: Hashable, Sendable, CustomStringConvertible {
    let number: UInt32

    package var description: String { Hexadecimal.text(of: number) }
}

/// The keys that sign and verify datagrams between this process and one other party.
///
/// Each ``Key`` of the cluster yields one derived key for each direction.
struct PairwiseKeys: Hashable, Sendable {
    private struct DerivedKeyPair: Hashable {
        let id: KeyID
        let outgoing: HMAC
        let incoming: HMAC
    }

    private let pairs: [DerivedKeyPair]
    private let challengeText: [UInt8]

    /// Derives the keys for the datagrams between `me` and `other` from each key in the ring.
    init(
        _ ring: KeyRing, cluster: String, me: DatagramDirection.Party,
        other: DatagramDirection.Party
    ) {
        let out = DatagramDirection(cluster: cluster, sender: me, receiver: other)
        let back = DatagramDirection(cluster: cluster, sender: other, receiver: me)
        pairs = ring.keys.map { key in
            DerivedKeyPair(
                id: key.id, outgoing: key.derivedKey(for: out), incoming: key.derivedKey(for: back))
        }
        challengeText = out.challengeText
    }

    /// Signs a datagram with the key ring's first key, and returns the signed bytes.
    func sign(_ datagram: [UInt8], _ claims: Signature.Claims) -> [UInt8] {
        Signature.appendingSignature(
            claims, to: datagram, keyID: pairs[0].id, using: pairs[0].outgoing)
    }

    /// The size of a signed challenge in bytes.
    ///
    /// A shorter datagram is never challenged, so that nobody can use a peer to amplify traffic.
    var challengeBytes: Int { challengeText.count - 1 + Signature.byteCount }

    /// Returns a signed challenge for a datagram of an unknown session.
    ///
    /// The challenge offers the datagram's sender `offeredID` as the id for a new session.
    func makeChallenge(for session: SessionID, counter: UInt64, offering offeredID: SessionID)
        -> [UInt8]
    {
        sign(
            challengeText,
            .init(kind: .challenge, sender: offeredID, receiver: session, counter: counter))
    }

    /// Returns whether the other party made the signature with any of these keys.
    func verify(_ signature: Signature) -> Bool {
        pairs.contains { $0.id == signature.keyID && signature.isValid(for: $0.incoming) }
    }
}

/// The sender and the receiver of a signed datagram.
struct DatagramDirection: Hashable, Sendable {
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

    /// The bytes from which the key for this direction is derived.
    ///
    /// A cluster's name cannot contain a line feed, so no two directions have the same label.
    var derivationLabel: [UInt8] { Array("raft auth 1\n\(cluster)\n\(sender)\n\(receiver)".utf8) }

    /// The JSON of a challenge in this direction, before it is signed.
    ///
    /// It never varies, because everything that a challenge has to say is in its signature.
    var challengeText: [UInt8] {
        let to = receiver == .client ? "" : #","to":\#(receiver)"#
        return Array(
            #"{"v":1,"cluster":"\#(cluster)","from":\#(sender)\#(to),"seq":0,"rpc":"Challenge","args":{}}"#
                .utf8)
    }
}

/// The keys that a process uses: it signs with the first key, and accepts signatures from any of
/// them.
///
/// This lets an operator replace a key without downtime. First add the new key on every machine,
/// then move it to the front on every machine, and finally remove the old key from every machine.
@usableFromInline
package struct KeyRing: Hashable, Sendable {
    static let allowedCounts = 1...4

    /// All keys, starting with the signing key.
    package let keys: [Key]

    /// Creates a ring that signs with the first of the given keys.
    ///
    /// - Precondition: There are one to four keys.
    package init(_ keys: [Key]) {
        precondition(Self.allowedCounts.contains(keys.count), "one to four keys")
        self.keys = keys
    }

    package var signingKey: Key { keys[0] }

    /// The ids of all keys, separated by commas, starting with the signing key.
    package var idList: String { keys.map { "\($0.id)" }.joined(separator: ", ") }

    /// Returns whether this ring contains every key of `other`.
    func isSuperset(of other: KeyRing) -> Bool { other.keys.allSatisfy(keys.contains) }
}

extension KeyRing: CustomStringConvertible {
    @usableFromInline package var description: String {
        "signs with key \(signingKey.id), verifies with \(idList)"
    }
}

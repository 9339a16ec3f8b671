internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The evidence for who sent a datagram.
enum Proof: Hashable, Sendable {
    /// There are no keys, so no signature is needed.
    case notNeeded
    /// The peer at its source signed it, and it is no replay.
    case signed
    /// It came from the address of a peer without a signature, and that is accepted.
    case unsignedAccepted
    /// It has no signature, which is not enough for a peer's message or for a change.
    case missing
    /// A client signed it, but it may be old.
    case client(Asker)
    /// A client signed it, and it is fresh.
    case freshClient(Asker)

    /// Whether this is enough to accept a peer's message.
    var isPeers: Bool { self == .notNeeded || self == .signed || self == .unsignedAccepted }

    /// The client with a fresh signature, which is enough for a change.
    var freshClient: Asker? { if case .freshClient(let asker) = self { asker } else { nil } }
}

/// Signs outgoing datagrams, and logs problems with the keys of other peers.
///
/// A problem is logged again if the peer was accepted in between, but at most once a minute:
/// anybody can send datagrams with a peer's address.
struct PeerTrust: Hashable, Sendable {
    /// Signs and verifies datagrams; `nil` if there are no keys.
    var authenticator: Authenticator?
    let hasKeys: Bool

    /// Whether unsigned datagrams of peers are accepted.
    let acceptsUnsigned: Bool
    var repeats = RepeatedCounters()
    private var said: [Said] = []
    private var reminder: Reminder?

    /// The shortest pause between two lines about the same problem.
    static let interval = Duration.seconds(60)

    private struct Reminder: Hashable, Sendable {
        let due: Instant
        var count: UInt64
    }

    private struct Said: Hashable, Sendable {
        let complaint: Complaint
        let time: Instant
        /// Whether the peer was accepted since.
        var isSettled = false
    }

    /// A problem with the datagrams from a peer's address.
    enum Complaint: Hashable, Sendable {
        /// They are not signed.
        case unsigned(NodeID)
        /// They are signed with a key that is not in use here.
        case otherKey(NodeID, KeyID)
        /// Their sender accepts only signed datagrams, but there are no keys here.
        case noKeysHere(NodeID)
        /// They keep repeating used counters.
        case reverted(NodeID)

        fileprivate var peer: NodeID {
            switch self {
            case .unsigned(let peer), .otherKey(let peer, _), .noKeysHere(let peer),
                .reverted(let peer):
                peer
            }
        }

        /// Whether both are the same problem; a stranger can write any name of a key.
        fileprivate func isLike(_ other: Complaint) -> Bool {
            switch (self, other) {
            case (.otherKey(let peer, _), .otherKey(let otherPeer, _)): peer == otherPeer
            case _: self == other
            }
        }
    }

    init(
        _ settings: ServerSettings, others: [NodeID], at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        hasKeys = settings.keys != nil
        acceptsUnsigned = settings.keys?.unsigned == .accepted
        guard let keys = settings.keys else { return }
        if acceptsUnsigned { reminder = Reminder(due: now + Self.interval, count: 0) }
        authenticator = Authenticator(
            id: settings.id.number, cluster: settings.cluster,
            others: others.map(\.number),
            ring: keys.ring, unsigned: keys.unsigned, using: &generator)
    }

    /// The log lines at the start.
    var announcement: [LogLine] {
        guard let authenticator else { return [] }
        return [.keysInUse(authenticator.ring)] + (acceptsUnsigned ? [.unsignedAccepted] : [])
    }

    var signingKey: KeyID? { authenticator?.signingKey }

    /// Signs a datagram for a peer, if there are keys.
    mutating func sign(_ bytes: [UInt8], to peer: NodeID, at now: Instant) -> [UInt8] {
        authenticator?.sign(bytes, to: peer.number, at: now - .zero) ?? bytes
    }

    /// Signs a datagram for later; `nil` if the peer would not accept it.
    mutating func signAhead(_ bytes: [UInt8], to peer: NodeID) -> [UInt8]? {
        guard hasKeys else { return bytes }
        return authenticator?.signAhead(bytes, to: peer.number)
    }

    /// The state that a datagram signed ahead for this peer depends on; `nil` without keys.
    func basis(with peer: NodeID) -> SigningBasis? {
        authenticator.map {
            SigningBasis(key: $0.signingKey, sessions: $0.sessionCount(with: peer.number))
        }
    }

    mutating func replaceKeys(
        _ ring: KeyRing, using generator: inout some RandomNumberGenerator
    ) -> LogLine {
        authenticator?.replaceKeys(ring, using: &generator)
        return .keysInUse(ring)
    }

    /// Notes the evidence for a message from a peer's own address.
    mutating func note(_ proof: Proof, of peer: NodeID) {
        switch proof {
        case .signed, .notNeeded:
            for index in said.indices where said[index].complaint.peer == peer {
                said[index].isSettled = true
            }
        case .unsignedAccepted: reminder?.count += 1
        case .missing, .client, .freshClient: break
        }
    }

    /// The log line about a problem, unless that is in the log already.
    mutating func complain(_ complaint: Complaint, at now: Instant) -> LogLine? {
        let last = said.first { $0.complaint.isLike(complaint) }
        if let last, !last.isSettled || now - last.time < Self.interval { return nil }
        said.removeAll { $0.complaint.isLike(complaint) }
        said.append(Said(complaint: complaint, time: now))
        return LogLine(complaint)
    }

    /// When the next reminder of accepted unsigned datagrams is due.
    var deadline: Instant? { reminder?.due }

    /// The reminder that unsigned datagrams are accepted, with their number, if it is due.
    mutating func takeReminder(at now: Instant) -> LogLine? {
        guard let due = reminder, now >= due.due else { return nil }
        reminder = Reminder(due: now + Self.interval, count: 0)
        return .unsignedBelieved(due.count)
    }
}

/// The state that a signature made ahead depends on.
package struct SigningBasis: Hashable, Sendable {
    let key: KeyID
    let sessions: UInt64
}

/// The generator of a server's shell, lent to a step for the names of sessions.
///
/// Each name comes straight from the shell: from the system in a real peer, and from the seed in
/// the simulator.
struct SecretGenerator: RandomNumberGenerator {
    /// The shell's generator; `nil` without keys, when there are no sessions.
    var source: (any RandomNumberGenerator)?

    mutating func next() -> UInt64 {
        guard let number = source?.next() else { preconditionFailure("only keys need secrets") }
        return number
    }
}

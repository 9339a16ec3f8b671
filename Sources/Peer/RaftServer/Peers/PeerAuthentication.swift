internal import RaftAuthentication
internal import Raft

/// What the signature of a datagram, or the lack of one, proves about its sender.
enum SenderProof: Hashable, Sendable {
    /// This peer has no keys, so datagrams need no signature.
    case notNeeded
    /// The peer at the source address signed the datagram, and it is not a replay.
    case signed
    /// The datagram comes from a peer's address without a signature, and the configuration allows
    /// that.
    case unsignedAccepted
    /// The datagram is unsigned, so it is accepted only as a client's read-only query.
    case missing
    /// A client signed the datagram, but it may be a replay.
    case client(QuerySender)
    /// A client signed the datagram, and it is not a replay.
    case freshClient(QuerySender)

    /// Whether this proof is enough to accept a message from a peer.
    var isSufficientForPeer: Bool {
        self == .notNeeded || self == .signed || self == .unsignedAccepted
    }

    /// The client that signed the datagram, if the datagram is known not to be a replay.
    ///
    /// Only such a signature authorizes a change. The value is `nil` for every other proof.
    var freshClient: QuerySender? {
        if case .freshClient(let sender) = self { sender } else { nil }
    }
}

/// Signs outgoing datagrams, and logs problems with the keys of other peers.
///
/// Anybody can forge a peer's address, so the logging is limited to prevent a flood. The same
/// problem is logged at most once a minute. It is repeated only if a datagram from that peer has
/// been accepted in the meantime.
struct PeerAuthentication: Hashable, Sendable {
    /// Signs and verifies datagrams.
    ///
    /// The value is `nil` if this peer has no keys.
    var authenticator: Authenticator?
    let hasKeys: Bool

    /// Whether unsigned datagrams from peers are accepted even though this peer has keys.
    let acceptsUnsigned: Bool
    var reusedCounters = ReusedCounterDetector()
    private var loggedProblems: [LoggedProblem] = []
    private var reminder: UnsignedTrafficReminder?

    /// The minimum time between two log lines about the same problem.
    static let logInterval = Duration.seconds(60)

    /// A periodic log reminder that this peer accepts unsigned datagrams.
    ///
    /// It holds the time of the next reminder, and the number of unsigned datagrams since the last
    /// one.
    private struct UnsignedTrafficReminder: Hashable, Sendable {
        let due: Instant
        var count: UInt64
    }

    private struct LoggedProblem: Hashable, Sendable {
        let problem: Problem
        let time: Instant
        /// Whether a datagram from the peer has been accepted since the problem was logged.
        var isResolved = false
    }

    /// An authentication problem with the datagrams that come from a peer's address.
    enum Problem: Hashable, Sendable {
        /// The peer's datagrams are not signed.
        case unsigned(NodeID)
        /// The peer signs with a key that this peer does not have.
        case otherKey(NodeID, KeyID)
        /// The other peer accepts only signed datagrams, but this peer has no keys.
        case noKeysHere(NodeID)
        /// The peer keeps signing with counters that it has already used, as happens when its
        /// machine is reverted to a snapshot.
        case reverted(NodeID)

        fileprivate var peer: NodeID {
            switch self {
            case .unsigned(let peer), .otherKey(let peer, _), .noKeysHere(let peer),
                .reverted(let peer):
                peer
            }
        }

        /// Returns whether two problems count as the same for logging.
        ///
        /// Key ids are ignored, because an attacker could put a new key id into every datagram.
        fileprivate func isSameProblem(_ other: Problem) -> Bool {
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
        if acceptsUnsigned {
            reminder = UnsignedTrafficReminder(due: now + Self.logInterval, count: 0)
        }
        authenticator = Authenticator(
            id: settings.id.number, cluster: settings.cluster,
            others: others.map(\.number),
            ring: keys.ring, unsigned: keys.unsigned, using: &generator)
    }

    /// The lines to log at startup about the keys in use.
    var startupLogLines: [LogLine] {
        guard let authenticator else { return [] }
        return [.keysInUse(authenticator.ring)] + (acceptsUnsigned ? [.unsignedAccepted] : [])
    }

    var signingKey: KeyID? { authenticator?.signingKeyID }

    /// Signs a datagram for a peer, or returns it unchanged if there are no keys.
    mutating func sign(_ bytes: [UInt8], to peer: NodeID, at now: Instant) -> [UInt8] {
        authenticator?.signDatagram(bytes, to: peer.number, at: now - .zero) ?? bytes
    }

    /// Signs a datagram that will be sent at some later time.
    ///
    /// Returns `nil` if the receiver would not accept it, because no session with that peer exists
    /// yet.
    mutating func signInAdvance(_ bytes: [UInt8], to peer: NodeID) -> [UInt8]? {
        guard hasKeys else { return bytes }
        return authenticator?.signInAdvance(bytes, to: peer.number)
    }

    /// Returns the key and the session that currently sign datagrams for a peer, or `nil` if there
    /// are no keys.
    ///
    /// A datagram that was signed in advance must be signed again when the result changes.
    func signingKeyAndSession(with peer: NodeID) -> SigningKeyAndSession? {
        authenticator.map {
            SigningKeyAndSession(
                key: $0.signingKeyID, sessions: $0.startedSessionCount(with: peer.number))
        }
    }

    mutating func replaceKeys(
        _ ring: KeyRing, using generator: inout some RandomNumberGenerator
    ) -> LogLine {
        authenticator?.replaceKeys(ring, using: &generator)
        return .keysInUse(ring)
    }

    /// Records how an accepted message from a peer was authenticated.
    ///
    /// A valid signature resolves the problems that were logged for the peer. An unsigned message
    /// is counted for the next reminder.
    mutating func recordSenderProof(_ proof: SenderProof, of peer: NodeID) {
        switch proof {
        case .signed, .notNeeded:
            for index in loggedProblems.indices where loggedProblems[index].problem.peer == peer {
                loggedProblems[index].isResolved = true
            }
        case .unsignedAccepted: reminder?.count += 1
        case .missing, .client, .freshClient: break
        }
    }

    /// Returns a log line about a problem, or `nil` if the problem has already been logged.
    mutating func reportProblem(_ problem: Problem, at now: Instant) -> LogLine? {
        let last = loggedProblems.first { $0.problem.isSameProblem(problem) }
        if let last, !last.isResolved || now - last.time < Self.logInterval { return nil }
        loggedProblems.removeAll { $0.problem.isSameProblem(problem) }
        loggedProblems.append(LoggedProblem(problem: problem, time: now))
        return LogLine(problem)
    }

    /// When to log the next reminder that unsigned datagrams are accepted.
    ///
    /// The value is `nil` if they are not accepted.
    var deadline: Instant? { reminder?.due }

    /// Returns the periodic reminder of how many unsigned datagrams were accepted, or `nil` if it
    /// is not due.
    mutating func takeUnsignedTrafficReminder(at now: Instant) -> LogLine? {
        guard let pending = reminder, now >= pending.due else { return nil }
        reminder = UnsignedTrafficReminder(due: now + Self.logInterval, count: 0)
        return .unsignedDatagramsReminder(pending.count)
    }
}

/// The key and the session with which a datagram was signed in advance.
///
/// If either of them changes, the datagram has to be signed again.
package struct SigningKeyAndSession: Hashable, Sendable {
    let key: KeyID
    let sessions: UInt64
}

/// A wrapper around the host's random number generator, used to create session ids that cannot be
/// guessed.
///
/// Each server step borrows the generator. Its numbers come from the operating system in a real
/// peer, and from the seed in the simulator.
struct SecretGenerator: RandomNumberGenerator {
    /// The host's generator.
    ///
    /// The value is `nil` if the peer has no keys, because then there are no sessions.
    var source: (any RandomNumberGenerator)?
    private(set) var wasUsed = false

    mutating func next() -> UInt64 {
        guard let number = source?.next() else { preconditionFailure("only keys need secrets") }
        wasUsed = true
        return number
    }

    // Swift looks up the type for a cast on entry to the function, even if it is never reached.
    @inline(never)
    func copy<Generator>(to generator: inout Generator) {
        generator = source as? Generator ?? generator
    }
}

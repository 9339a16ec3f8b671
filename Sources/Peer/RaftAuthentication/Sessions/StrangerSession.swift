/// The signed conversation with a machine at an unknown address.
///
/// Such a machine may have the id of a peer. A session of its own leaves that peer's session alone.
package struct StrangerSession: Hashable, Sendable {
    private var sessions: PeerSessions

    init(_ sessions: PeerSessions) { self.sessions = sessions }

    /// Whether the machine has signed this datagram, perhaps long ago.
    package func hasSigned(_ datagram: [UInt8]) -> Bool {
        Signature(endOf: datagram).map(sessions.keys.verify) ?? false
    }

    /// Checks a datagram as ``Authenticator/receive(_:from:at:using:)`` does.
    package mutating func receive(
        _ datagram: [UInt8], at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> Reception {
        guard let signature = Signature(endOf: datagram) else {
            return Reception(.dropped(.unauthenticated))
        }
        return sessions.receive(signature, of: datagram.count, at: now, using: &generator)
    }

    /// Appends a signature to a datagram.
    package mutating func sign(_ datagram: [UInt8], at now: Duration) -> [UInt8] {
        sessions.sign(datagram, at: now)
    }
}

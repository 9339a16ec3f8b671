/// A signed session with a machine at an address that belongs to no known peer.
///
/// Such a machine may use the same id as a known peer. Giving it a separate session keeps it from
/// disturbing the session with that peer.
package struct ForeignPeerSession: Hashable, Sendable {
    private var sessions: PeerSessions

    init(_ sessions: PeerSessions) { self.sessions = sessions }

    /// Returns whether the datagram has a valid signature from this machine.
    ///
    /// The datagram may still be a replay.
    package func hasValidSignature(_ datagram: [UInt8]) -> Bool {
        Signature(endOf: datagram).map(sessions.keys.verify) ?? false
    }

    /// Checks a datagram as ``Authenticator/receiveDatagram(_:from:at:using:)`` does.
    package mutating func receiveDatagram(
        _ datagram: [UInt8], at now: Duration, using generator: inout some RandomNumberGenerator
    ) -> ReceiveOutcome {
        guard let signature = Signature(endOf: datagram) else {
            return ReceiveOutcome(.dropped(.unauthenticated))
        }
        return sessions.receiveSignedDatagram(
            signature, of: datagram.count, at: now, using: &generator)
    }

    /// Returns the datagram with a signature for this session.
    package mutating func sign(_ datagram: [UInt8], at now: Duration) -> [UInt8] {
        sessions.sign(datagram, at: now)
    }
}

package import RaftAuthentication
package import Raft
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftWire

/// Signs a client's requests, and verifies the signatures of the peers' replies.
///
/// If the client has no keys, it signs nothing and accepts every reply.
package struct RequestSigner: Sendable {
    package enum VerificationResult: Equatable {
        case accepted
        /// The peer wants proof that the request is not a replay.
        ///
        /// The value is the request with a new signature, which the caller must send.
        case challenged([UInt8])
        /// The datagram is not signed, although the client requires signatures.
        case unsigned
        /// The datagram cannot be trusted.
        case dropped
    }

    private let acceptsUnsigned: Bool
    private var sessions: [ClientSession]
    /// The latest request to each peer, kept without its signature so that it can be signed again
    /// after a challenge.
    private var sent: [[UInt8]?]

    init(_ configuration: ClusterConfiguration, _ keys: KeyRing?) {
        var generator = SystemGenerator()
        self.init(
            to: configuration.peers.map(\.id), of: configuration.cluster, keys,
            acceptsUnsigned: configuration.unsigned == .accepted, using: &generator)
    }

    /// Creates a session for each peer if the cluster has keys.
    package init(
        to peers: [NodeID], of cluster: String, _ keys: KeyRing?, acceptsUnsigned: Bool = false,
        using generator: inout some RandomNumberGenerator
    ) {
        self.acceptsUnsigned = acceptsUnsigned
        sessions = []
        sent = Array(repeating: nil, count: peers.count)
        guard let keys else { return }
        for peer in peers {
            sessions.append(
                ClientSession(with: peer.number, cluster: cluster, ring: keys, using: &generator))
        }
    }

    private var hasKeys: Bool { !sessions.isEmpty }

    /// Signs a request to the peer at `index`.
    ///
    /// A retry must be signed again, because a peer accepts each signature only once.
    ///
    /// The request is also padded. A reply is never longer than its request, so the padding leaves
    /// room for the reply's signature.
    package mutating func sign(_ request: [UInt8], to index: Int) -> [UInt8] {
        guard hasKeys else { return request }
        let room = min(Authenticator.signatureBytes, Limits.datagramBytes - request.count)
        let plain = request + [UInt8](repeating: UInt8(ascii: " "), count: room)
        sent[index] = plain
        return sessions[index].sign(plain)
    }

    /// Verifies the signature of a datagram from the peer at `index`.
    package mutating func receive(_ datagram: [UInt8], from index: Int) -> VerificationResult {
        guard hasKeys else { return .accepted }
        switch sessions[index].receive(datagram) {
        case .reply: return .accepted
        case .unsigned: return acceptsUnsigned ? .accepted : .unsigned
        case .dropped: return .dropped
        case .challenged:
            return sent[index].map { .challenged(sessions[index].sign($0)) } ?? .dropped
        }
    }
}

package import RaftAuthentication
package import Raft
internal import RaftConfiguration
internal import RaftPOSIX
internal import RaftWire

/// Signs requests, and checks the signatures of replies; without keys, it accepts everything.
package struct SignedRequests: Sendable {
    package enum Verdict: Equatable {
        case taken
        /// The peer asks for a fresh signature: send these bytes.
        case challenged([UInt8])
        /// The datagram is not signed, although it should be.
        case unsigned
        /// The datagram cannot be trusted.
        case dropped
    }

    private let acceptsUnsigned: Bool
    private var sessions: [ClientSession]
    /// The last request to each peer, without its signature.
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

    /// Signs a request; a repeated one gets a new signature, because peers accept each signature
    /// once.
    ///
    /// A reply is never longer than its request. So the request is padded, to leave room for the
    /// signature of the reply.
    package mutating func sign(_ request: [UInt8], to index: Int) -> [UInt8] {
        guard hasKeys else { return request }
        let room = min(Authenticator.signatureBytes, Limits.datagramBytes - request.count)
        let plain = request + repeatElement(UInt8(ascii: " "), count: room)
        sent[index] = plain
        return sessions[index].sign(plain)
    }

    /// Checks a datagram from a peer.
    package mutating func receive(_ datagram: [UInt8], from index: Int) -> Verdict {
        guard hasKeys else { return .taken }
        switch sessions[index].receive(datagram) {
        case .reply: return .taken
        case .unsigned: return acceptsUnsigned ? .taken : .unsigned
        case .dropped: return .dropped
        case .challenged:
            return sent[index].map { .challenged(sessions[index].sign($0)) } ?? .dropped
        }
    }
}

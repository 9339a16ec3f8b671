internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A GetState request that this peer has sent to another machine, acting as a client.
///
/// Every release answers such a request.
struct StateQuery: Hashable, Sendable {
    fileprivate let sequence: UInt64
    let sendTime: Instant

    /// The session in which the query was signed.
    ///
    /// The value is `nil` if the query is not signed.
    fileprivate var session: ClientSession?

    var isSigned: Bool { session != nil }

    /// Returns the sender and the state report in a datagram, or `nil` if the datagram is not the
    /// reply to this query.
    func decodeReply(in datagram: IncomingDatagram, _ codec: DatagramCodec) -> (
        NodeID, StateReport
    )? {
        var session = session
        guard DatagramCodec.isForClient(datagram.bytes) else { return nil }
        // The reply to an unsigned query needs no signature.
        let reception = session?.receive(datagram.bytes) ?? .reply
        guard reception == .reply,
            case .reply(.state(let report), let peer, sequence)? = try? codec.decode(datagram.bytes)
        else { return nil }
        return (peer, report)
    }
}

extension RaftServer {
    /// Sends a GetState request to a machine, and returns the query.
    ///
    /// If `last` is an earlier query to the same machine, its session and sequence number are
    /// reused.
    mutating func sendStateQuery(
        at target: PeerEndpoint, after last: StateQuery?, _ step: inout ServerStep
    )
        -> StateQuery?
    {
        let sequence = last?.sequence ?? node.sequenceNumber(at: step.now)
        guard var bytes = try? codec.encode(.query(.state, sequence: sequence)) else { return last }
        var query = StateQuery(sequence: sequence, sendTime: step.now)
        if let ring = authentication.authenticator?.ring, !node.isEmpty {
            var session =
                last?.session
                ?? ClientSession(
                    with: target.id.number, cluster: settings.cluster, ring: ring,
                    using: &step.secrets)
            bytes += [UInt8](repeating: UInt8(ascii: " "), count: Authenticator.signatureBytes)
            bytes = session.sign(bytes)
            query.session = session
        }
        enqueueImmediateDatagram(bytes, to: target.endpoint, &step)
        return query
    }
}

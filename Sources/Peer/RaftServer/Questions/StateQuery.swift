internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A GetState that this peer has sent as a client; every release answers it.
struct StateQuery: Hashable, Sendable {
    fileprivate let sequence: UInt64
    let asked: Instant

    /// `nil` if the query is not signed.
    fileprivate var session: ClientSession?

    var isSigned: Bool { session != nil }

    /// The sender and the report in a datagram; `nil` unless it answers this query.
    func answer(in datagram: ArrivedDatagram, _ codec: DatagramCodec) -> (NodeID, StateReport)? {
        var session = session
        guard DatagramCodec.isForClient(datagram.bytes),
            session?.receive(datagram.bytes) ?? .reply == .reply,
            case .reply(.state(let report), let peer, sequence)? = try? codec.decode(datagram.bytes)
        else { return nil }
        return (peer, report)
    }
}

extension RaftServer {
    /// Asks a machine for its state, in the session of the last query to that machine.
    mutating func askForState(at place: Place, after last: StateQuery?, _ turn: inout Turn)
        -> StateQuery?
    {
        let sequence = last?.sequence ?? node.sequence(at: turn.now)
        guard var bytes = try? codec.encode(.query(.state, sequence: sequence)) else { return last }
        var query = StateQuery(sequence: sequence, asked: turn.now)
        if let ring = trust.authenticator?.ring, !node.isEmpty {
            var session =
                last?.session
                ?? ClientSession(
                    with: place.id.number, cluster: settings.cluster, ring: ring,
                    using: &turn.secrets)
            bytes += repeatElement(UInt8(ascii: " "), count: Authenticator.signatureBytes)
            bytes = session.sign(bytes)
            query.session = session
        }
        postAtOnce(bytes, to: place.endpoint, &turn)
        return query
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// A GetState request that this peer has sent to another machine, acting as a client.
///
/// A machine answers such a request even if it does not accept this peer as a member.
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

/// The GetState requests that this peer has sent in the last minute, whether or not it still needs
/// their replies.
///
/// A reply to a client is not signed like a message between peers, so a late one would look like a
/// forgery. Suppose that peer 3 starts with an empty disk, and asks peers 1 and 2 for their cluster
/// id without a signature. Peer 1 sends its membership record, so peer 3 stops waiting. Then the
/// unsigned reply of peer 2 arrives, and peer 3 must not warn that peer 2 does not sign.
struct RecentStateQueries: Hashable, Sendable {
    private struct SentQuery: Hashable {
        let query: StateQuery
        let destination: SocketAddress
    }

    private var sent: [SentQuery] = []

    /// How long a query is remembered.
    ///
    /// Without a limit, an attacker could replay a reply forever without causing a warning.
    private static let lifetime = Duration.seconds(60)

    /// Remembers a query, which replaces `last` if it repeats that query.
    ///
    /// A signed query does not replace an unsigned one, because their replies differ.
    fileprivate mutating func add(
        _ query: StateQuery, to destination: SocketAddress, after last: StateQuery?
    ) {
        sent.removeAll { old in
            let isRepeated =
                old.query == last && old.destination == destination
                && old.query.isSigned == query.isSigned
            return isRepeated || query.sendTime >= old.query.sendTime + Self.lifetime
        }
        sent.append(SentQuery(query: query, destination: destination))
    }

    /// Returns whether a datagram is the reply to one of the queries.
    func isAnswered(by datagram: IncomingDatagram, _ codec: DatagramCodec, at now: Instant) -> Bool
    {
        sent.contains {
            now < $0.query.sendTime + Self.lifetime && $0.destination == datagram.source
                && $0.query.decodeReply(in: datagram, codec) != nil
        }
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
        recentStateQueries.add(query, to: target.endpoint, after: last)
        return query
    }
}

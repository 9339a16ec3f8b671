internal import Raft
internal import RaftClient
internal import RaftWire

/// Encodes and decodes datagrams for everything in the simulation except the peers.
struct Wire: Sendable {
    /// The name of every simulated cluster.
    static let cluster = "simulation"

    private static let codec = DatagramCodec(cluster: cluster)

    /// The peer message in these bytes, if any.
    static func envelope(in bytes: [UInt8]) -> Envelope? {
        guard case .peer(_, let to, let sequence, let message, _)? = try? codec.decode(bytes) else {
            return nil
        }
        return Envelope(to: to, sequence: sequence, message: message)
    }

    /// The lease that these bytes report to a client, if any.
    static func lease(in bytes: [UInt8]) -> Duration? {
        guard case .reply(.state(let report), _, _)? = try? codec.decode(bytes) else { return nil }
        return report.lease
    }

    /// Encodes a message as an older peer does; the oldest version sends no configuration digest.
    static func bytes(
        of envelope: Envelope, from sender: NodeID, configuration: ConfigurationDigest? = nil
    ) -> [UInt8] {
        bytes(
            of: .peer(
                from: sender, to: envelope.to, sequence: envelope.sequence, envelope.message,
                configuration: configuration))
    }

    /// Encodes a message from another cluster whose name has this cluster's name as a prefix.
    static func foreignBytes(of envelope: Envelope, from sender: NodeID) -> [UInt8] {
        bytes(
            of: .peer(
                from: sender, to: envelope.to, sequence: envelope.sequence, envelope.message),
            DatagramCodec(cluster: cluster + "2"))
    }

    /// The bytes of a client's query.
    static func bytes(of query: Query) -> [UInt8] {
        bytes(of: .query(query, sequence: 1))
    }

    /// The bytes of a request of `raftctl`.
    static func bytes(of request: PeerQuery.Request) -> [UInt8] {
        bytes(
            of: .query(request.query, sequence: request.sequence), maximumBytes: request.bytes)
    }

    /// Decodes a reply to a client, with the sequence number of its request.
    static func reply(in bytes: [UInt8]) -> (Reply, sequence: UInt64)? {
        guard case .reply(let reply, _, let sequence)? = try? codec.decode(bytes) else {
            return nil
        }
        return (reply, sequence)
    }

    private static func bytes(
        of datagram: Datagram, _ codec: DatagramCodec = codec, maximumBytes: Int = .max
    ) -> [UInt8] {
        do {
            return try codec.encode(datagram, maximumBytes: maximumBytes)
        } catch {
            preconditionFailure("a simulated message must fit in a datagram: \(error)")
        }
    }
}

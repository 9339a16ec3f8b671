internal import Raft
internal import RaftWire

/// Encodes and decodes datagrams for everything in the simulation except the peers.
enum Wire {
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
        of envelope: Envelope, from sender: NodeID, configuration: ConfigurationDigest? = nil,
        in cluster: String = cluster
    ) -> [UInt8] {
        let datagram = Datagram.peer(
            from: sender, to: envelope.to, sequence: envelope.sequence, envelope.message,
            configuration: configuration)
        return bytes(of: datagram, DatagramCodec(cluster: cluster))
    }

    /// Decodes a reply to a client, with the sequence number of its request.
    static func reply(in bytes: [UInt8]) -> (Reply, sequence: UInt64)? {
        guard case .reply(let reply, _, let sequence)? = try? codec.decode(bytes) else {
            return nil
        }
        return (reply, sequence)
    }

    static func bytes(
        of datagram: Datagram, _ codec: DatagramCodec = codec, maximumBytes: Int = .max
    ) -> [UInt8] {
        do {
            return try codec.encode(datagram, maximumBytes: maximumBytes)
        } catch {
            preconditionFailure("a simulated message must fit in a datagram: \(error)")
        }
    }
}

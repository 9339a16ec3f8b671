package import Raft

/// Encodes and decodes the datagrams between the peers and the clients of one cluster.
///
/// The article "Wire protocol" describes the format.
package struct DatagramCodec: Hashable, Sendable {
    /// The name of the cluster, which every datagram carries.
    package let cluster: String

    /// The size limit of a datagram, in bytes.
    package let datagramBytes: Int

    /// A codec for the cluster with this name.
    ///
    /// - Precondition: the length of the name is one that ``Limits/clusterNameBytes`` allows.
    package init(cluster: String, datagramBytes: Int = Limits.datagramBytes) {
        precondition(
            Limits.clusterNameBytes.contains(cluster.utf8.count), "a cluster's name is short")
        self.cluster = cluster
        self.datagramBytes = datagramBytes
    }

    /// How much of a log fits into one AppendEntries.
    package var replication: ReplicationLimits { Limits.replication(datagramBytes: datagramBytes) }

    /// Decodes a datagram.
    ///
    /// - Throws: why the bytes are not a datagram of this cluster. Never traps, whatever the input.
    package func decode(_ bytes: [UInt8]) throws(WireError) -> Datagram {
        guard bytes.count <= datagramBytes else { throw .tooLong(bytes: bytes.count) }
        return try datagram(in: bytes)
    }

    /// The name of another cluster, if the bytes begin with one as every peer writes it.
    ///
    /// This is only a hint, because no signature has been verified yet.
    package func otherCluster(claimedBy bytes: [UInt8]) -> String? {
        let start = #"{"v":1,"cluster":""#.utf8
        guard bytes.starts(with: start) else { return nil }
        let rest = bytes.dropFirst(start.count).prefix(Limits.clusterNameBytes.upperBound + 1)
        guard let end = rest.firstIndex(of: UInt8(ascii: "\"")), end > rest.startIndex,
            !rest[..<end].elementsEqual(cluster.utf8)
        else { return nil }
        return String(validating: rest[..<end], as: UTF8.self)
    }

    /// Encodes a datagram, and pads a query with spaces.
    ///
    /// - Parameters:
    ///   - datagram: The datagram.
    ///   - maximumBytes: The size limit. For a reply, this is the length of the query. A query is
    ///     padded to this length, and without it to its usual one.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if the datagram does not fit, and
    ///   ``WireError/malformed(field:)`` for a number above ``Limits/number``. Neither may be sent.
    package func encode(
        _ datagram: Datagram, maximumBytes: Int = .max
    ) throws(WireError) -> [UInt8] {
        var bytes = try self.bytes(of: datagram)
        guard bytes.count <= min(maximumBytes, datagramBytes) else {
            throw .tooLong(bytes: bytes.count)
        }
        if case .query(let query, _) = datagram {
            let padded = maximumBytes > Limits.datagramBytes ? query.datagramBytes : maximumBytes
            bytes += repeatElement(UInt8(ascii: " "), count: padded - bytes.count)
        }
        return bytes
    }
}

extension DatagramCodec {
    /// Encodes a message with its sender's configuration.
    ///
    /// Entries of every size were stored before datagrams had a standing. So an AppendEntries leaves
    /// out the version, and with the longest names and numbers also the fields that are only hints.
    package func encode(
        _ envelope: Envelope, from: NodeID, _ configuration: ConfigurationDigest, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        var configuration = configuration
        func bytes(of message: Message) throws(WireError) -> [UInt8] {
            let datagram = Datagram.peer(
                from: from, to: envelope.to, sequence: envelope.sequence, message,
                configuration: configuration)
            return try encode(datagram, maximumBytes: maximumBytes)
        }
        guard case .appendEntries(let request) = envelope.message else {
            return try bytes(of: envelope.message)
        }
        configuration.standing?.version = nil
        if let whole = try? bytes(of: envelope.message) { return whole }
        let bare = AppendEntries(
            term: request.term, leader: request.leader, previous: request.previous,
            entries: request.entries, commit: request.commit, snapshot: request.snapshot)
        return try bytes(of: .appendEntries(bare))
    }
}

/// The contents of a datagram.
package enum Datagram: Hashable, Sendable {
    /// From one peer to another.
    ///
    /// The configuration is the sender's; `nil` from an earlier version.
    case peer(
        from: NodeID, to: NodeID, sequence: UInt64, Message,
        configuration: ConfigurationDigest? = nil)

    /// A piece of a peer's membership record, for another peer.
    case record(Piece, from: NodeID, to: NodeID, configuration: ConfigurationDigest)

    /// From a client to a peer.
    case query(Query, sequence: UInt64)

    /// From a peer to a client, in reply to a query.
    case reply(Reply, from: NodeID, sequence: UInt64)
}

/// Why a datagram cannot be read or sent.
package enum WireError: Error, Hashable, Sendable {
    /// The datagram has more bytes than allowed. An incoming one is not even parsed.
    case tooLong(bytes: Int)
    /// The datagram is not a JSON object in UTF-8.
    case notJSON
    /// A field is missing, or has a value that is not allowed.
    ///
    /// The path leads to the field from the outermost object, for example `args.term`.
    case malformed(field: String)
    /// The datagram has another version of the protocol.
    case otherVersion(UInt64)
    /// The datagram belongs to another cluster.
    case otherCluster
    /// The datagram has an RPC that this version does not know.
    case unknownRPC
}

extension WireError: CustomStringConvertible {
    /// The reason in words; it contains nothing that a stranger wrote, except numbers.
    package var description: String {
        switch self {
        case .tooLong(let bytes): "\(bytes) bytes are too many for the datagram"
        case .notJSON: "it is not a JSON object"
        case .malformed(let field): "\(field) is missing or not what it must be"
        case .otherVersion(let version): "version \(version) of the protocol is not known here"
        case .otherCluster: "it belongs to another cluster"
        case .unknownRPC: "its RPC is not known here"
        }
    }
}

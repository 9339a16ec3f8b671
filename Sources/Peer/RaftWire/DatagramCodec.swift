package import Raft

/// Encodes and decodes the datagrams that the peers and clients of one cluster exchange.
///
/// Every datagram is a single JSON object that carries the protocol version, the cluster's name,
/// the name of an RPC, and that RPC's arguments or reply. In Swift it is a ``Datagram``, which
/// holds a Raft message, a piece of the membership record, a client's ``Query`` or a peer's
/// ``Reply``. A long request is cut into several datagrams (``RequestPiece``). The article "Wire
/// protocol" describes every field.
///
/// Peers and clients use the same codec. It does no I/O and knows nothing about signatures, which
/// RaftAuthentication adds after encoding and verifies before decoding. The input may come from
/// anybody, so decoding never traps. It ignores unknown fields, which lets a later release add
/// some.
///
/// Inside this module, each `RPC` value ties the name of a call to its decoders. Each type that
/// travels in a datagram conforms to `WireObject`, and uses `FieldReader` and `FieldWriter` to read
/// and write its own fields. ``Limits`` holds the size limits.
package struct DatagramCodec: Hashable, Sendable {
    /// The name of the cluster, which every datagram carries.
    package let cluster: String

    /// The maximum size of a datagram in bytes.
    package let datagramBytes: Int

    /// The bytes with which every ``RequestPiece`` begins.
    let startOfPieces: [UInt8]

    /// Creates a codec for the cluster with the given name.
    ///
    /// - Precondition: The length of the name is within ``Limits/clusterNameBytes``.
    package init(cluster: String, datagramBytes: Int = Limits.datagramBytes) {
        precondition(
            Limits.clusterNameBytes.contains(cluster.utf8.count), "a cluster's name is short")
        self.cluster = cluster
        self.datagramBytes = datagramBytes
        startOfPieces = Self.startOfPieces(in: cluster)
    }

    /// The limits on how much of the log fits into one AppendEntries datagram.
    package var replicationLimits: ReplicationLimits {
        Limits.replicationLimits(datagramBytes: datagramBytes)
    }

    /// Decodes a datagram.
    ///
    /// This method never traps, whatever the input.
    ///
    /// - Throws: A ``WireError`` that says why the bytes are not a valid datagram of this cluster.
    package func decode(_ bytes: [UInt8]) throws(WireError) -> Datagram {
        guard bytes.count <= datagramBytes else { throw .tooLong(bytes: bytes.count) }
        return try decodeWithUpdate(bytes).datagram
    }

    /// Returns the cluster name at the start of a datagram if it differs from this cluster's name.
    ///
    /// Returns `nil` if the name is the same, or if the datagram does not begin the way peers write
    /// it. The result is only a hint, because no signature has been verified yet.
    package func otherCluster(claimedBy bytes: [UInt8]) -> String? {
        let start = #"{"v":1,"cluster":""#.utf8
        guard bytes.starts(with: start) else { return nil }
        let rest = bytes.dropFirst(start.count).prefix(Limits.clusterNameBytes.upperBound + 1)
        guard let end = rest.firstIndex(of: UInt8(ascii: "\"")), end > rest.startIndex,
            !rest[..<end].elementsEqual(cluster.utf8)
        else { return nil }
        return String(validating: rest[..<end], as: UTF8.self)
    }

    /// Encodes a datagram, and pads it with spaces if it is a query.
    ///
    /// - Parameters:
    ///   - datagram: The datagram to encode.
    ///   - maximumBytes: The maximum size. For a reply, pass the length of the query. A query is
    ///     padded to this length, or by default to the usual length for its RPC.
    ///   - wantsCheckOutput: Whether a client will answer a challenge to get a health check's output.
    /// - Returns: The bytes to send.
    /// - Throws: ``WireError/tooLong(bytes:)`` if the datagram does not fit, or
    ///   ``WireError/malformed(field:)`` if it contains a number above ``Limits/maximumNumber``.
    ///   Such a datagram must not be sent.
    package func encode(
        _ datagram: Datagram, maximumBytes: Int = .max, wantsCheckOutput: Bool = false
    ) throws(WireError) -> [UInt8] {
        var bytes = try self.bytes(of: datagram, wantsCheckOutput: wantsCheckOutput)
        guard bytes.count <= min(maximumBytes, datagramBytes) else {
            throw .tooLong(bytes: bytes.count)
        }
        if case .query(let query, _) = datagram {
            let padded = maximumBytes > Limits.datagramBytes ? query.datagramBytes : maximumBytes
            bytes += [UInt8](repeating: UInt8(ascii: " "), count: padded - bytes.count)
        }
        return bytes
    }
}

extension DatagramCodec {
    /// Encodes a Raft message together with the digest of its sender's configuration.
    ///
    /// The log may still hold large entries from an older release, whose datagrams had fewer fields
    /// and so more room. To make these entries fit, an AppendEntries request always omits the
    /// sender's membership version. If the datagram is still too large, the request also omits the
    /// fields that are only hints.
    ///
    /// If a request has more entries than one datagram is meant to carry, the result may exceed
    /// `maximumBytes`. The caller signs it, and passes it to ``split(_:id:)``.
    package func encodeRaftMessage(
        _ envelope: Envelope, from: NodeID, _ configuration: ConfigurationDigest,
        update: AvailabilityUpdate? = nil, maximumBytes: Int
    ) throws(WireError) -> [UInt8] {
        var configuration = configuration
        func datagram(with message: Message) -> Datagram {
            .peer(
                from: from, to: envelope.to, sequence: envelope.sequence, message,
                configuration: configuration)
        }
        func bytes(of message: Message) throws(WireError) -> [UInt8] {
            let datagram = datagram(with: message)
            var shorterUpdate = update
            shorterUpdate?.latestRecord = nil
            for case let update? in [update, shorterUpdate] {
                let bytes = try? self.bytes(of: datagram, with: update)
                if let bytes, bytes.count <= min(maximumBytes, datagramBytes) { return bytes }
            }
            return try encode(datagram, maximumBytes: maximumBytes)
        }
        guard case .appendEntries(let request) = envelope.message else {
            return try bytes(of: envelope.message)
        }
        configuration.membershipHeader?.version = nil
        if replicationLimits.entriesThatFit(request.entries[...]).count < request.entries.count {
            return try self.bytes(of: datagram(with: envelope.message))
        }
        if let whole = try? bytes(of: envelope.message) { return whole }
        let bare = AppendEntries(
            term: request.term, leader: request.leader, previous: request.previous,
            entries: request.entries, commit: request.commit, snapshot: request.snapshot)
        return try bytes(of: .appendEntries(bare))
    }
}

/// The decoded contents of a datagram.
package enum Datagram: Hashable, Sendable {
    /// A Raft message from one peer to another.
    ///
    /// `configuration` is the digest of the sender's cluster file. It is `nil` if the sender has
    /// left it out, which only a receiver without a disk id accepts.
    case peer(
        from: NodeID, to: NodeID, sequence: UInt64, Message,
        configuration: ConfigurationDigest? = nil)

    /// A piece of the sender's membership record, which it passes on to another peer.
    case record(PayloadPiece, from: NodeID, to: NodeID, configuration: ConfigurationDigest)

    /// A client's query to a peer.
    case query(Query, sequence: UInt64)

    /// A peer's reply to a client's query.
    case reply(Reply, from: NodeID, sequence: UInt64)
}

/// The reason why a datagram cannot be decoded or encoded.
package enum WireError: Error, Hashable, Sendable {
    /// The datagram exceeds the size limit.
    ///
    /// An incoming datagram of this size is not parsed at all.
    case tooLong(bytes: Int)
    /// The datagram is not a JSON object in UTF-8.
    case notJSON
    /// A field is missing or has an invalid value.
    ///
    /// `field` is the path from the outermost object to the field, for example `args.term`.
    case malformed(field: String)
    /// The datagram uses a different version of the protocol.
    case otherVersion(UInt64)
    /// The datagram belongs to another cluster.
    case otherCluster
    /// The datagram names an RPC that this release does not know.
    case unknownRPC
}

extension WireError: CustomStringConvertible {
    /// A description of the error.
    ///
    /// Apart from numbers, it never includes anything that the untrusted sender wrote.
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

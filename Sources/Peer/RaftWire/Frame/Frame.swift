internal import RaftJSON
internal import Raft

// The outermost JSON object of a datagram.
extension DatagramCodec {
    /// Whether a datagram that this codec has written names no receiver; it is not parsed for that.
    package static func isForClient(_ bytes: [UInt8]) -> Bool {
        // The fourth field follows "v", "cluster" and "from", whose values have no commas.
        var commas = 0
        let third = bytes.firstIndex { byte in
            if byte == UInt8(ascii: ",") { commas += 1 }
            return commas == 3
        }
        return third.map { bytes.dropFirst($0).starts(with: #","seq""#.utf8) } ?? false
    }

    /// Whether a datagram begins as this codec writes a query; it is not parsed for that.
    package func isQuery(_ bytes: [UInt8]) -> Bool {
        let start = #"{"v":1,"cluster":"","#.utf8.count + cluster.utf8.count
        return bytes.dropFirst(start).starts(with: #""seq""#.utf8)
    }

    /// The only version of the protocol so far.
    private static let version: UInt64 = 1

    /// Reads the version first, then the cluster, then the name of the RPC, then the rest.
    ///
    /// So it recognizes a datagram of another version or cluster, whatever else the datagram
    /// contains.
    func datagram(in bytes: [UInt8]) throws(WireError) -> Datagram {
        guard let document = try? JSONParser.document(of: bytes) else { throw .notJSON }
        let fields = try FieldReader(document)
        let version: UInt64 = try fields.number("v")
        guard version == Self.version else { throw .otherVersion(version) }
        guard try fields.text("cluster") == cluster else { throw .otherCluster }
        let name = try fields.text("rpc")
        guard let rpc = RPC.all.first(where: { $0.name == name }) else { throw .unknownRPC }
        return try Datagram(rpc, in: fields)
    }

    /// Encodes a datagram, with its fields in the order of the documentation.
    func bytes(of datagram: Datagram) throws(WireError) -> [UInt8] {
        var fields = FieldWriter()
        try fields.write(Self.version, "v")
        fields.write(cluster, "cluster")
        try datagram.write(to: &fields)
        return fields.finish()
    }
}

extension Datagram {
    fileprivate init(_ rpc: RPC, in frame: FieldReader) throws(WireError) {
        let isReply = frame.contains("reply")
        guard isReply != frame.contains("args") else { throw frame.malformed("args") }
        let sequence: UInt64 = try frame.number("seq")
        let fields = try frame.object(isReply ? "reply" : "args")
        switch try isReply ? rpc.reply(fields) : rpc.request(fields) {
        case .message(let message):
            self = .peer(
                from: try frame.sender(of: message), to: try frame.number("to"), sequence: sequence,
                message, configuration: try frame.configuration())
        case .record(let piece):
            guard let configuration = try frame.configuration() else {
                throw frame.malformed("configuration")
            }
            self = .record(
                piece, from: try frame.number("from"), to: try frame.number("to"),
                configuration: configuration)
        case .query(let query):
            self = .query(query, sequence: sequence)
        case .reply(let reply):
            self = .reply(reply, from: try frame.number("from"), sequence: sequence)
        }
    }

    fileprivate func write(to frame: inout FieldWriter) throws(WireError) {
        switch self {
        case .peer(let from, let to, let sequence, let message, let configuration):
            try frame.write(from, "from")
            try frame.write(to, "to")
            try frame.write(sequence, "seq")
            try frame.writeIfPresent(configuration)
            let (rpc, body) = message.wire
            frame.write(rpc.name, "rpc")
            try frame.write(body, message.isReply ? "reply" : "args")
        case .record(let piece, let from, let to, let configuration):
            try frame.write(from, "from")
            try frame.write(to, "to")
            try frame.write(UInt64.zero, "seq")
            try frame.writeIfPresent(configuration)
            frame.write(RPC.setMembers.name, "rpc")
            try frame.write(piece, "args")
        case .query(let query, let sequence):
            try frame.write(sequence, "seq")
            frame.write(query.rpc.name, "rpc")
            try frame.write("args") { fields throws(WireError) in try query.write(to: &fields) }
        case .reply(let reply, let from, let sequence):
            try frame.write(from, "from")
            try frame.write(sequence, "seq")
            let (rpc, report) = reply.wire
            frame.write(rpc.name, "rpc")
            try frame.write(report, "reply")
        }
    }
}

extension FieldReader {
    /// The sender of a message.
    ///
    /// The message must not name another peer. Otherwise, a vote for one peer could count for
    /// another.
    fileprivate func sender(of message: Message) throws(WireError) -> NodeID {
        let sender: NodeID = try number("from")
        guard message.claimedSender ?? sender == sender else { throw malformed("from") }
        return sender
    }

    /// The digest of the sender's configuration; `nil` if the sender does not say.
    func configuration() throws(WireError) -> ConfigurationDigest? {
        guard let safety = try textIfPresent("configuration") else { return nil }
        let layout = try text("layout")
        guard var digest = ConfigurationDigest(safety: safety, layout: layout) else {
            throw malformed("configuration")
        }
        digest.standing = try standing()
        return digest
    }
}

extension FieldWriter {
    /// Writes the digest of the sender's configuration, or leaves its fields out.
    mutating func writeIfPresent(_ digest: ConfigurationDigest?) throws(WireError) {
        writeIfPresent(digest?.safety, "configuration")
        writeIfPresent(digest?.layout, "layout")
        try writeIfPresent(digest?.standing)
    }
}

internal import RaftJSON
internal import Raft

// Encoding and decoding of the outermost JSON object of a datagram.
extension DatagramCodec {
    /// Returns whether a datagram is a reply to a client, which is the case if it has no `to`
    /// field.
    ///
    /// The check avoids parsing by relying on the order in which this codec writes the fields.
    package static func isForClient(_ bytes: [UInt8]) -> Bool {
        // The fields "v", "cluster" and "from" come first, and their values contain no commas. So
        // the third comma begins the fourth field.
        var commas = 0
        let third = bytes.firstIndex { byte in
            if byte == UInt8(ascii: ",") { commas += 1 }
            return commas == 3
        }
        return third.map { bytes.dropFirst($0).starts(with: #","seq""#.utf8) } ?? false
    }

    /// Returns whether a datagram looks like a client's query, judging only by its first bytes.
    package func isQuery(_ bytes: [UInt8]) -> Bool {
        let start = #"{"v":1,"cluster":"","#.utf8.count + cluster.utf8.count
        return bytes.dropFirst(start).starts(with: #""seq""#.utf8)
    }

    /// The version of the wire protocol.
    ///
    /// So far there is only one.
    private static let version: UInt64 = 1

    /// Decodes a datagram or a joined request of any length, and what it says about the service.
    ///
    /// The protocol version, the cluster and the name of the RPC are checked first. So a datagram
    /// of another version or cluster is reported as such, whatever else it contains.
    package func decodeWithUpdate(_ bytes: [UInt8]) throws(WireError) -> (
        datagram: Datagram, update: AvailabilityUpdate?
    ) {
        guard let document = try? JSONParser.parseDocument(bytes) else { throw .notJSON }
        let fields = try FieldReader(document)
        let version: UInt64 = try fields.number("v")
        guard version == Self.version else { throw .otherVersion(version) }
        guard try fields.text("cluster") == cluster else { throw .otherCluster }
        let name = try fields.text("rpc")
        guard let rpc = RPC.all.first(where: { $0.name == name }) else { throw .unknownRPC }
        // A malformed update must not cost a heartbeat.
        return (try Datagram(rpc, in: fields), try? fields.objectIfPresent("service"))
    }

    /// Encodes a datagram without padding or a size check.
    ///
    /// The fields are in the order that the article "Wire protocol" documents.
    func bytes(
        of datagram: Datagram, with update: AvailabilityUpdate? = nil,
        wantsCheckOutput: Bool = false
    ) throws(WireError) -> [UInt8] {
        var fields = FieldWriter()
        try fields.write(Self.version, "v")
        fields.write(cluster, "cluster")
        try datagram.write(to: &fields)
        if let update { try fields.write(update, "service") }
        fields.writeIfSet(wantsCheckOutput, "wantsOutput")
        return fields.finish()
    }

    /// Returns whether the sender of a query will answer a challenge to get a health check's output.
    package func wantsCheckOutput(_ query: [UInt8]) -> Bool {
        (try? FieldReader(JSONParser.parseDocument(query)).flagIfPresent("wantsOutput")) == true
    }
}

extension Datagram {
    fileprivate init(_ rpc: RPC, in frame: FieldReader) throws(WireError) {
        let isReply = frame.contains("reply")
        guard isReply != frame.contains("args") else { throw frame.malformedError("args") }
        let sequence: UInt64 = try frame.number("seq")
        let fields = try frame.object(isReply ? "reply" : "args")
        switch try isReply ? rpc.decodeReply(fields) : rpc.decodeRequest(fields) {
        case .message(let message):
            self = .peer(
                from: try frame.sender(of: message), to: try frame.number("to"), sequence: sequence,
                message, configuration: try frame.configurationDigest())
        case .record(let piece):
            guard let configuration = try frame.configurationDigest() else {
                throw frame.malformedError("configuration")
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
            let (rpc, body) = message.wireForm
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
            try frame.writeNestedObject("args") { fields throws(WireError) in
                try query.write(to: &fields)
            }
        case .reply(let reply, let from, let sequence):
            try frame.write(from, "from")
            try frame.write(sequence, "seq")
            let (rpc, report) = reply.wireForm
            frame.write(rpc.name, "rpc")
            try frame.write(report, "reply")
        }
    }
}

extension FieldReader {
    /// Reads the id of the peer that sent a Raft message.
    ///
    /// If the message itself names a candidate or leader, that must be the same peer. Otherwise, a
    /// vote for one peer could count for another.
    fileprivate func sender(of message: Message) throws(WireError) -> NodeID {
        let sender: NodeID = try number("from")
        if let claimed = message.claimedSender, claimed != sender { throw malformedError("from") }
        return sender
    }

    /// Reads the digest of the sender's configuration, or returns `nil` if the sender did not
    /// include one.
    func configurationDigest() throws(WireError) -> ConfigurationDigest? {
        guard let safety = try textIfPresent("configuration") else { return nil }
        let layout = try text("layout")
        guard var digest = ConfigurationDigest(safety: safety, layout: layout) else {
            throw malformedError("configuration")
        }
        digest.membershipHeader = try membershipHeader()
        return digest
    }
}

extension FieldWriter {
    /// Writes the digest of the sender's configuration, or omits its fields if the digest is `nil`.
    mutating func writeIfPresent(_ digest: ConfigurationDigest?) throws(WireError) {
        writeIfPresent(digest?.safety, "configuration")
        writeIfPresent(digest?.layout, "layout")
        try writeIfPresent(digest?.membershipHeader)
    }
}

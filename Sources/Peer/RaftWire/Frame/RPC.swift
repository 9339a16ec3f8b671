internal import Raft

/// Describes one RPC of the wire protocol: its name, and how to decode its arguments and its reply.
///
/// Each RPC is declared in the file that encodes its fields.
struct RPC: Sendable {
    /// The decoded contents of a datagram's `args` or `reply` object.
    enum Body {
        case message(Message)
        case query(Query)
        case reply(Reply)
        case record(PayloadPiece)
    }

    /// All RPCs that this release knows.
    static let all: [RPC] = [
        .requestVote, .appendEntries, .probe, .timeoutNow, .getState, .transfer, .drain, .undrain,
        .vouch, .leaderChanges, .metrics, .store, .getMembers, .setMembers, .recover, .pause,
        .outages, .getStatePiece,
    ]

    /// The value of a datagram's `rpc` field.
    ///
    /// The RPCs from Figure 2 of the Raft paper have the paper's names.
    let name: String

    /// Decodes the `args` object of a request.
    let decodeRequest: @Sendable (FieldReader) throws(WireError) -> Body

    /// Decodes the `reply` object of a response.
    let decodeReply: @Sendable (FieldReader) throws(WireError) -> Body

    /// Whether a client must have the cluster's key to make this call, because the call changes
    /// something or reads protected data.
    var isPrivileged = false

    /// The size in bytes to which a client pads a query for this RPC.
    ///
    /// It is zero for RPCs between peers.
    var queryBytes = 0
}

extension RPC {
    init<Request: WireObject, Response: WireObject>(
        _ name: String, _ request: @escaping @Sendable (Request) -> Message,
        _ reply: @escaping @Sendable (Response) -> Message
    ) {
        self.init(
            name: name,
            decodeRequest: { fields throws(WireError) in .message(request(try Request(fields))) },
            decodeReply: { fields throws(WireError) in .message(reply(try Response(fields))) })
    }

    init<Fields: ReplyBody>(
        _ name: String, _ body: @escaping @Sendable (Fields) -> Reply,
        isPrivileged: Bool, queryBytes: Int = Limits.queryBytes,
        query: @escaping @Sendable (FieldReader) throws(WireError) -> Query
    ) {
        self.init(
            name: name, decodeRequest: { fields throws(WireError) in .query(try query(fields)) },
            decodeReply: { fields throws(WireError) in .reply(body(try Fields(fields))) },
            isPrivileged: isPrivileged, queryBytes: queryBytes)
    }
}

extension Message {
    /// The RPC that carries this message, and the object that encodes the message's fields.
    var wireForm: (rpc: RPC, body: any WireObject) {
        switch self {
        case .requestVote(let request): (.requestVote, request)
        case .requestVoteReply(let reply): (.requestVote, reply)
        case .appendEntries(let request): (.appendEntries, request)
        case .appendEntriesReply(let reply): (.appendEntries, reply)
        case .probe(let request): (.probe, request)
        case .probeReply(let reply): (.probe, reply)
        case .timeoutNow(let request): (.timeoutNow, request)
        case .timeoutNowReply(let reply): (.timeoutNow, reply)
        }
    }
}

/// A type that is encoded as a JSON object in a datagram.
protocol WireObject: Sendable {
    init(_ fields: FieldReader) throws(WireError)
    func write(to fields: inout FieldWriter) throws(WireError)
}

extension WireObject {
    func encoded() throws(WireError) -> [UInt8] {
        var fields = FieldWriter()
        try write(to: &fields)
        return fields.finish()
    }
}

/// A type that is encoded as an unsigned integer in a datagram.
protocol WireNumber {
    var number: UInt64 { get }
    init(_ number: UInt64)
}

extension Term: WireNumber {}
extension NodeID: WireNumber {}
extension LogIndex: WireNumber {}
extension UInt64: WireNumber { var number: UInt64 { self } }

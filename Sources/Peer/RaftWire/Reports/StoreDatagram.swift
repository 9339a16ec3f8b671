package import Raft

/// The arguments of one RPC to the leader's key-value store.
///
/// Requests and responses may span several datagrams. Each RPC either sends one piece of the
/// request or fetches one piece of the response.
package struct StoreDatagram: Hashable, Sendable {
    /// Whether the datagram sends a piece of the request or fetches a piece of the response.
    package enum PieceOperation: Hashable, Sendable {
        /// Carries a piece of the client's request.
        case request(PayloadPiece)
        /// Asks for the piece of the response that begins at the given byte offset.
        case response(from: Int)
    }

    /// A random number that is the same in all datagrams that belong to one store request.
    package var requestID: UInt64

    package var operation: PieceOperation

    package init(requestID: UInt64, _ operation: PieceOperation) {
        self.requestID = requestID
        self.operation = operation
    }
}

/// A peer's reply to a ``StoreDatagram``, which is either a piece of the response or the status of
/// the request.
package enum StoreReply: Hashable, Sendable {
    /// A piece of the store's response.
    case response(PayloadPiece)
    /// The peer has received this piece of the request, and is waiting for the remaining pieces.
    case incomplete
    /// The peer has the whole request, and is still working on the response.
    case pending
    /// The peer does not know the request, or has forgotten it.
    ///
    /// The client must send the request again from the beginning.
    case unknownRequest
    /// The peer is not the leader, and has done nothing.
    ///
    /// The value is the peer that it believes to be the leader, if any.
    case notLeader(NodeID?)
    /// The peer has no room for another request, and has done nothing.
    case busy
    /// The peer lost its leadership while it was handling the request.
    ///
    /// The requested changes may or may not take effect.
    case undecided
    /// The client is not allowed to use the store.
    ///
    /// In a cluster without keys, only clients on the peers' own machines are allowed to.
    case forbidden
    /// The peer has no readable key-value store.
    case noStore
}

extension RPC {
    static let store = RPC(
        "Store", Reply.store, isPrivileged: true, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .store(try StoreDatagram(fields)) }
}

extension StoreDatagram: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        requestID = try fields.number("question")
        if let from: UInt64 = try fields.numberIfPresent("from") {
            operation = .response(from: Int(from))
        } else {
            operation = .request(try PayloadPiece(fields))
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(requestID, "question")
        switch operation {
        case .request(let piece): try piece.write(to: &fields)
        case .response(let from): try fields.write(UInt64(from), "from")
        }
    }
}

extension StoreReply: ReplyBody {
    private enum ReplyStatus: String {
        case answer, incomplete, pending, unknownQuestion, notLeader, busy, undecided, forbidden,
            noStore
    }

    init(_ fields: FieldReader) throws(WireError) {
        let status: ReplyStatus = try fields.enumCase("status")
        switch status {
        case .answer: self = .response(try PayloadPiece(fields))
        case .incomplete: self = .incomplete
        case .pending: self = .pending
        case .unknownQuestion: self = .unknownRequest
        case .notLeader: self = .notLeader(try fields.numberIfPresent("leader"))
        case .busy: self = .busy
        case .undecided: self = .undecided
        case .forbidden: self = .forbidden
        case .noStore: self = .noStore
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        fields.write(status.rawValue, "status")
        switch self {
        case .response(let piece): try piece.write(to: &fields)
        case .notLeader(let leader): try fields.writeIfPresent(leader, "leader")
        case .incomplete, .pending, .unknownRequest, .busy, .undecided, .forbidden, .noStore: break
        }
    }

    private var status: ReplyStatus {
        switch self {
        case .response: .answer
        case .incomplete: .incomplete
        case .pending: .pending
        case .unknownRequest: .unknownQuestion
        case .notLeader: .notLeader
        case .busy: .busy
        case .undecided: .undecided
        case .forbidden: .forbidden
        case .noStore: .noStore
        }
    }
}

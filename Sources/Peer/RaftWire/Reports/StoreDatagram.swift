package import Raft

/// A datagram of a client to the leader's store: the arguments of Store.
package struct StoreDatagram: Hashable, Sendable {
    /// The purpose of a datagram.
    package enum Part: Hashable, Sendable {
        case question(Piece)
        /// Asks for the answer, beginning at this byte.
        case answer(from: Int)
    }

    /// A random number, the same in all datagrams about one question.
    package var number: UInt64

    package var part: Part

    package init(number: UInt64, _ part: Part) {
        self.number = number
        self.part = part
    }
}

/// The state of a question about the store: the reply to Store.
package enum StoreReply: Hashable, Sendable {
    case answer(Piece)
    /// The peer has this piece of the question, and waits for the others.
    case incomplete
    /// The peer has the whole question, and is working on the answer.
    case pending
    /// The peer does not know the question, or has forgotten it. The client must begin again.
    case unknownQuestion
    /// The peer does not lead, and has done nothing. This other peer may lead.
    case notLeader(NodeID?)
    /// The peer has no room for another question, and has done nothing.
    case busy
    /// The leadership has ended in the meantime. The changes may take effect, or not.
    case undecided
    /// Without keys, only the machines of the peers get an answer.
    case forbidden
    /// The peer has no store that it can read.
    case noStore
}

extension RPC {
    static let store = RPC(
        "Store", Reply.store, changesSomething: true, queryBytes: Limits.datagramBytes
    ) { fields throws(WireError) in .store(try StoreDatagram(fields)) }
}

extension StoreDatagram: WireObject {
    init(_ fields: FieldReader) throws(WireError) {
        number = try fields.number("question")
        if let from: UInt64 = try fields.numberIfPresent("from") {
            part = .answer(from: Int(from))
        } else {
            part = .question(try Piece(fields))
        }
    }

    func write(to fields: inout FieldWriter) throws(WireError) {
        try fields.write(number, "question")
        switch part {
        case .question(let piece): try piece.write(to: &fields)
        case .answer(let from): try fields.write(UInt64(from), "from")
        }
    }
}

extension StoreReply: Report {
    private enum Status: String {
        case answer, incomplete, pending, unknownQuestion, notLeader, busy, undecided, forbidden,
            noStore
    }

    init(_ fields: FieldReader) throws(WireError) {
        let status: Status = try fields.name("status")
        switch status {
        case .answer: self = .answer(try Piece(fields))
        case .incomplete: self = .incomplete
        case .pending: self = .pending
        case .unknownQuestion: self = .unknownQuestion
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
        case .answer(let piece): try piece.write(to: &fields)
        case .notLeader(let leader): try fields.writeIfPresent(leader, "leader")
        case .incomplete, .pending, .unknownQuestion, .busy, .undecided, .forbidden, .noStore: break
        }
    }

    private var status: Status {
        switch self {
        case .answer: .answer
        case .incomplete: .incomplete
        case .pending: .pending
        case .unknownQuestion: .unknownQuestion
        case .notLeader: .notLeader
        case .busy: .busy
        case .undecided: .undecided
        case .forbidden: .forbidden
        case .noStore: .noStore
        }
    }
}

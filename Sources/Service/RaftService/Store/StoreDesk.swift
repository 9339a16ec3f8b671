internal import Raft
internal import RaftServer
internal import RaftStore
internal import RaftWire

/// Joins the pieces of questions about the store that come in datagrams, and keeps the answers.
///
/// Each question has a number, so a repeated datagram does not ask again. When the desk has
/// forgotten a question, the client begins again, and the store recognizes its request.
struct StoreDesk: Hashable, Sendable {
    /// The limits on questions at a time, and on the bytes of all questions and answers together.
    static let count = 256
    static let mostBytes = 16 << 20

    /// How long after its last datagram a question is forgotten.
    static let patience = Duration.seconds(5)

    /// How long a long answer is kept for a silent client, if others need the room.
    fileprivate static let pause = Duration.seconds(1)

    enum Step: Hashable {
        case reply(StoreReply)
        /// Find the answer, and hand it in under this ticket.
        case ask(StoreQuestion, ticket: UInt64)
    }

    fileprivate struct Question: Hashable {
        let number: UInt64
        var askedAt: Instant
        var state: State
        /// The client that asked last, while there is no answer.
        var client: Correspondent?

        enum State: Hashable {
            case incomplete(JoinedPieces)
            case asked(StoreQuestion, ticket: UInt64)
            case answered([UInt8])
            case undecided
        }
    }

    /// The questions; that of the client that was silent for longest comes first.
    private var questions: [Question] = []
    private var lastTicket: UInt64 = 0

    /// When the next question can be forgotten.
    var deadline: Instant? { questions.first.map { $0.askedAt + Self.patience } }

    mutating func forget(at now: Instant) {
        while let deadline, deadline <= now { questions.removeFirst() }
    }

    /// Handles a datagram about a question; a refusal is the reply to a new question.
    mutating func take(
        _ inquiry: StoreDatagram, from client: Correspondent, unless refusal: StoreReply?,
        at now: Instant
    ) -> Step {
        var question: Question
        if let known = questions.firstIndex(where: { $0.number == inquiry.number }) {
            question = questions.remove(at: known)
        } else {
            // The desk remembers a question for longer than its client repeats it, so this one is
            // new.
            guard case .question(let piece) = inquiry.part else { return .reply(.unknownQuestion) }
            if let refusal { return .reply(refusal) }
            guard piece.wholeBytes <= Applier.longestCommand else {
                return .reply(.answer(Piece(of: StoreAnswer.notUnderstood.encoded, at: 0)))
            }
            guard makeRoom(for: piece.wholeBytes, at: now) else { return .reply(.busy) }
            question = Question(
                number: inquiry.number, askedAt: now,
                state: .incomplete(JoinedPieces(wholeBytes: piece.wholeBytes)))
        }
        question.askedAt = now
        defer { questions.append(question) }
        return advance(&question, by: inquiry.part, from: client)
    }

    private mutating func advance(
        _ question: inout Question, by part: StoreDatagram.Part, from client: Correspondent
    ) -> Step {
        switch (question.state, part) {
        case (.incomplete(var pieces), .question(let piece)):
            pieces.add(piece)
            question.state = .incomplete(pieces)
            guard let whole = pieces.whole else { return .reply(.incomplete) }
            guard let asked = StoreQuestion(whole) else {
                question.state = .answered(StoreAnswer.notUnderstood.encoded)
                return advance(&question, by: part, from: client)
            }
            lastTicket += 1
            question.client = client
            question.state = .asked(asked, ticket: lastTicket)
            return .ask(asked, ticket: lastTicket)
        case (.incomplete, .answer): return .reply(.incomplete)
        case (.asked, _):
            // The answer goes to the source of the last datagram, because an earlier port may be
            // gone.
            question.client = client
            return .reply(.pending)
        case (.answered(let answer), .question): return .reply(.answer(Piece(of: answer, at: 0)))
        case (.answered(let answer), .answer(let from)):
            guard from < answer.count else { return .reply(.unknownQuestion) }
            return .reply(.answer(Piece(of: answer, at: from)))
        case (.undecided, _): return .reply(.undecided)
        }
    }

    /// The question with this ticket; `nil` if the desk has forgotten it.
    func question(with ticket: UInt64) -> StoreQuestion? {
        guard let index = index(of: ticket), case .asked(let question, _) = questions[index].state
        else { return nil }
        return question
    }

    /// Notes an answer, and returns the reply for the client that waits.
    mutating func answer(
        _ bytes: [UInt8], to ticket: UInt64, at now: Instant
    ) -> (client: Correspondent, report: StoreReply)? {
        // The outcome of a change is short, and the client always learns it.
        guard bytes.count <= Limits.pieceBytes || makeRoom(for: bytes.count, at: now) else {
            return end(ticket, with: .busy)
        }
        guard let index = index(of: ticket) else { return nil }
        questions[index].state = .answered(bytes)
        return questions[index].client.map { ($0, .answer(Piece(of: bytes, at: 0))) }
    }

    /// Notes why there is no answer, and returns the reply for the client that waits.
    mutating func end(
        _ ticket: UInt64, with report: StoreReply
    ) -> (client: Correspondent, report: StoreReply)? {
        guard let index = index(of: ticket) else { return nil }
        let client = questions[index].client
        if report == .undecided {
            questions[index].state = .undecided
        } else {
            questions.remove(at: index)
        }
        return client.map { ($0, report) }
    }

    private func index(of ticket: UInt64) -> Int? {
        questions.firstIndex { if case .asked(_, ticket) = $0.state { true } else { false } }
    }

    /// Forgets questions that need no more replies until there is room; false if there is none.
    private mutating func makeRoom(for bytes: Int, at now: Instant) -> Bool {
        var held = questions.reduce(bytes) { $0 + $1.bytes }
        while questions.count >= Self.count || held > Self.mostBytes {
            guard let index = questions.firstIndex(where: { $0.isExpendable(at: now) }) else {
                return false
            }
            held -= questions.remove(at: index).bytes
        }
        return true
    }
}

extension StoreDesk.Question {
    fileprivate var bytes: Int {
        switch state {
        case .incomplete(let pieces): pieces.wholeBytes
        case .answered(let answer): answer.count
        case .asked, .undecided: 0
        }
    }

    /// Whether its client most likely has everything that it wants.
    fileprivate func isExpendable(at now: Instant) -> Bool {
        switch state {
        case .incomplete, .asked: false
        case .answered(let answer):
            answer.count <= Limits.pieceBytes || askedAt + StoreDesk.pause <= now
        case .undecided: true
        }
    }
}

internal import RaftHTTP
package import Raft
internal import RaftServer
package import RaftService
internal import RaftStore

// `POST /lead`: the command asks for its term.
extension StoreService {
    static let leadPath = "/lead"

    /// Whether the server has to be told that a standby has begun to ask, or has stopped.
    var hasQuestionChanged: Bool {
        term == nil && isAsking != requests.values.contains(where: \.isLead)
    }

    /// Takes a question, which waits for ``answerQuestions(with:at:)``, or rejects it.
    mutating func takeQuestion(
        _ request: Request, of number: Int, isFromCommand: Bool
    ) throws(StoreProblem) {
        guard request.method == .post else {
            throw StoreProblem(
                .methodNotAllowed,
                "\(request.method.rawValue) is not possible here: /lead takes POST"
            )
        }
        _ = try QueryString(request.query, knowing: [])
        // The guard cannot end any other process before the lease ends.
        guard isFromCommand else {
            throw StoreProblem(
                .forbidden, "only the guarded command and what it started may ask to lead")
        }
        if server.spared.flatMap({ requests[$0] })?.isLead != true { server.spared = number }
        requests[number] = .lead
        hasNewQuestion = true
    }

    /// The news for the server about a standby's questions.
    mutating func takeQuestionNews() -> [ServiceInput] {
        guard hasQuestionChanged else { return hasNewQuestion ? [.peer(.tick)] : [] }
        isAsking.toggle()
        return [.asksToLead(isAsking, run: run)]
    }

    /// Answers the questions that wait, if they do not have to wait any longer.
    ///
    /// The first grant binds a standby's socket to its term.
    package mutating func answerQuestions(with answer: LeadAnswer, at now: Instant) {
        hasNewQuestion = false
        let response: Response
        switch answer {
        case .notYet: return
        case .granted(let granted) where granted == term ?? granted:
            guard requests.values.contains(where: \.isLead) else { return }
            if term == nil { bind(to: granted, at: now) }
            response = Response(.ok, .json, "{\"term\":\(granted)}\n")
        case .granted, .fenced: response = Response(.askedToEnd)
        }
        for case (let number, .lead) in requests.inOrder { respond(response, to: number, at: now) }
    }

    /// Makes this the socket of a leadership; the reads that wait ask the leader.
    private mutating func bind(to term: Term, at now: Instant) {
        self.term = term
        for (number, request) in requests {
            switch request {
            case .read(let read, _, let until):
                requests[number] = .read(read, ticket: nil, until: until)
            case .watch(var read, let until):
                read.wait = max(.zero, until - now)
                requests[number] = .read(read, ticket: nil, until: now + Self.patience)
            case .change, .retry, .listing, .lead: break
            }
        }
    }
}

extension StoreProblem {
    static let askedToEnd = StoreProblem(.fenced, "this run of the command was asked to end")
}

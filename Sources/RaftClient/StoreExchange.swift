package import Raft
package import RaftStore
package import RaftWire

/// A question about the store, or a change of it, until there is an answer: whatever peers have to be asked, and
/// however often.
///
/// It is a value: it says what to send when, and is told what came back.
package struct StoreExchange: Sendable {
    /// What a client wants.
    package enum Goal: Hashable, Sendable {
        /// The answer to a question that changes nothing.
        case answer(StoreQuestion)
        /// These changes, if the conditions are met, and only in this term if there is one.
        ///
        /// However often the request is sent, to whatever leader, it takes effect once at most, and has one
        /// outcome.
        case change(in: Term?, if: [StoreCondition], [StoreChange])
    }

    /// How it ended.
    package enum End: Hashable, Sendable {
        case answer(StoreAnswer)
        /// Peers reply that they will not answer.
        case refused(StoreReply)
        /// The time is up. If it is undecided, a change may have taken effect, or may do so later.
        case noAnswer(isUndecided: Bool)
    }

    /// How long a leader may be silent before all are asked who leads.
    private static let silence = Duration.milliseconds(500)

    private let goal: Goal
    private let peers: Int
    private let limit: Instant
    private let silence: Duration
    private var generator: SplitMix64

    /// The request for the changes, as soon as the position is known that it has to name.
    private var request: StoreRequest?
    private var isUndecided = false

    /// What is being asked, which may only serve to find the leader.
    private var question: StoreQuestion
    private var conversation: StoreConversation

    /// Until when the peers may be silent.
    private var silenceEnd: Instant

    /// The peer that answered last, by its place in the file.
    package private(set) var leader: Int?

    /// How it ended; `nil` while it goes on.
    package private(set) var end: End?

    /// Begins to ask.
    ///
    /// - Parameters:
    ///   - goal: What is wanted.
    ///   - peers: How many peers there are.
    ///   - leader: The one that answered the last time, if it is known.
    ///   - patience: How long to wait for an answer; with a long one, for its next piece.
    ///   - now: The time.
    ///   - generator: Where the numbers of requests are drawn from.
    package init(
        _ goal: Goal, of peers: Int, leader: Int?, patience: Duration, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        (self.goal, self.peers, self.leader) = (goal, peers, leader)
        limit = now + patience
        silence = min(patience, Self.silence)
        silenceEnd = leader == nil ? limit : now + silence
        self.generator = SplitMix64(seed: generator.next())
        (question, conversation) = Self.conversation(
            about: goal, request, leader, peers, using: &self.generator)
    }

    /// When to call ``requests(at:)`` next, if nothing comes in before.
    package var deadline: Instant { min(conversation.deadline ?? patienceEnd, patienceEnd) }

    private var patienceEnd: Instant {
        max(
            silenceEnd, min(limit, conversation.pendingAt + silence),
            conversation.progressAt + silence)
    }

    /// What is to be sent now.
    package mutating func requests(at now: Instant) -> [PeerQuery.Request] {
        while end == nil, conversation.end != nil || now >= patienceEnd { conclude(at: now) }
        return end == nil ? conversation.requests(at: now) : []
    }

    /// Takes what came in; a reply that nobody waits for changes nothing.
    package mutating func handle(_ event: PeerQuery.Event, at now: Instant) {
        conversation.handle(event, at: now)
    }

    /// Asks the peer that leads, as far as is known, or all of them.
    ///
    /// A change, or a long question, goes to one peer only, which is found by a short one.
    private static func conversation(
        about goal: Goal, _ request: StoreRequest?, _ leader: Int?, _ peers: Int,
        using generator: inout SplitMix64
    ) -> (StoreQuestion, StoreConversation) {
        var question =
            switch goal {
            case .answer(let question): question
            case .change: request.map { StoreQuestion.change($0) } ?? .position
            }
        var bytes = question.encoded
        if leader == nil, question.isChange || bytes.count > Limits.pieceBytes {
            question = .position
            bytes = question.encoded
        }
        let receivers = leader.map { [$0] } ?? Array(0..<peers)
        return (question, StoreConversation(bytes, to: receivers, using: &generator))
    }

    /// Takes what the conversation has come to, and begins the next one unless that was the last.
    private mutating func conclude(at now: Instant) {
        leader = conversation.leader
        switch conversation.end {
        case .answer(let bytes): take(StoreAnswer(bytes) ?? .notUnderstood)
        case .refused(let report):
            end = isUndecided ? .noAnswer(isUndecided: true) : .refused(report)
        case .declined, nil:
            leader = nil
            // Even a refusal proves nothing: the network may deliver a copy when that peer leads.
            if question.isChange, conversation.isAsked { isUndecided = true }
        }
        guard end == nil else { return }
        guard now < limit else { return end = .noAnswer(isUndecided: isUndecided) }
        silenceEnd = leader == nil ? limit : min(limit, now + silence)
        (question, conversation) = Self.conversation(
            about: goal, request, leader, peers, using: &generator)
    }

    private mutating func take(_ answer: StoreAnswer) {
        switch goal {
        case .answer(question): end = .answer(answer)
        case .answer: break
        case .change where question.isChange: end = .answer(answer)
        case .change(let term, let conditions, let changes):
            guard request == nil else { return }
            guard case .position(let position) = answer else {
                return end = .answer(.notUnderstood)
            }
            request = StoreRequest(
                once: StoreRequest.Once(number: generator.next(), since: position), term: term,
                conditions: conditions, changes: changes)
        }
    }
}

extension StoreQuestion {
    fileprivate var isChange: Bool { if case .change = self { true } else { false } }
}

package import Raft
package import RaftClient
package import RaftStore
package import RaftWire

/// A store read or change that is retried, across peers, until it has an answer.
///
/// It does no I/O: the caller sends its requests and passes it the replies.
package struct StoreExchange: Sendable {
    package enum Goal: Hashable, Sendable {
        /// The answer to a question that changes nothing.
        case answer(StoreQuestion)
        /// These changes, if the conditions are met, and only in this term if there is one.
        ///
        /// The request takes effect at most once and has one outcome, even if it is retried with
        /// different leaders.
        case change(in: Term?, if: [StoreCondition], [StoreChange])
    }

    /// Why there is no answer.
    package enum Failure: Error, Hashable, Sendable {
        /// The peers reject the request.
        case refused(StoreReply)
        /// The time is up; if `isUndecided`, a change may have taken effect, or may still do so.
        case noAnswer(isUndecided: Bool)
    }

    /// How long the leader may be silent before the client asks all peers for the leader.
    private static let silence = Duration.milliseconds(500)

    private let goal: Goal
    private let peers: Int
    private let limit: Instant
    private let silence: Duration
    private var generator: SplitMix64

    /// The change request; `nil` until the log position that it must include is known.
    private var request: StoreTransaction?
    private var isUndecided = false

    /// The current question, which might serve only to find the leader.
    private var question: StoreQuestion
    private var conversation: StoreConversation

    /// The deadline for hearing from the peers.
    private var silenceEnd: Instant

    /// The index of the peer that answered last.
    package private(set) var leader: Int?

    /// The result; `nil` while in progress.
    package private(set) var end: Result<StoreAnswer, Failure>?

    /// Starts an exchange with this many peers; `leader` is the index of the one that answered last.
    ///
    /// `patience` is how long to wait for an answer, or for the next piece of a long one.
    package init(
        _ goal: Goal, of peers: Int, leader: Int?, patience: Duration, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.goal = goal
        self.peers = peers
        self.leader = leader
        limit = now + patience
        silence = min(patience, Self.silence)
        silenceEnd = leader == nil ? limit : now + silence
        self.generator = SplitMix64(seed: generator.next())
        (question, conversation) = Self.conversation(
            about: goal, request, leader, peers, using: &self.generator)
    }

    /// Whether no change was sent so far, so that another exchange may replace this one.
    package var hasChangedNothing: Bool { request == nil }

    /// What this exchange knows about the link; the next exchange can begin with that.
    package var window: CongestionWindow {
        get { conversation.window }
        set { conversation.window = newValue }
    }

    /// When to call ``requests(at:)`` next, if nothing comes in before.
    package var deadline: Instant { min(conversation.deadline ?? patienceEnd, patienceEnd) }

    private var patienceEnd: Instant {
        max(
            silenceEnd, min(limit, conversation.pendingAt + silence),
            conversation.progressAt + silence)
    }

    /// The requests that are due.
    package mutating func requests(at now: Instant) -> [PeerQuery.Request] {
        while end == nil, conversation.end != nil || now >= patienceEnd { conclude(at: now) }
        return end == nil ? conversation.requests(at: now) : []
    }

    /// Handles an event; an unexpected reply is ignored.
    package mutating func handle(_ event: PeerQuery.Event, at now: Instant) {
        conversation.handle(event, at: now)
    }

    /// Asks the known leader, or all peers if there is none.
    ///
    /// A change or a long question goes to one peer only, so a short question finds the leader
    /// first.
    private static func conversation(
        about goal: Goal, _ request: StoreTransaction?, _ leader: Int?, _ peers: Int,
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

    /// Handles the result of the conversation, and starts another if needed.
    private mutating func conclude(at now: Instant) {
        leader = conversation.leader
        switch conversation.end {
        case .answer(let bytes): take(StoreAnswer(bytes) ?? .notUnderstood)
        case .refused(let report):
            end = .failure(isUndecided ? .noAnswer(isUndecided: true) : .refused(report))
        case .declined, nil:
            leader = nil
            // Even a refusal proves nothing: the network may deliver a copy when that peer leads.
            if question.isChange, conversation.isAsked { isUndecided = true }
        }
        guard end == nil else { return }
        guard now < limit else {
            let isForbidden = conversation.isForbidden && !isUndecided
            return end = .failure(
                isForbidden ? .refused(.forbidden) : .noAnswer(isUndecided: isUndecided))
        }
        silenceEnd = leader == nil ? limit : min(limit, now + silence)
        (question, conversation) = Self.conversation(
            about: goal, request, leader, peers, using: &generator)
    }

    private mutating func take(_ answer: StoreAnswer) {
        switch goal {
        case .answer(question): end = .success(answer)
        case .answer: break
        case .change where question.isChange: end = .success(answer)
        case .change(let term, let conditions, let changes):
            guard request == nil else { return }
            guard case .position(let position) = answer else {
                return end = .success(.notUnderstood)
            }
            request = StoreTransaction(
                once: StoreTransaction.Once(number: generator.next(), since: position), term: term,
                conditions: conditions, changes: changes)
        }
    }
}

extension StoreQuestion {
    fileprivate var isChange: Bool { if case .change = self { true } else { false } }
}

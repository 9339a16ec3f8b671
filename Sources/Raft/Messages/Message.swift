/// A request or a reply that one peer sends to another.
public enum Message: Hashable, Sendable {
    case requestVote(RequestVote)
    case requestVoteReply(RequestVote.Reply)
    case appendEntries(AppendEntries)
    case appendEntriesReply(AppendEntries.Reply)
    case probe(Probe)
    case probeReply(Probe.Reply)
    case timeoutNow(TimeoutNow)
    case timeoutNowReply(TimeoutNow.Reply)

    /// The sender's current term.
    ///
    /// In a request for a vote or a pre-vote, it is the term of the election.
    public var term: Term {
        switch self {
        case .requestVote(let request): request.term
        case .requestVoteReply(let reply): reply.term
        case .appendEntries(let request): request.term
        case .appendEntriesReply(let reply): reply.term
        case .probe(let request): request.term
        case .probeReply(let reply): reply.term
        case .timeoutNow(let request): request.term
        case .timeoutNowReply(let reply): reply.term
        }
    }

    /// A classification of messages by the state that the sender must save before it may send them.
    package enum Kind: Hashable, Sendable {
        /// A request that may be sent at once, even if the sender has not saved its latest state
        /// yet.
        case request
        /// A request that only the leader of a term sends.
        ///
        /// The leader must have saved that term first.
        case leaderRequest
        /// A reply, which may be sent only after all of the sender's state has been saved (Figure
        /// 2, "before responding to RPCs").
        ///
        /// The exception is a granted pre-vote, which promises nothing and may be sent at once.
        case reply
    }

    package var kind: Kind {
        switch self {
        case .requestVote, .probe: .request
        case .appendEntries, .timeoutNow: .leaderRequest
        case .requestVoteReply, .appendEntriesReply, .probeReply, .timeoutNowReply: .reply
        }
    }

    /// Whether this message is a reply to a request.
    public var isReply: Bool { kind == .reply }

    /// Whether this message grants a pre-vote.
    ///
    /// Such a reply promises nothing, and its receiver does not adopt its term.
    package var grantsPreVote: Bool {
        if case .requestVoteReply(let reply) = self {
            reply.isPreVote && reply.isGranted
        } else {
            false
        }
    }

    /// The candidate or leader that the message names, which must be the peer that actually sent
    /// it.
    ///
    /// It is `nil` for messages that name no peer.
    public var claimedSender: NodeID? {
        switch self {
        case .requestVote(let request): request.candidate
        case .appendEntries(let request): request.leader
        case .timeoutNow(let request): request.leader
        case .probe, .requestVoteReply, .appendEntriesReply, .probeReply, .timeoutNowReply: nil
        }
    }
}

/// An outgoing message, together with its destination and its sequence number.
public struct Envelope: Hashable, Sendable {
    /// The peer to send the message to.
    public let to: NodeID

    /// The number that identifies a request, and that the reply repeats.
    ///
    /// The number is the requester's clock reading in microseconds, plus a random offset that is
    /// chosen at startup. A reply therefore tells the requester when it sent the request. A leader
    /// needs that time, because its lease begins when it sends a heartbeat. The number also exposes
    /// replies to outdated requests, including those from before a restart.
    public let sequence: UInt64

    /// The message to send.
    public let message: Message

    /// Creates an envelope for a request or a reply with the given sequence number.
    public init(to: NodeID, sequence: UInt64, message: Message) {
        self.to = to
        self.sequence = sequence
        self.message = message
    }
}

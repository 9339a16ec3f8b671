/// Every message that one peer can send to another.
public enum Message: Hashable, Sendable {
    case requestVote(RequestVote)
    case requestVoteReply(RequestVote.Reply)
    case appendEntries(AppendEntries)
    case appendEntriesReply(AppendEntries.Reply)
    case probe(Probe)
    case probeReply(Probe.Reply)
    case timeoutNow(TimeoutNow)
    case timeoutNowReply(TimeoutNow.Reply)

    /// The sender's term; in a request for votes, the term of the election.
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

    /// What a message promises, and so what must be saved before it leaves.
    package enum Kind: Hashable, Sendable {
        /// Any peer may send it. The state behind it may be saved later.
        case request
        /// Only the leader of its term sends it. That term must be saved.
        case order
        /// All state of the sender must be saved (Figure 2, "before responding to RPCs").
        case reply
    }

    package var kind: Kind {
        switch self {
        case .requestVote, .probe: .request
        case .appendEntries, .timeoutNow: .order
        case .requestVoteReply, .appendEntriesReply, .probeReply, .timeoutNowReply: .reply
        }
    }

    /// Whether this answers a request.
    public var isReply: Bool { kind == .reply }

    /// Whether this grants a pre-vote: no peer relies on such a reply, or adopts its term.
    package var grantsPreVote: Bool {
        if case .requestVoteReply(let reply) = self {
            reply.isPreVote && reply.isGranted
        } else {
            false
        }
    }

    /// The candidate or leader that the message names; it must be the sender.
    public var claimedSender: NodeID? {
        switch self {
        case .requestVote(let request): request.candidate
        case .appendEntries(let request): request.leader
        case .timeoutNow(let request): request.leader
        case .probe, .requestVoteReply, .appendEntriesReply, .probeReply, .timeoutNowReply: nil
        }
    }
}

/// A message and its destination.
public struct Envelope: Hashable, Sendable {
    /// The destination.
    public let to: NodeID

    /// The number of the request, which the reply repeats.
    ///
    /// It is the sender's clock in microseconds, counted from a random number of its process. So
    /// the reply tells the sender when it asked, and a lease begins at that instant. The number
    /// also exposes replies to older requests and to an earlier process.
    public let sequence: UInt64

    /// The message.
    public let message: Message

    /// A message to a peer, with the sequence number of its request.
    public init(to: NodeID, sequence: UInt64, message: Message) {
        self.to = to
        self.sequence = sequence
        self.message = message
    }
}

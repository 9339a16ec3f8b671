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

    /// The request or the reply, whatever its RPC.
    package var payload: any MessagePayload {
        switch self {
        case .requestVote(let request): request
        case .requestVoteReply(let reply): reply
        case .appendEntries(let request): request
        case .appendEntriesReply(let reply): reply
        case .probe(let request): request
        case .probeReply(let reply): reply
        case .timeoutNow(let request): request
        case .timeoutNowReply(let reply): reply
        }
    }

    /// The sender's term; in a request for votes, the term of the election.
    public var term: Term { payload.term }

    /// Whether this answers a request.
    public var isReply: Bool { payload.kind == .reply }

    /// Whether this grants a pre-vote: no peer relies on such a reply, or adopts its term.
    package var grantsPreVote: Bool {
        if case .requestVoteReply(let reply) = self {
            reply.isPreVote && reply.isGranted
        } else {
            false
        }
    }

    /// The candidate or leader that the message names; it must be the sender.
    public var claimedSender: NodeID? { payload.claimedSender }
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

/// What a message promises, and so what must be saved before it leaves.
package enum MessageKind: Hashable, Sendable {
    /// Any peer may send it. The state behind it may be saved later.
    case request
    /// Only the leader of its term sends it. That term must be saved.
    case order
    /// A reply. All state of the sender must be saved (Figure 2, "before responding to RPCs").
    case reply
}

/// The properties that every request and reply has, whatever its RPC.
package protocol MessagePayload {
    var term: Term { get }
    var kind: MessageKind { get }
    var claimedSender: NodeID? { get }
    var name: String { get }
}

extension MessagePayload {
    package var claimedSender: NodeID? { nil }
}

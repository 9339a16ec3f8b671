import Raft

extension Explorer {
    /// A path from the initial state to a violation, with the fewest steps that change a peer.
    package struct Counterexample: Hashable, Sendable {
        /// One line for each step, in the words of the daemon's log.
        package let lines: [String]

        /// The violations of the last step.
        package let violations: [String]

        /// Describes a step in one line: the event, and the peer's reaction.
        static func line(_ peer: NodeID, _ action: Action, _ outcome: Outcome) -> String {
            var results = outcome.observations.map(\.description)
            if action == .crash { results.append(outcome.state.disk.state.summary) }
            if action == .wipe { results.append("starts again") }
            if action == .proposal { results.append("appends \(outcome.state.node.log.last)") }
            // Most replies are not logged, but they can be the point of a counterexample.
            if results.isEmpty {
                results = outcome.messages.map { "sends peer \($0.to) its \($0.summary)" }
            }
            return "\(action.summary(peer)): \(results.joined(separator: "; "))"
        }
    }
}

extension Explorer.Action {
    fileprivate func summary(_ peer: NodeID) -> String {
        switch self {
        case .clock: "peer \(peer)'s clock goes on"
        case .crash: "peer \(peer) crashes"
        case .wipe: "peer \(peer) crashes and loses its disk"
        case .refusal(let other): "peer \(peer) gets a datagram back from peer \(other)"
        case .proposal: "peer \(peer) gets a command"
        case .snapshot: "peer \(peer) takes a snapshot"
        case .transfer(let other): "peer \(peer) is asked to hand over to peer \(other)"
        case .receive(let message): "peer \(peer) gets peer \(message.from)'s \(message.summary)"
        }
    }
}

extension DurableState {
    fileprivate var summary: String {
        "starts again in term \(term), "
            + (vote.map { "in which it voted for peer \($0)" } ?? "in which it has not voted")
    }
}

extension Explorer.InFlightMessage {
    fileprivate var summary: String { "\(name), term \(content.term)" }

    private var name: String {
        switch content {
        case .requestVote(let request): request.isPreVote ? "pre-vote request" : "vote request"
        case .requestVoteReply(let reply):
            "\(reply.isGranted ? "grant" : "refusal") of a \(reply.isPreVote ? "pre-vote" : "vote")"
        case .appendEntries: "heartbeat"
        case .appendEntriesReply: "answer to a heartbeat"
        case .probe: "probe"
        case .probeReply: "answer to a probe"
        case .timeoutNow: "order to take over"
        case .timeoutNowReply: "answer to an order to take over"
        }
    }
}

/// Determines which messages in the network are redundant, given the current state of their
/// receiver.
///
/// Many cluster states differ only in old messages that are still in the network. To merge such
/// states, the search drops every message that can never have an effect again. It also keeps only
/// one of several equivalent messages. Two messages are equivalent if they have the same effect on
/// the receiver, both now and in every state that the receiver can still reach.
///
/// It is not enough to look at the current state. Suppose that peer 2 grants peer 1 a pre-vote for
/// term 2. Before the grant arrives, peer 1 hears from the leader of term 1 again, so it would
/// ignore the grant for now. But peer 1 may ask for pre-votes for term 2 again later, and then the
/// grant could count. Dropping the grant would hide those executions from the search.
struct MessageRedundancyAnalysis {
    /// The marker in `representatives` for a message that can never have an effect, and can
    /// therefore be dropped.
    static let dropped = -1

    /// A table that says which message stands in for each group of equivalent messages.
    ///
    /// The search replaces `message` by `representatives[receiverState][message]`. Both indexes are
    /// numbers of equivalence classes.
    private(set) var representatives: [[Int]]

    init(_ automaton: PeerAutomaton) {
        let successors = automaton.moves.map { Set($0.map(\.edge.target)).sorted() }
        representatives = automaton.moves.indices.map { state in
            let moves = automaton.moves[state] + automaton.replies[state]
            let effects = Dictionary(grouping: moves, by: \.receivedMessage).mapValues {
                $0.map(\.edge)
            }
            return Self.groupMessages(for: state, automaton, dropping: []) { effects[$0] ?? [] }
        }
        // Split each group whose messages have different effects in a successor state, and repeat
        // until no group changes.
        var isStable = false
        while !isStable {
            isStable = true
            for state in representatives.indices.reversed() {
                let rows = ([state] + successors[state]).map { representatives[$0] }
                let noEffect = rows.map { _ in Self.dropped }
                representatives[state] = Self.groupMessages(
                    for: state, automaton, dropping: noEffect
                ) { message in
                    rows.map { $0[message] }
                }
                if representatives[state] != rows[0] { isStable = false }
            }
        }
    }

    /// Groups a peer's incoming messages by their effect in the given state.
    ///
    /// The result maps each message to the first message of its group. A message whose effect
    /// equals `noEffect` maps to `dropped`. A message to any other peer maps to itself.
    private static func groupMessages<Effect: Hashable>(
        for state: Int, _ automaton: PeerAutomaton, dropping noEffect: Effect,
        by effect: (Int) -> Effect
    ) -> [Int] {
        var firstWithEffect = [noEffect: dropped]
        return automaton.receivers.enumerated().map { message, receivers in
            guard receivers == automaton.safetySummaries[state].peerIndex else { return message }
            let effect = effect(message)
            if let known = firstWithEffect[effect] { return known }
            firstWithEffect[effect] = message
            return message
        }
    }
}

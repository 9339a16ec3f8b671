/// Determines which messages in the network are redundant, given the current state of their
/// receiver.
///
/// Two messages are equivalent in a state if they have the same effect in that state and in every
/// state that is reachable from it. The search keeps only one of several equivalent messages, and
/// drops a message that can never have an effect again. This merges cluster states that differ only
/// in such leftovers.
///
/// It is not enough to look at the current state. Suppose that peer 2 has granted peer 1 a pre-vote
/// for term 2, and that peer 1 has since heard from the leader of term 1 again. Peer 1 ignores the
/// grant now, but it may ask for pre-votes for term 2 again later, when the grant could count.
/// Dropping the grant would hide those executions from the search.
struct MessageRedundancyAnalysis {
    /// The marker in `representatives` for a message that can never have an effect, and can
    /// therefore be dropped.
    static let dropped = -1

    /// A table that maps each message to the equivalent message that the search keeps instead.
    ///
    /// It is indexed first by the receiver's state class, and then by the message class.
    private(set) var representatives: [[Int]]

    init(_ automaton: PeerAutomaton) {
        let successors = automaton.moves.map { Set($0.map(\.edge.target)).sorted() }
        representatives = automaton.moves.indices.map { state in
            let moves = automaton.moves[state] + automaton.replies[state]
            let effects = Dictionary(grouping: moves, by: \.trigger).mapValues { $0.map(\.edge) }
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

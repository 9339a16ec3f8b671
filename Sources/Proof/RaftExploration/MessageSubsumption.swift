/// Finds the in-flight messages that are redundant, given their receiver's state.
///
/// Two messages are equivalent in a state if they have the same effect there and in every state
/// reachable from it. A message without any effect is dropped, and only one of several
/// equivalent messages is kept.
struct MessageSubsumption {
    /// Stands for no message.
    static let nothing = -1

    /// By state class and message class, the representative message to keep.
    private(set) var kept: [[Int]]

    init(_ automaton: Automaton) {
        let successors = automaton.moves.map { Set($0.map(\.edge.target)).sorted() }
        kept = automaton.moves.indices.map { state in
            let moves = automaton.moves[state] + automaton.replies[state]
            let effects = Dictionary(grouping: moves, by: \.trigger).mapValues { $0.map(\.edge) }
            return Self.group(for: state, automaton, dropping: []) { effects[$0] ?? [] }
        }
        // Split the groups whose messages differ in a successor state, until none does.
        var isStable = false
        while !isStable {
            isStable = true
            for state in kept.indices.reversed() {
                let rows = ([state] + successors[state]).map { kept[$0] }
                let none = rows.map { _ in Self.nothing }
                kept[state] = Self.group(for: state, automaton, dropping: none) { message in
                    rows.map { $0[message] }
                }
                if kept[state] != rows[0] { isStable = false }
            }
        }
    }

    /// Maps each message to a state's peer to the first message with the same effect.
    private static func group<Effect: Hashable>(
        for state: Int, _ automaton: Automaton, dropping none: Effect, by effect: (Int) -> Effect
    ) -> [Int] {
        var first = [none: nothing]
        return automaton.receiver.enumerated().map { message, receiver in
            guard receiver == automaton.views[state].owner else { return message }
            let effect = effect(message)
            if let known = first[effect] { return known }
            first[effect] = message
            return message
        }
    }
}

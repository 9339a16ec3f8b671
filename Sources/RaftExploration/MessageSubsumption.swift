extension Explorer {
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
            let successors = automaton.moves.map { Set($0.map(\.target)).sorted() }
            kept = automaton.moves.indices.map { Self.immediate(automaton, $0) }
            var isStable = false
            while !isStable {
                isStable = true
                for state in kept.indices.reversed()
                where part(state, successors[state], automaton) { isStable = false }
            }
        }

        /// Groups messages by their immediate effect.
        private static func immediate(_ automaton: Automaton, _ state: Int) -> [Int] {
            var effects: [Int: [StateIndex.Edge]] = [:]
            for move in automaton.moves[state] + automaton.replies[state] {
                guard let trigger = move.trigger else { continue }
                effects[trigger, default: []].append(
                    StateIndex.Edge(
                        target: move.target, messages: move.messages, violations: move.violations))
            }
            var first: [[StateIndex.Edge]: Int] = [[]: nothing]
            return automaton.receiver.indices.map { message in
                guard automaton.receiver[message] == automaton.owner[state] else { return message }
                let effect = effects[message, default: []]
                if let known = first[effect] { return known }
                first[effect] = message
                return message
            }
        }

        /// Splits groups of messages that differ in a successor state; returns whether any changed.
        private mutating func part(
            _ state: Int, _ successors: [Int], _ automaton: Automaton
        ) -> Bool {
            let none = [Self.nothing] + successors.map { _ in Self.nothing }
            var first: [[Int]: Int] = [none: Self.nothing]
            let parted = automaton.receiver.indices.map { message in
                guard automaton.receiver[message] == automaton.owner[state] else { return message }
                let signature = [kept[state][message]] + successors.map { kept[$0][message] }
                if let known = first[signature] { return known }
                first[signature] = message
                return message
            }
            defer { kept[state] = parted }
            return parted != kept[state]
        }
    }
}

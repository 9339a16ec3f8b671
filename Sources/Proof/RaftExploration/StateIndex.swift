import Raft

/// All states of a single peer, all messages, and the effect of each message in each state.
///
/// Each state is tried with every message that any peer can send. This over-approximates: some
/// combinations never occur, but none is missing.
struct StateIndex {
    /// One possible result of an action, as numbers of states and messages or of their classes.
    struct Edge: Hashable, Comparable {
        let target: Int
        let messages: [Int]
        let violations: [String]

        static func < (one: Edge, other: Edge) -> Bool {
            if one.target != other.target { return one.target < other.target }
            if one.messages != other.messages {
                return one.messages.lexicographicallyPrecedes(other.messages)
            }
            return one.violations.lexicographicallyPrecedes(other.violations)
        }
    }

    let generator: SuccessorGenerator
    private(set) var knownStates = Interning<PeerState>()
    private(set) var knownMessages = Interning<InFlightMessage>()

    /// The messages to each peer, in the order of their discovery.
    private(set) var inboxes: [[Int]]

    /// For each state, the edges of each action: first those without a message, then the inbox.
    private(set) var rows: [[[Edge]]] = []

    /// Whether everything was tried; `false` if the caller stopped early.
    private(set) var isComplete = false

    init(_ generator: SuccessorGenerator, while mayGoOn: () -> Bool) {
        self.generator = generator
        inboxes = generator.membership.members.map { _ in [] }
        for peer in generator.newPeers { _ = number(of: peer) }
        complete(while: mayGoOn)
    }

    var states: [PeerState] { knownStates.values }

    var messages: [InFlightMessage] { knownMessages.values }

    /// Tries every action in every state until nothing new appears.
    private mutating func complete(while mayGoOn: () -> Bool) {
        while !isComplete {
            isComplete = true
            var state = 0
            while state < states.count {
                if complete(state) { isComplete = false }
                guard mayGoOn() else { return isComplete = false }
                state += 1
            }
        }
    }

    /// Tries a state's untried actions, and returns whether there were any.
    private mutating func complete(_ number: Int) -> Bool {
        let state = states[number]
        let actions = generator.actions(of: state.node.id)
        let inbox = inboxes[state.node.id.index]
        let known = rows[number].count
        guard known < actions.count + inbox.count else { return false }
        let datings = generator.timeAbstraction.datings(of: state.node)
        for column in known..<(actions.count + inbox.count) {
            let action =
                column < actions.count
                ? actions[column] : .receive(messages[inbox[column - actions.count]])
            let outcomes = generator.outcomes(of: action, to: state, datedAs: datings)
            rows[number].append(edges(outcomes))
        }
        return true
    }

    private mutating func edges(_ outcomes: [Outcome]) -> [Edge] {
        let edges = outcomes.map { outcome in
            Edge(
                target: number(of: outcome.state),
                messages: outcome.messages.map { number(of: $0) }.sorted(),
                violations: outcome.violations)
        }
        return Set(edges).sorted()
    }

    private mutating func number(of state: PeerState) -> Int {
        let number = knownStates.number(of: state)
        if number == rows.count { rows.append([]) }
        return number
    }

    private mutating func number(of message: InFlightMessage) -> Int {
        let known = messages.count
        let number = knownMessages.number(of: message)
        if number == known { inboxes[message.to.index].append(number) }
        return number
    }
}

/// Gives each different value a number, in the order of their first appearance.
struct Interning<Value: Hashable> {
    /// The different values, by their numbers.
    private(set) var values: [Value] = []

    private(set) var numbers: [Value: Int] = [:]

    mutating func number(of value: Value) -> Int {
        if let known = numbers[value] { return known }
        numbers[value] = values.count
        values.append(value)
        return values.count - 1
    }
}

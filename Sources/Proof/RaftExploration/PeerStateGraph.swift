import Raft

/// The graph of all states that a single peer can reach.
///
/// Each edge is one possible result of an action or an incoming message.
///
/// In each state, the peer is given every message that any peer could ever send to it. This is an
/// over-approximation. Some of those combinations never occur in a real cluster, but no real
/// combination is missing.
struct PeerStateGraph {
    /// One possible result of an action: the next state, the messages sent, and the safety rules
    /// broken.
    ///
    /// In a `PeerStateGraph`, the integers identify individual states and messages. In a
    /// `PeerAutomaton`, they identify classes of equivalent states and messages.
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
    private(set) var knownStates = InternTable<PeerState>()
    private(set) var knownMessages = InternTable<InFlightMessage>()

    /// For each peer, the numbers of all messages that are addressed to it, in the order of their
    /// discovery.
    private(set) var inboxes: [[Int]]

    /// The transition table, which has a row for each state and a column for each action.
    ///
    /// Each cell lists the possible results.
    ///
    /// The first columns are the actions that need no message. They are followed by one column for
    /// each message in the peer's inbox.
    private(set) var rows: [[[Edge]]] = []

    /// Whether every action has been tried in every state.
    ///
    /// This is `false` if the caller stopped the exploration early.
    private(set) var isComplete = false

    init(_ generator: SuccessorGenerator, while shouldContinue: () -> Bool) {
        self.generator = generator
        inboxes = generator.membership.members.map { _ in [] }
        for peer in generator.initialPeerStates { _ = internState(peer) }
        tryAllActions(while: shouldContinue)
    }

    var states: [PeerState] { knownStates.values }

    var messages: [InFlightMessage] { knownMessages.values }

    /// Tries every action in every state, and repeats this until no new state or message appears.
    private mutating func tryAllActions(while shouldContinue: () -> Bool) {
        while !isComplete {
            isComplete = true
            var state = 0
            while state < states.count {
                if tryNewActions(inState: state) { isComplete = false }
                guard shouldContinue() else {
                    isComplete = false
                    return
                }
                state += 1
            }
        }
    }

    /// Tries the actions and messages that have not yet been tried in the given state, and returns
    /// whether there were any.
    private mutating func tryNewActions(inState number: Int) -> Bool {
        let state = states[number]
        let actions = generator.spontaneousActions(of: state.node.id)
        let inbox = inboxes[state.node.id.index]
        let triedCount = rows[number].count
        guard triedCount < actions.count + inbox.count else { return false }
        let variants = generator.timeAbstraction.copiesWithConcreteTimes(of: state.node)
        for column in triedCount..<(actions.count + inbox.count) {
            let action =
                column < actions.count
                ? actions[column] : .receive(messages[inbox[column - actions.count]])
            let outcomes = generator.outcomes(of: action, in: state, timingVariants: variants)
            rows[number].append(makeEdges(from: outcomes))
        }
        return true
    }

    /// Converts outcomes into sorted edges without duplicates, and numbers any states and messages
    /// that are new.
    private mutating func makeEdges(from outcomes: [StepOutcome]) -> [Edge] {
        let outcomes = outcomes.span
        var edges: [Edge] = []
        for index in outcomes.indices {
            // Consecutive timing variants mostly have the same outcome, and comparing is quicker
            // than hashing.
            if index > 0, outcomes[index].hasSameEdge(as: outcomes[index - 1]) { continue }
            edges.append(
                Edge(
                    target: internState(outcomes[index].state),
                    messages: outcomes[index].messages.map { internMessage($0) }.sorted(),
                    violations: outcomes[index].violations))
        }
        return Set(edges).sorted()
    }

    /// Returns the number of a peer state, and adds an empty row for the state if it is new.
    private mutating func internState(_ state: PeerState) -> Int {
        let number = knownStates.intern(state)
        if number == rows.count { rows.append([]) }
        return number
    }

    /// Returns the number of a message, and adds the message to its receiver's inbox if it is new.
    private mutating func internMessage(_ message: InFlightMessage) -> Int {
        let known = messages.count
        let number = knownMessages.intern(message)
        if number == known { inboxes[message.to.index].append(number) }
        return number
    }
}

extension StepOutcome {
    fileprivate func hasSameEdge(as other: StepOutcome) -> Bool {
        messages == other.messages && violations == other.violations && state == other.state
    }
}

/// A table that assigns consecutive numbers to distinct values, in the order in which the values
/// first appear.
struct InternTable<Value: Hashable> {
    /// The distinct values, each at the index that equals its number.
    private(set) var values: [Value] = []

    private(set) var numbers: [Value: Int] = [:]

    /// Returns the number of a value, and assigns the next free number if the value is new.
    mutating func intern(_ value: Value) -> Int {
        if let known = numbers[value] { return known }
        numbers[value] = values.count
        values.append(value)
        return values.count - 1
    }
}

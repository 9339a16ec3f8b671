import Raft

/// Merges peer states that no event distinguishes, and messages that no peer distinguishes.
///
/// The initial classes separate only what the cluster-wide checks look at. Classes are then
/// split until all members of a class lead to the same classes, which gives the coarsest such
/// partition. It is computed from the state index, so it holds for every variant of the
/// algorithm.
struct StateMinimization {
    let stateIndex: StateIndex

    /// The class of each state.
    private(set) var states: [Int]

    /// The class of each message.
    private(set) var messages: [Int]

    private(set) var stateClasses = 0
    private(set) var messageClasses = 0

    init(_ stateIndex: StateIndex) {
        self.stateIndex = stateIndex
        var views = Interning<PeerState.View>()
        states = stateIndex.states.map { views.number(of: $0.view) }
        messages = stateIndex.messages.map(\.to.index)
        while refine() {}
    }

    func `class`(of state: PeerState) -> Int? {
        stateIndex.knownStates.numbers[state].map { states[$0] }
    }

    func `class`(of message: InFlightMessage) -> Int? {
        stateIndex.knownMessages.numbers[message].map { messages[$0] }
    }

    /// The possible results of an action in a state, as classes, omitting no-ops.
    func edges(_ state: Int, _ column: Int) -> [StateIndex.Edge] {
        let own = states[state]
        let edges = stateIndex.rows[state][column].map { edge in
            StateIndex.Edge(
                target: states[edge.target],
                messages: Set(edge.messages.map { messages[$0] }).sorted(),
                violations: edge.violations)
        }
        return Set(edges)
            .filter { $0.target != own || !$0.messages.isEmpty || !$0.violations.isEmpty }
            .sorted()
    }

    /// Splits classes whose members lead to different classes; returns whether any was split.
    private mutating func refine() -> Bool {
        var rows = Interning<[StateIndex.Edge]>()
        let columns = stateIndex.rows.indices.map { state in
            stateIndex.rows[state].indices.map { rows.number(of: edges(state, $0)) }
        }
        let before = (stateClasses, messageClasses)
        refineMessages(by: columns)
        refineStates(by: columns)
        return before != (stateClasses, messageClasses)
    }

    private mutating func refineStates(by columns: [[Int]]) {
        var classes = Interning<[Int]>()
        states = states.indices.map { classes.number(of: [states[$0]] + columns[$0]) }
        stateClasses = classes.values.count
    }

    private mutating func refineMessages(by columns: [[Int]]) {
        var classes = Interning<[Int]>()
        var signatures = messages.map { [$0] }
        for (state, row) in columns.enumerated() {
            let inbox = stateIndex.inboxes[stateIndex.states[state].node.id.index]
            for (message, column) in zip(inbox, row.suffix(inbox.count)) {
                signatures[message].append(column)
            }
        }
        messages = signatures.map { classes.number(of: $0) }
        messageClasses = classes.values.count
    }
}

import Raft

/// Groups peer states into classes that no event can distinguish, and messages into classes that no
/// peer can distinguish.
///
/// At first, states are separated only by what the cluster-wide checks look at (`PeerState.View`),
/// and messages only by their receiver. Classes are then split until all members of a class lead to
/// the same classes, which gives the coarsest partition with that property. The partition is
/// computed from the `PeerStateGraph` alone and makes no assumptions about Raft, so it is valid for
/// every variant of the algorithm.
///
/// For example, suppose that peer 2 is a follower in term 1, and has voted for peer 1 in one state
/// and for nobody in another. The two states have the same view, so they start in the same class. A
/// vote request from peer 3 can be granted only in the second state, so the class is split.
struct StateMinimization {
    let stateIndex: StateIndex

    /// The class of each peer state, indexed by the state's number in the graph.
    private(set) var states: [Int]

    /// The class of each message, indexed by the message's number in the graph.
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

    /// Returns the possible results of an action in a state, expressed in classes of states and
    /// messages.
    ///
    /// `column` selects the action, as in `PeerStateGraph.rows`. Results in which the peer stays in
    /// its class, sends nothing and breaks no rule are left out.
    func edges(_ state: Int, _ column: Int) -> [StateIndex.Edge] {
        let ownClass = states[state]
        let edges = stateIndex.rows[state][column].map { edge in
            StateIndex.Edge(
                target: states[edge.target],
                messages: Set(edge.messages.map { messages[$0] }).sorted(),
                violations: edge.violations)
        }
        return Set(edges)
            .filter { $0.target != ownClass || !$0.messages.isEmpty || !$0.violations.isEmpty }
            .sorted()
    }

    /// Splits every class whose members lead to different classes, and returns whether any class
    /// was split.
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

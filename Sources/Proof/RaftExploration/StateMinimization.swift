import Raft

/// Merges equivalent peer states, and equivalent messages, into classes by partition refinement.
///
/// Two states are equivalent if the peer behaves the same in both, whatever happens next. Two
/// messages are equivalent if they always have the same effect on their receiver.
///
/// The algorithm begins with a few large classes. States are grouped by their
/// `PeerState.SafetySummary`, and messages by their receiver. A class is then split whenever its
/// members lead to different classes. When no class needs to be split any more, the result is the
/// coarsest valid partition.
///
/// For example, take two states in which peer 2 is a follower in term 1. In the first it has voted
/// for peer 1, and in the second it has not voted. Both have the same safety summary, so they start
/// in the same class. Peer 2 can grant peer 3 its vote only in the second state, so the class is
/// split.
///
/// The algorithm reads only the `PeerStateGraph` and makes no assumptions about Raft, so it is
/// valid for every variant of Raft.
struct StateMinimization {
    let graph: PeerStateGraph

    /// The class of each peer state, indexed by the state's number in the graph.
    private(set) var classOfState: [Int]

    /// The class of each message, indexed by the message's number in the graph.
    private(set) var classOfMessage: [Int]

    private(set) var stateClassCount = 0
    private(set) var messageClassCount = 0

    init(_ graph: PeerStateGraph) {
        self.graph = graph
        var views = InternTable<PeerState.SafetySummary>()
        classOfState = graph.states.map { views.intern($0.safetySummary) }
        classOfMessage = graph.messages.map(\.to.index)
        while refinePartition() {}
    }

    func `class`(of state: PeerState) -> Int? {
        graph.knownStates.numbers[state].map { classOfState[$0] }
    }

    func `class`(of message: InFlightMessage) -> Int? {
        graph.knownMessages.numbers[message].map { classOfMessage[$0] }
    }

    /// Returns the possible results of an action in a state, with each state and message replaced
    /// by its equivalence class.
    ///
    /// `column` selects the action, as in `PeerStateGraph.rows`. A result is left out if it has no
    /// effect, which means that the peer stays in its class, sends nothing and breaks no rule.
    func classEdges(fromState state: Int, column: Int) -> [PeerStateGraph.Edge] {
        let ownClass = classOfState[state]
        let edges = graph.rows[state][column].map { edge in
            PeerStateGraph.Edge(
                target: classOfState[edge.target],
                messages: Set(edge.messages.map { classOfMessage[$0] }).sorted(),
                violations: edge.violations)
        }
        return Set(edges)
            .filter { $0.target != ownClass || !$0.messages.isEmpty || !$0.violations.isEmpty }
            .sorted()
    }

    /// Performs one round of partition refinement, and returns whether any class was split.
    ///
    /// A class is split if its members lead to different classes.
    private mutating func refinePartition() -> Bool {
        var rows = InternTable<[PeerStateGraph.Edge]>()
        let columns = graph.rows.indices.map { state in
            graph.rows[state].indices.map {
                rows.intern(classEdges(fromState: state, column: $0))
            }
        }
        let before = (stateClassCount, messageClassCount)
        splitMessageClasses(byTransitions: columns)
        splitStateClasses(byTransitions: columns)
        return before != (stateClassCount, messageClassCount)
    }

    private mutating func splitStateClasses(byTransitions columns: [[Int]]) {
        var classes = InternTable<[Int]>()
        classOfState = classOfState.indices.map {
            classes.intern([classOfState[$0]] + columns[$0])
        }
        stateClassCount = classes.values.count
    }

    private mutating func splitMessageClasses(byTransitions columns: [[Int]]) {
        var classes = InternTable<[Int]>()
        var signatures = classOfMessage.map { [$0] }
        for (state, row) in columns.enumerated() {
            let inbox = graph.inboxes[graph.states[state].node.id.index]
            for (message, column) in zip(inbox, row.suffix(inbox.count)) {
                signatures[message].append(column)
            }
        }
        classOfMessage = signatures.map { classes.intern($0) }
        messageClassCount = classes.values.count
    }
}

import Raft

extension Explorer {
    /// Merges peer states that no event distinguishes, and messages that no peer distinguishes.
    ///
    /// The initial classes separate only what the cluster-wide checks look at. Classes are then
    /// split until all members of a class lead to the same classes, which gives the coarsest such
    /// partition. It is computed from the state index, so it holds for every variant of the
    /// algorithm.
    struct StateMinimization {
        private let stateIndex: StateIndex

        /// The class of each state.
        private(set) var states: [Int]

        /// The class of each message.
        private(set) var messages: [Int]

        private(set) var stateClasses = 0
        private(set) var messageClasses = 0

        init(_ stateIndex: StateIndex) {
            self.stateIndex = stateIndex
            var visible = Interning<[Int]>()
            states = stateIndex.states.indices.map { number in
                let node = stateIndex.states[number].node
                return visible.number(
                    of: [
                        stateIndex.owner(of: number), Int(node.durable.term.number),
                        node.isLeader ? 1 : 0, Int(node.commitIndex.number),
                    ] + node.visibleTerms)
            }
            messages = stateIndex.messages.map { stateIndex.index(of: $0.to) }
            var isStable = false
            while !isStable { isStable = !refine() }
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
                let inbox = stateIndex.inboxes[stateIndex.owner(of: state)]
                let first = row.count - inbox.count
                for (index, message) in inbox.enumerated() {
                    signatures[message].append(row[first + index])
                }
            }
            messages = signatures.map { classes.number(of: $0) }
            messageClasses = classes.values.count
        }
    }
}

extension RaftNode {
    /// The entry terms that cluster-wide checks see: all for a leader, otherwise the committed
    /// ones.
    var visibleTerms: [Int] {
        let all = terms
        return isLeader ? all : Array(all.prefix(Int(commitIndex.number)))
    }

    /// The terms of all entries, including those in the snapshot.
    ///
    /// The explorer's state machine is the list of the applied entries' terms.
    private var terms: [Int] {
        (snapshot?.data.prefix(Int(log.base.index.number)) ?? []).map { Int($0) }
            + log.entries.map { Int($0.term.number) }
    }

    /// A snapshot of the explorer's state machine.
    var snapshotOfTerms: Snapshot {
        let applied = terms.prefix(Int(commitIndex.number)).map { UInt8($0) }
        let position = LogPosition(term: log.term(at: commitIndex) ?? .zero, index: commitIndex)
        return Snapshot(last: position, data: applied)
    }
}

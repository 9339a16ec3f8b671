import Raft

/// The behaviour of every peer as a finite automaton, whose states and messages are small integers.
///
/// Each integer stands for a class of equivalent states or messages (see `StateMinimization`). The
/// search of the whole cluster only looks up transitions in these tables, and never runs a
/// `RaftNode`.
struct PeerAutomaton {
    /// A transition of one peer in the automaton, with the event that causes it and its result.
    struct Move {
        /// The message that the peer receives in this transition, given as the number of its
        /// equivalence class.
        ///
        /// This is `nil` if the transition needs no message, as with a timeout or a crash.
        let receivedMessage: Int?
        /// Whether the peer crashes and restarts from its disk, which counts against the limit of
        /// crashes.
        let isCrash: Bool
        /// Whether the peer restarts with an empty disk, which counts against the limit of lost
        /// disks.
        let isWipe: Bool
        /// The peer's next state, the messages that the peer sends, and the rules that it breaks.
        let edge: PeerStateGraph.Edge
    }

    let minimization: StateMinimization

    /// For each class of equivalent peer states, the data that the cluster-wide safety checks need.
    ///
    /// Examples are the term and whether the peer leads.
    private(set) var safetySummaries: [PeerState.SafetySummary] = []

    /// For each class of equivalent messages, the index of the peer that receives them.
    private(set) var receivers: [Int]

    /// For each class of equivalent peer states, the transitions that the search must try one at a
    /// time.
    ///
    /// These are the transitions that change the peer's state or break a rule. Crashes and lost
    /// disks are always included, because the search has to count them.
    private(set) var moves: [[Move]] = []

    /// For each class of equivalent peer states, the transitions that only send messages.
    ///
    /// They leave the peer's state unchanged and can be repeated without limit, so the search takes
    /// all of them at once.
    private(set) var replies: [[Move]] = []

    init(_ minimization: StateMinimization) {
        self.minimization = minimization
        receivers = Array(repeating: 0, count: minimization.messageClassCount)
        for (number, message) in minimization.graph.messages.enumerated() {
            receivers[minimization.classOfMessage[number]] = message.to.index
        }
        // Classes are numbered in the order in which their first states appear, and the first state
        // of each class represents the class.
        for (state, stateClass) in minimization.classOfState.enumerated()
        where stateClass == safetySummaries.count {
            let all = allMoves(from: state)
            let isReply = { (move: Move) in
                move.edge.target == stateClass && move.edge.violations.isEmpty && !move.isCrash
                    && !move.isWipe
            }
            safetySummaries.append(minimization.graph.states[state].safetySummary)
            moves.append(all.filter { !isReply($0) })
            replies.append(all.filter(isReply))
        }
    }

    /// Returns every transition from the given peer state.
    ///
    /// The transitions refer to states and messages by the numbers of their equivalence classes.
    private func allMoves(from state: Int) -> [Move] {
        let graph = minimization.graph
        let id = graph.states[state].node.id
        let actions = graph.generator.spontaneousActions(of: id)
        let inbox = graph.inboxes[id.index]
        var triggers: Set<Int> = []
        return graph.rows[state].indices.flatMap { column -> [Move] in
            let inboxIndex = column - actions.count
            let trigger = inboxIndex < 0 ? nil : minimization.classOfMessage[inbox[inboxIndex]]
            // All messages of a class have the same effect, so only the first one is needed.
            if let trigger, !triggers.insert(trigger).inserted { return [] }
            return minimization.classEdges(fromState: state, column: column).map { edge in
                Move(
                    receivedMessage: trigger, isCrash: inboxIndex < 0 && actions[column] == .crash,
                    isWipe: inboxIndex < 0 && actions[column] == .wipe, edge: edge)
            }
        }
    }
}

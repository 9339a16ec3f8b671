import Raft

/// The peers' behaviour in numeric form: the state index after minimization.
struct Automaton {
    /// One transition.
    struct Move {
        /// The message that it receives, if any.
        let trigger: Int?
        let isCrash: Bool
        let isWipe: Bool
        let edge: StateIndex.Edge
    }

    let minimization: StateMinimization

    /// What the cluster-wide checks see of each class of states.
    private(set) var views: [PeerState.View] = []

    /// The receiver of each class of messages.
    private(set) var receiver: [Int]

    /// The steps that change the peer, or that are bounded in number.
    private(set) var moves: [[Move]] = []

    /// The steps that only send messages, and can repeat without limit.
    private(set) var replies: [[Move]] = []

    init(_ minimization: StateMinimization) {
        self.minimization = minimization
        receiver = Array(repeating: 0, count: minimization.messageClasses)
        for (number, message) in minimization.stateIndex.messages.enumerated() {
            receiver[minimization.messages[number]] = message.to.index
        }
        // Classes are numbered in the order of their first states, which represent them.
        for (state, own) in minimization.states.enumerated() where own == views.count {
            let all = steps(of: state)
            let isReply = { (move: Move) in
                move.edge.target == own && move.edge.violations.isEmpty && !move.isCrash
                    && !move.isWipe
            }
            views.append(minimization.stateIndex.states[state].view)
            moves.append(all.filter { !isReply($0) })
            replies.append(all.filter(isReply))
        }
    }

    private func steps(of state: Int) -> [Move] {
        let stateIndex = minimization.stateIndex
        let id = stateIndex.states[state].node.id
        let actions = stateIndex.generator.actions(of: id)
        let inbox = stateIndex.inboxes[id.index]
        var triggers: Set<Int> = []
        return stateIndex.rows[state].indices.flatMap { column -> [Move] in
            let index = column - actions.count
            let trigger = index < 0 ? nil : minimization.messages[inbox[index]]
            // Messages of one class have the same effect, so one of them is enough.
            if let trigger, !triggers.insert(trigger).inserted { return [] }
            return minimization.edges(state, column).map { edge in
                Move(
                    trigger: trigger, isCrash: index < 0 && actions[column] == .crash,
                    isWipe: index < 0 && actions[column] == .wipe, edge: edge)
            }
        }
    }
}

/// The path to a violation, with only the replies that it needs.
///
/// The search sends every reply as early as possible; this path omits the unused ones.
struct CounterexamplePath {
    /// One step of one peer.
    struct Step {
        let peer: Int
        let move: Automaton.Move

        /// The step that sent the message that this step receives.
        let cause: Int?

        /// Whether the path needs it even if no later step does.
        var isNeeded: Bool
    }

    private let relation: TransitionRelation
    private var cluster: Cluster
    private var steps: [Step] = []

    /// The violations of the last step.
    private(set) var violations: [String] = []

    /// For each message in flight, the step that sent it.
    private var origins: [Int: Int] = [:]

    init(to state: Int, in search: Search) {
        relation = search.relation
        cluster = search.relation.initial
        giveReplies()
        for number in search.path(to: state).dropFirst() { advance(to: search.table[number]) }
        for (peer, move) in relation.moves(in: cluster) where violations.isEmpty {
            violations = relation.violations(of: move, of: peer, in: cluster)
            if !violations.isEmpty { note(move, of: peer, isNeeded: true) }
        }
    }

    /// The steps to be taken, in order.
    var story: [Step] {
        var steps = steps
        for step in steps.indices.reversed() where steps[step].isNeeded {
            if let cause = steps[step].cause { steps[cause].isNeeded = true }
        }
        return steps.filter(\.isNeeded)
    }

    /// Takes the step that leads to this state.
    private mutating func advance(to next: Cluster) {
        let step = relation.moves(in: cluster).first { peer, move in
            move.edge.violations.isEmpty && relation.after(move, of: peer, in: cluster) == next
        }
        guard let step else { preconditionFailure("each state is a step from its parent") }
        note(step.move, of: step.peer, isNeeded: true)
        cluster = next
        let kept = origins.compactMap { message, origin in
            relation.kept(message, in: next).map { ($0, origin) }
        }
        origins = Dictionary(kept, uniquingKeysWith: min)
        attribute(step.move.edge.messages)
        giveReplies()
    }

    private mutating func note(_ move: Automaton.Move, of peer: Int, isNeeded: Bool) {
        let cause = move.trigger.flatMap { origins[$0] }
        steps.append(Step(peer: peer, move: move, cause: cause, isNeeded: isNeeded))
    }

    /// Attributes these messages to the last step, and returns whether any of them is new.
    @discardableResult
    private mutating func attribute(_ messages: [Int]) -> Bool {
        var isNew = false
        for message in messages {
            guard let kept = relation.kept(message, in: cluster), origins[kept] == nil else {
                continue
            }
            origins[kept] = steps.count - 1
            isNew = true
        }
        return isNew
    }

    private mutating func giveReplies() {
        var isComplete = false
        while !isComplete {
            isComplete = true
            for (peer, state) in cluster.states.enumerated() {
                for reply in relation.automaton.replies[state] where canGive(reply) {
                    note(reply, of: peer, isNeeded: false)
                    let isNew = attribute(reply.edge.messages)
                    if isNew { isComplete = false } else { steps.removeLast() }
                }
            }
        }
    }

    private func canGive(_ reply: Automaton.Move) -> Bool {
        reply.trigger.map { origins[$0] != nil } ?? true
    }
}

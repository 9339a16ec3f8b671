/// Reconstructs the steps that lead to a violation, and leaves out the replies that play no part in
/// it.
///
/// The search sends every possible reply as early as it can. Most of those replies are never
/// received on the path, and listing them would only distract the reader.
struct CounterexamplePath {
    /// One transition of one peer on the way to the violation.
    struct Step {
        let peer: Int
        let move: PeerAutomaton.Move

        /// The earlier step that sent the message received in this step, as an index into `steps`.
        ///
        /// This is `nil` if this step receives no message.
        let senderStepIndex: Int?

        /// Whether the step must be shown in the counterexample.
        ///
        /// Even if this is `false`, the step is shown when a later step of the counterexample
        /// receives a message from it.
        var isNeeded: Bool
    }

    private let relation: TransitionRelation
    private var cluster: ClusterState
    private var steps: [Step] = []

    /// A description of each safety rule that the last step breaks.
    private(set) var violations: [String] = []

    /// For each message in the network, the step that sent it.
    ///
    /// The key is the message's equivalence class, and the value is an index into `steps`.
    private var sendingSteps: [Int: Int] = [:]

    init(to state: Int, in search: BreadthFirstSearch) {
        relation = search.relation
        cluster = search.relation.initialState
        appendPossibleReplies()
        for number in search.path(to: state).dropFirst() { advance(to: search.table[number]) }
        for (peer, move) in relation.enabledMoves(in: cluster) where violations.isEmpty {
            violations = relation.violations(of: move, of: peer, in: cluster)
            if !violations.isEmpty { appendStep(move, of: peer, isNeeded: true) }
        }
    }

    /// The steps to show in the counterexample, in order.
    ///
    /// A step that only sends a reply is left out, unless one of the shown steps receives that
    /// reply.
    var neededSteps: [Step] {
        var steps = steps
        for step in steps.indices.reversed() where steps[step].isNeeded {
            if let cause = steps[step].senderStepIndex { steps[cause].isNeeded = true }
        }
        return steps.filter(\.isNeeded)
    }

    /// Finds the transition that leads from the current cluster state to `next`, and appends it to
    /// the path.
    private mutating func advance(to next: ClusterState) {
        let step = relation.enabledMoves(in: cluster).first { peer, move in
            move.edge.violations.isEmpty
                && relation.successor(after: move, of: peer, in: cluster) == next
        }
        guard let step else { preconditionFailure("each state is a step from its parent") }
        appendStep(step.move, of: step.peer, isNeeded: true)
        cluster = next
        let remaining = sendingSteps.compactMap { message, origin in
            relation.representative(of: message, in: next).map { ($0, origin) }
        }
        sendingSteps = Dictionary(remaining, uniquingKeysWith: min)
        recordSentMessages(step.move.edge.messages)
        appendPossibleReplies()
    }

    private mutating func appendStep(_ move: PeerAutomaton.Move, of peer: Int, isNeeded: Bool) {
        let cause = move.receivedMessage.flatMap { sendingSteps[$0] }
        steps.append(Step(peer: peer, move: move, senderStepIndex: cause, isNeeded: isNeeded))
    }

    /// Records that the latest step has sent the given messages, and returns whether any of them is
    /// new to the network.
    @discardableResult
    private mutating func recordSentMessages(_ messages: [Int]) -> Bool {
        var isNew = false
        for message in messages {
            guard let representative = relation.representative(of: message, in: cluster),
                sendingSteps[representative] == nil
            else {
                continue
            }
            sendingSteps[representative] = steps.count - 1
            isNew = true
        }
        return isNew
    }

    /// Appends a step for each reply that the peers can send now.
    ///
    /// One reply can trigger another, so this repeats until no new message appears. The steps are
    /// marked as not needed, so `neededSteps` may leave them out.
    private mutating func appendPossibleReplies() {
        var isComplete = false
        while !isComplete {
            isComplete = true
            for (peer, state) in cluster.peerStates.enumerated() {
                for reply in relation.automaton.replies[state] where canSend(reply) {
                    appendStep(reply, of: peer, isNeeded: false)
                    let isNew = recordSentMessages(reply.edge.messages)
                    if isNew { isComplete = false } else { steps.removeLast() }
                }
            }
        }
    }

    /// Returns whether a peer can send this reply now.
    ///
    /// If the reply is triggered by a message, that message must be in the network.
    private func canSend(_ reply: PeerAutomaton.Move) -> Bool {
        reply.receivedMessage.map { sendingSteps[$0] != nil } ?? true
    }
}

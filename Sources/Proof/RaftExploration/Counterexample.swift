import Raft

extension Explorer {
    /// A sequence of events that leads from the initial state of the cluster to a safety violation.
    ///
    /// The sequence is as short as possible. Only the steps that change a peer's state count
    /// towards its length.
    package struct Counterexample: Hashable, Sendable {
        /// A description of each step, worded like the log messages of `raftd`.
        package let lines: [String]

        /// A description of each safety rule that the last step breaks.
        package let violations: [String]

        init(to state: Int, in search: BreadthFirstSearch) {
            let path = CounterexamplePath(to: state, in: search)
            var replay = PathReplayer(search.relation)
            lines = path.neededSteps.map { replay.perform($0) }
            violations = path.violations
        }
    }
}

/// Replays a counterexample with real nodes and real messages, in order to describe its steps.
///
/// The search itself represents states and messages by integers, which mean nothing to a reader.
private struct PathReplayer {
    private let relation: TransitionRelation
    private let minimization: StateMinimization
    private var peers: [PeerState]
    private var sent: [InFlightMessage] = []

    init(_ relation: TransitionRelation) {
        self.relation = relation
        minimization = relation.automaton.minimization
        peers = minimization.graph.generator.initialPeerStates
    }

    /// Performs one step of the path, and returns a line that describes the event and the peer's
    /// reaction to it.
    mutating func perform(_ step: CounterexamplePath.Step) -> String {
        let state = peers[step.peer]
        let generator = minimization.graph.generator
        let variants = generator.timeAbstraction.copiesWithConcreteTimes(of: state.node)
        for action in candidateActions(for: step.move, in: state) {
            for outcome in generator.outcomes(of: action, in: state, timingVariants: variants)
            where graphEdge(for: outcome) == step.move.edge {
                peers[step.peer] = outcome.state
                sent += outcome.messages
                return "\(action.summary(forPeer: state.node.id)): \(outcome.summary(of: action))"
            }
        }
        preconditionFailure("every state can take the steps of its class")
    }

    /// Returns the concrete actions that could have caused a move of the automaton.
    ///
    /// A move names only a class of equivalent messages, or no message at all, so several actions
    /// may fit.
    private func candidateActions(for move: PeerAutomaton.Move, in state: PeerState) -> [PeerAction]
    {
        guard let trigger = move.receivedMessage else {
            return minimization.graph.generator.spontaneousActions(of: state.node.id).filter {
                ($0 == .crash) == move.isCrash && ($0 == .wipe) == move.isWipe
            }
        }
        return sent.filter { message in
            guard message.to == state.node.id, let stateClass = minimization.class(of: state),
                let messageClass = minimization.class(of: message)
            else { return false }
            return relation.representative(of: messageClass, receiverState: stateClass) == trigger
        }.map { .receive($0) }
    }

    /// Converts a concrete outcome into a graph edge, in which states and messages are numbered by
    /// equivalence class.
    ///
    /// The result is `nil` if the outcome's state is unknown.
    private func graphEdge(for outcome: StepOutcome) -> PeerStateGraph.Edge? {
        guard let target = minimization.class(of: outcome.state) else { return nil }
        let messages = Set(outcome.messages.compactMap(minimization.class)).sorted()
        return PeerStateGraph.Edge(
            target: target, messages: messages, violations: outcome.violations)
    }
}

extension PeerAction {
    fileprivate func summary(forPeer peer: NodeID) -> String {
        switch self {
        case .clockAdvance: "peer \(peer)'s clock goes on"
        case .crash: "peer \(peer) crashes"
        case .wipe: "peer \(peer) crashes and loses its disk"
        case .connectionRefused(let other): "peer \(peer) gets a datagram back from peer \(other)"
        case .proposal: "peer \(peer) gets a command"
        case .snapshot: "peer \(peer) takes a snapshot"
        case .transfer(let other): "peer \(peer) is asked to hand over to peer \(other)"
        case .writeRecord: "peer \(peer) writes a record"
        case .receive(let message): "peer \(peer) gets peer \(message.from)'s \(message.summary)"
        }
    }
}

extension StepOutcome {
    fileprivate func summary(of action: PeerAction) -> String {
        var results = observations.map(\.description)
        if action == .crash {
            let vote = state.disk.state.vote.map { "voted for peer \($0)" } ?? "has not voted"
            results.append("starts again in term \(state.disk.state.term), in which it \(vote)")
        }
        if action == .wipe { results.append("starts again") }
        if action == .proposal { results.append("appends \(state.node.log.last)") }
        // The node does not log most of its replies, but a reply can be the key step of a
        // counterexample.
        if results.isEmpty { results = messages.map { "sends peer \($0.to) its \($0.summary)" } }
        if let record = state.node.record {
            let halves = record.phase == .joint ? [record.ids, record.nextIDs] : [record.ids]
            results.append("counts " + halves.map { "\($0)" }.joined(separator: " and "))
        }
        return results.joined(separator: "; ")
    }
}

extension InFlightMessage {
    fileprivate var summary: String {
        switch content {
        case .rpc(let message, _): "\(message.name), term \(message.term)"
        case .record(let record): "record \(record.version.number), term \(record.version.term)"
        }
    }
}

extension Message {
    fileprivate var name: String {
        switch self {
        case .requestVote(let request): request.isPreVote ? "pre-vote request" : "vote request"
        case .requestVoteReply(let reply):
            "\(reply.isGranted ? "grant" : "refusal") of a \(reply.isPreVote ? "pre-vote" : "vote")"
        case .appendEntries: "heartbeat"
        case .appendEntriesReply: "answer to a heartbeat"
        case .probe(let probe): probe.release == nil ? "probe" : "probe with a release"
        case .probeReply(let reply):
            reply.release == nil ? "answer to a probe" : "answer to a probe with a release"
        case .timeoutNow: "order to take over"
        case .timeoutNowReply: "answer to an order to take over"
        }
    }
}

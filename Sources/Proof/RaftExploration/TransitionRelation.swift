/// Defines how one state of the whole cluster leads to the next, and checks the safety rules that
/// involve more than one peer.
struct TransitionRelation {
    let automaton: PeerAutomaton
    private let redundancy: MessageRedundancyAnalysis
    private let bounds: Explorer.Bounds

    init(_ automaton: PeerAutomaton, _ bounds: Explorer.Bounds) {
        self.automaton = automaton
        self.bounds = bounds
        redundancy = MessageRedundancyAnalysis(automaton)
    }

    /// The state of the cluster just after all peers have started for the first time.
    var initialState: ClusterState {
        let initialClasses = Array(automaton.minimization.classOfState.prefix(bounds.peers))
        var cluster = ClusterState(
            peerStates: initialClasses, messageClasses: automaton.receivers.count)
        sendAllReplies(in: &cluster)
        return cluster
    }

    /// Returns every move that any peer can make in the given cluster state.
    func enabledMoves(in cluster: ClusterState) -> [(peer: Int, move: PeerAutomaton.Move)] {
        cluster.peerStates.enumerated().flatMap { peer, state in
            automaton.moves[state].lazy.filter { isEnabled($0, in: cluster) }.map { (peer, $0) }
        }
    }

    /// Returns whether a move is possible in the given cluster state.
    ///
    /// A move that receives a message needs that message to be in the network. A crash or a lost
    /// disk must stay within the bounds.
    private func isEnabled(_ move: PeerAutomaton.Move, in cluster: ClusterState) -> Bool {
        if let trigger = move.receivedMessage { return cluster.containsMessage(trigger) }
        if move.isCrash { return cluster.crashes < bounds.crashes }
        return !move.isWipe || cluster.wipes < bounds.wipes
    }

    /// Returns the cluster state after one peer has made a move.
    ///
    /// The move may allow peers to send replies that do not change their own state. All such
    /// replies are added to the network too.
    func successor(after move: PeerAutomaton.Move, of peer: Int, in cluster: ClusterState)
        -> ClusterState
    {
        var cluster = cluster
        cluster.peerStates[peer] = move.edge.target
        if move.isCrash { cluster.crashes += 1 }
        if move.isWipe { cluster.wipes += 1 }
        removeRedundantMessages(to: peer, in: &cluster)
        for message in move.edge.messages { _ = send(message, in: &cluster) }
        sendAllReplies(in: &cluster)
        return cluster
    }

    /// Returns the safety rules that a move breaks in the given cluster state.
    ///
    /// A move can break a rule that concerns only its own peer, create a second leader in a term,
    /// or contradict a committed entry or a release.
    ///
    /// The simulator's checkers cannot be used here, because they keep one growing record of the
    /// past. In the explorer, the past is part of each of millions of states, so it must fit into a
    /// few bits. The same rules are therefore checked against `ClusterState.leaders` and
    /// `ClusterState.committed`.
    func violations(of move: PeerAutomaton.Move, of peer: Int, in cluster: ClusterState) -> [String]
    {
        let view = automaton.safetySummaries[move.edge.target]
        let broken =
            move.edge.violations + committedEntryViolations(of: view, in: cluster)
            + releaseViolations(of: view, in: cluster)
        guard view.isLeader, let other = cluster.leader(of: view.term), other != view.voterIndex
        else {
            return broken
        }
        let earlierLeaderID = min(other + 1, bounds.peers)
        return broken + [
            "peer \(peer + 1) leads term \(view.term), which peer \(earlierLeaderID) has led"
        ]
    }

    /// Checks that no peer leads a term while another peer knows of a release of that term.
    private func releaseViolations(of view: PeerState.SafetySummary, in cluster: ClusterState)
        -> [String]
    {
        guard bounds.releasesLeases, view.isLeader || view.isTermReleased else { return [] }
        let isContradicted = cluster.peerStates.contains { state in
            let other = automaton.safetySummaries[state]
            return other.peerIndex != view.peerIndex && other.term == view.term
                && (view.isLeader ? other.isTermReleased : other.isLeader)
        }
        return isContradicted ? ["term \(view.term) has a leader, although it is released"] : []
    }

    /// Checks a peer against the State Machine Safety and Leader Completeness properties (Figure
    /// 3).
    ///
    /// The peer must not commit an entry that conflicts with a committed entry. If the peer is a
    /// leader, it must have every entry that was committed in an earlier term.
    private func committedEntryViolations(
        of view: PeerState.SafetySummary, in cluster: ClusterState
    )
        -> [String]
    {
        guard cluster.committed != 0 else { return [] }
        return (1...ClusterState.maxEntries).compactMap { index in
            guard let entry = cluster.committedEntryTerms(at: index),
                view.entryTerms.dropFirst(index - 1).first != entry.term
            else { return nil }
            let lost = "entry \(index) of term \(entry.term), which is committed"
            if index <= view.commitIndex {
                return "peer \(view.peerIndex + 1) commits an entry that differs from \(lost)"
            }
            guard view.isLeader, view.term > entry.leader else { return nil }
            return "peer \(view.peerIndex + 1) leads term \(view.term) without \(lost)"
        }
    }

    /// Records the committed entries and the current leaders in the cluster state, for later safety
    /// checks.
    ///
    /// The leader of a term is forgotten once every peer has moved past that term, because no other
    /// peer can win the term any more.
    func recordLeadersAndCommits(in cluster: inout ClusterState) {
        let views = cluster.peerStates.map { automaton.safetySummaries[$0] }
        for view in views {
            for index in 0..<view.commitIndex {
                cluster.recordCommit(
                    at: index + 1, entryTerm: view.entryTerms[index], leaderTerm: view.term)
            }
            if view.isLeader { cluster.setLeader(of: view.term, to: view.voterIndex) }
        }
        let oldest = views.lazy.map(\.term).min() ?? 0
        for term in 1..<max(1, oldest) { cluster.setLeader(of: term, to: nil) }
    }

    /// Returns the message that stands in for `message` while its receiver is in the given state.
    ///
    /// The search keeps only one of several messages with the same effect. The result is `nil` if
    /// `message` can never have an effect again.
    func representative(of message: Int, receiverState state: Int) -> Int? {
        let replacement = redundancy.representatives[state][message]
        return replacement == MessageRedundancyAnalysis.dropped ? nil : replacement
    }

    /// Returns the message that stands in for `message` in the given cluster state.
    ///
    /// The search keeps only one of several messages with the same effect. The result is `nil` if
    /// `message` can never have an effect again.
    func representative(of message: Int, in cluster: ClusterState) -> Int? {
        representative(of: message, receiverState: cluster.peerStates[automaton.receivers[message]])
    }

    /// Adds a message to the network, and returns whether the network has changed.
    ///
    /// Nothing is added if the message can have no effect, or if an equivalent message is already
    /// there.
    private func send(_ message: Int, in cluster: inout ClusterState) -> Bool {
        representative(of: message, in: cluster).map { cluster.insertMessage($0) } ?? false
    }

    /// Prunes the messages that are addressed to a peer, after the peer's state has changed.
    ///
    /// Messages that can no longer have an effect are removed, and those that have become
    /// equivalent are merged.
    private func removeRedundantMessages(to peer: Int, in cluster: inout ClusterState) {
        let replacements = redundancy.representatives[cluster.peerStates[peer]]
        var changes: [(Int, Int)] = []
        cluster.forEachMessage { message in
            if replacements[message] != message { changes.append((message, replacements[message])) }
        }
        for (message, other) in changes {
            cluster.removeMessage(message)
            if other != MessageRedundancyAnalysis.dropped { _ = cluster.insertMessage(other) }
        }
    }

    /// Adds to the network all replies that peers can send without changing their own state.
    ///
    /// It then records the current leaders and committed entries.
    ///
    /// Sending the replies all at once keeps the state space small. Suppose that peers 2 and 3 can
    /// each refuse an old vote request from peer 1. As separate moves, the refusals would produce
    /// four cluster states, one for each subset of the two. Sending both at once produces a single
    /// state. This rules out no behaviour, because a message in the network does not have to
    /// arrive.
    private func sendAllReplies(in cluster: inout ClusterState) {
        var isComplete = false
        while !isComplete {
            isComplete = true
            for state in cluster.peerStates {
                for reply in automaton.replies[state] where isEnabled(reply, in: cluster) {
                    for message in reply.edge.messages where send(message, in: &cluster) {
                        isComplete = false
                    }
                }
            }
        }
        recordLeadersAndCommits(in: &cluster)
    }
}

/// Defines how one state of the whole cluster leads to the next, and checks the safety rules that
/// involve more than one peer.
struct TransitionRelation {
    let automaton: Automaton
    private let subsumption: MessageSubsumption
    private let bounds: Explorer.Bounds

    init(_ automaton: Automaton, _ bounds: Explorer.Bounds) {
        self.automaton = automaton
        self.bounds = bounds
        subsumption = MessageSubsumption(automaton)
    }

    /// The state of the cluster just after all peers have started for the first time.
    var initial: Cluster {
        let initialClasses = Array(automaton.minimization.states.prefix(bounds.peers))
        var cluster = Cluster(states: initialClasses, messageClasses: automaton.receiver.count)
        giveReplies(&cluster)
        return cluster
    }

    /// Returns every move that any peer can make in the given cluster state.
    func moves(in cluster: Cluster) -> [(peer: Int, move: Automaton.Move)] {
        cluster.states.enumerated().flatMap { peer, state in
            automaton.moves[state].lazy.filter { allows($0, in: cluster) }.map { (peer, $0) }
        }
    }

    /// Returns whether a move is possible in the given cluster state.
    ///
    /// A move that receives a message needs that message to be in the network. A crash or a lost
    /// disk must stay within the bounds.
    private func allows(_ move: Automaton.Move, in cluster: Cluster) -> Bool {
        if let trigger = move.trigger { return cluster.has(trigger) }
        if move.isCrash { return cluster.crashes < bounds.crashes }
        return !move.isWipe || cluster.wipes < bounds.wipes
    }

    /// Returns the cluster state that results when one peer makes a move, and all peers then send
    /// every reply that does not change their own state.
    func after(_ move: Automaton.Move, of peer: Int, in cluster: Cluster) -> Cluster {
        var cluster = cluster
        cluster.states[peer] = move.edge.target
        if move.isCrash { cluster.crashes += 1 }
        if move.isWipe { cluster.wipes += 1 }
        forget(for: peer, in: &cluster)
        for message in move.edge.messages { _ = send(message, in: &cluster) }
        giveReplies(&cluster)
        return cluster
    }

    /// Returns the safety rules that a move breaks in the given cluster state.
    ///
    /// A move can break a rule that concerns only its own peer, create a second leader in a term,
    /// or contradict a committed entry.
    ///
    /// The simulator's checkers cannot be used here, because they keep one growing record of the
    /// past. In the explorer, the past is part of each of millions of states, so it must fit into a
    /// few bits. The same rules are therefore checked against `ClusterState.leaders` and
    /// `ClusterState.committed`.
    func violations(of move: Automaton.Move, of peer: Int, in cluster: Cluster) -> [String] {
        let view = automaton.views[move.edge.target]
        let broken = move.edge.violations + lostEntries(of: view, in: cluster)
        guard view.leads, let other = cluster.leader(of: view.term), other != view.voterIndex else {
            return broken
        }
        let earlierLeaderID = min(other + 1, bounds.peers)
        return broken + [
            "peer \(peer + 1) leads term \(view.term), which peer \(earlierLeaderID) has led"
        ]
    }

    /// Checks a peer against the State Machine Safety and Leader Completeness properties (Figure
    /// 3).
    ///
    /// The peer must not commit an entry that conflicts with a committed entry. If it leads a later
    /// term than the one in which an entry was committed, it must have that entry.
    private func lostEntries(of view: PeerState.View, in cluster: Cluster) -> [String] {
        guard cluster.committed != 0 else { return [] }
        return (1...Cluster.mostEntries).compactMap { index in
            guard let entry = cluster.committed(at: index),
                view.entryTerms.dropFirst(index - 1).first != entry.term
            else { return nil }
            let lost = "entry \(index) of term \(entry.term), which is committed"
            if index <= view.commitIndex {
                return "peer \(view.owner + 1) commits an entry that differs from \(lost)"
            }
            guard view.leads, view.term > entry.leader else { return nil }
            return "peer \(view.owner + 1) leads term \(view.term) without \(lost)"
        }
    }

    /// Records the committed entries and the current leaders in the cluster state, for later safety
    /// checks.
    ///
    /// The leader of a term is forgotten once every peer has moved past that term, because no other
    /// peer can win the term any more.
    func remember(_ cluster: inout Cluster) {
        let views = cluster.states.map { automaton.views[$0] }
        for view in views {
            for index in 0..<view.commitIndex {
                cluster.recordCommit(
                    at: index + 1, entryTerm: view.entryTerms[index], leaderTerm: view.term)
            }
            if view.leads { cluster.setLeader(of: view.term, to: view.voterIndex) }
        }
        let oldest = views.lazy.map(\.term).min() ?? 0
        for term in 1..<max(1, oldest) { cluster.setLeader(of: term, to: nil) }
    }

    /// Returns the message that stands for `message` when its receiver is in the given state class.
    ///
    /// The result is `nil` if the message can never have an effect again.
    func kept(_ message: Int, by state: Int) -> Int? {
        let replacement = subsumption.kept[state][message]
        return replacement == MessageSubsumption.nothing ? nil : replacement
    }

    /// Returns the message that stands for `message`, given the state of its receiver in the
    /// cluster.
    ///
    /// The result is `nil` if the message can never have an effect again.
    func kept(_ message: Int, in cluster: Cluster) -> Int? {
        kept(message, by: cluster.states[automaton.receiver[message]])
    }

    /// Adds a message, or the equivalent message that stands for it, to the network, and returns
    /// whether the network has changed.
    private func send(_ message: Int, in cluster: inout Cluster) -> Bool {
        kept(message, in: cluster).map { cluster.add($0) } ?? false
    }

    /// Removes the messages to a peer that can have no effect in its new state, and merges those
    /// that have become equivalent.
    private func forget(for peer: Int, in cluster: inout Cluster) {
        let replacements = subsumption.kept[cluster.states[peer]]
        var changes: [(Int, Int)] = []
        cluster.forEachMessage { message in
            if replacements[message] != message { changes.append((message, replacements[message])) }
        }
        for (message, other) in changes {
            cluster.remove(message)
            if other != MessageSubsumption.nothing { _ = cluster.add(other) }
        }
    }

    /// Sends every reply that leaves its sender's state unchanged, and then records the leaders and
    /// committed entries.
    ///
    /// Suppose that peers 2 and 3 are in term 2, and that each of them can refuse an old vote
    /// request from peer 1. As separate moves, the refusals would produce four cluster states, in
    /// which neither, either or both have been sent. Sending both at once produces a single state.
    /// This rules out no behaviour, because a message in the network does not have to arrive.
    private func giveReplies(_ cluster: inout Cluster) {
        var isComplete = false
        while !isComplete {
            isComplete = true
            for state in cluster.states {
                for reply in automaton.replies[state] where allows(reply, in: cluster) {
                    for message in reply.edge.messages where send(message, in: &cluster) {
                        isComplete = false
                    }
                }
            }
        }
        remember(&cluster)
    }
}

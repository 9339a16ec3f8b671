/// The transitions between cluster states.
struct TransitionRelation {
    let automaton: Automaton
    private let subsumption: MessageSubsumption
    private let bounds: Explorer.Bounds

    init(_ automaton: Automaton, _ bounds: Explorer.Bounds) {
        self.automaton = automaton
        self.bounds = bounds
        subsumption = MessageSubsumption(automaton)
    }

    /// The cluster at its start.
    var initial: Cluster {
        let states = Array(automaton.minimization.states.prefix(bounds.peers))
        var cluster = Cluster(states: states, messageClasses: automaton.receiver.count)
        giveReplies(&cluster)
        return cluster
    }

    /// The moves that can be made now.
    func moves(in cluster: Cluster) -> [(peer: Int, move: Automaton.Move)] {
        cluster.states.enumerated().flatMap { peer, state in
            automaton.moves[state].lazy.filter { allows($0, in: cluster) }.map { (peer, $0) }
        }
    }

    private func allows(_ move: Automaton.Move, in cluster: Cluster) -> Bool {
        if let trigger = move.trigger { return cluster.has(trigger) }
        if move.isCrash { return cluster.crashes < bounds.crashes }
        return !move.isWipe || cluster.wipes < bounds.wipes
    }

    /// The cluster after one peer's move, and after all replies that change no state.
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

    /// A move's violations: the peer's own, a second leader in a term, or lost committed
    /// entries.
    ///
    /// The simulator's checker keeps one growing history. Here the history is part of each of
    /// millions of states, so it must fit in a few bits. The same rules are therefore checked
    /// against `Cluster.leaders` and `Cluster.committed`.
    func violations(of move: Automaton.Move, of peer: Int, in cluster: Cluster) -> [String] {
        let view = automaton.views[move.edge.target]
        let broken = move.edge.violations + lostEntries(of: view, in: cluster)
        guard view.leads, let other = cluster.leader(of: view.term), other != view.machine else {
            return broken
        }
        let rival = min(other + 1, bounds.peers)
        return broken + ["peer \(peer + 1) leads term \(view.term), which peer \(rival) has led"]
    }

    /// Checks state machine safety and leader completeness (Figure 3).
    ///
    /// No peer commits a conflicting entry, and every later leader has all committed entries.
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

    /// Records the committed entries, and each term's leader while another peer could still win
    /// that term.
    func remember(_ cluster: inout Cluster) {
        let views = cluster.states.map { automaton.views[$0] }
        for view in views {
            for index in 0..<view.commitIndex {
                cluster.noteCommitted(index + 1, term: view.entryTerms[index], by: view.term)
            }
            if view.leads { cluster.setLeader(of: view.term, to: view.machine) }
        }
        let oldest = views.lazy.map(\.term).min() ?? 0
        for term in 1..<max(1, oldest) { cluster.setLeader(of: term, to: nil) }
    }

    /// The representative of a message for a peer in this state; `nil` if it is dropped.
    func kept(_ message: Int, by state: Int) -> Int? {
        let kept = subsumption.kept[state][message]
        return kept == MessageSubsumption.nothing ? nil : kept
    }

    /// The representative of a message for its receiver; `nil` if it is dropped.
    func kept(_ message: Int, in cluster: Cluster) -> Int? {
        kept(message, by: cluster.states[automaton.receiver[message]])
    }

    /// Sends a message's representative, and returns whether it is new.
    private func send(_ message: Int, in cluster: inout Cluster) -> Bool {
        kept(message, in: cluster).map { cluster.add($0) } ?? false
    }

    /// Drops the messages to a peer that have become redundant.
    private func forget(for peer: Int, in cluster: inout Cluster) {
        let kept = subsumption.kept[cluster.states[peer]]
        var changes: [(Int, Int)] = []
        cluster.forEachMessage { message in
            if kept[message] != message { changes.append((message, kept[message])) }
        }
        for (message, other) in changes {
            cluster.remove(message)
            if other != MessageSubsumption.nothing { _ = cluster.add(other) }
        }
    }

    /// Sends every reply that leaves its sender's state unchanged.
    ///
    /// An extra message rules out no behaviour, because it does not have to arrive.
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

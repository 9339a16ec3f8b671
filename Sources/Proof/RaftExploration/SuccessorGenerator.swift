import Raft

/// Applies actions to one peer, and enumerates their possible outcomes.
struct SuccessorGenerator {
    let membership: Membership
    let timing: Timing
    let timeAbstraction: TimeAbstraction
    private let bounds: Explorer.Bounds
    private let transition: Explorer.Transition

    init(_ bounds: Explorer.Bounds, _ transition: Explorer.Transition) {
        membership = Membership((1...bounds.peers).map { NodeID(UInt64($0)) })
        timing = Timing(isProbing: bounds.isProbing)
        timeAbstraction = TimeAbstraction(timing, isThorough: bounds.isThorough)
        self.bounds = bounds
        self.transition = transition
    }

    /// The peers before they have ever run.
    var newPeers: [PeerState] {
        let voter = DurableState(term: .zero, vote: nil, votingRights: .unlimited)
        return membership.members.map {
            start($0, Disk(state: bounds.startsFresh ? .empty : voter))
        }
    }

    /// The actions that need no message.
    func actions(of id: NodeID) -> [Action] {
        let others = membership.members.filter { $0 != id }
        return [.clock] + (bounds.crashes > 0 ? [.crash] : [])
            + (bounds.wipes > 0 ? [.wipe] : [])
            + (bounds.entries > 0 ? [.proposal] : [])
            + (bounds.takesSnapshots ? [.snapshot] : [])
            + (bounds.isProbing ? others.map { .refusal(by: $0) } : [])
            + (bounds.transfersLeadership ? others.map { .transfer(to: $0) } : [])
    }

    /// All outcomes of an action within the bounds, except no-ops.
    func outcomes(of action: Action, to state: PeerState, datedAs datings: [RaftNode]) -> [Outcome]
    {
        func steps(_ event: Event, answering request: InFlightMessage? = nil) -> [Outcome] {
            datings.compactMap { step(state, $0, event, answering: request) }
        }
        return switch action {
        case .clock: steps(.clockAdvanced)
        case .crash: [restart(state)]
        case .wipe: [wipe(state)]
        case .refusal(let peer): steps(.connectionRefused(by: peer))
        case .proposal: hasRoom(in: state.node) ? steps(.proposed(command: [])) : []
        case .snapshot: steps(.snapshotTaken(state.node.snapshotOfTerms))
        case .transfer(let peer): steps(.transferRequested(to: peer))
        case .receive(let message):
            timeAbstraction.sequences(of: message, to: state).flatMap {
                steps(
                    .received(message.content, from: message.from, sequence: $0), answering: message
                )
            }
        }
    }

    private func step(
        _ state: PeerState, _ dated: RaftNode, _ event: Event, answering request: InFlightMessage?
    ) -> Outcome? {
        var node = dated
        var disk = state.disk
        var observations: [Observation] = []
        var envelopes: [Envelope] = []
        var events = [event]
        while !events.isEmpty {
            let output = transition.handle(&node, events.removeFirst(), TimeAbstraction.now)
            observations += output.observations
            envelopes += output.requests
            envelopes +=
                output.release { change in
                    disk.write(change)
                    events.append(.persisted(change))
                }.replies
            // As its server does: a leader begins its term with an entry, if any log has one.
            if events.isEmpty, node.lacksOwnEntry, hasRoom(in: node) {
                events.append(.proposed(command: []))
            }
        }
        guard node.durable.term.number <= UInt64(bounds.terms) else { return nil }
        if envelopes.isEmpty, disk == state.disk, node == dated { return nil }
        var invariants = Invariants()
        invariants.check(from: dated, to: node, by: event, at: TimeAbstraction.now)
        invariants.check(node)
        for envelope in envelopes { invariants.check(envelope, from: node) }
        var outcome = Outcome(
            state: PeerState(
                node: timeAbstraction.undated(node), disk: disk, incarnation: state.incarnation),
            messages: envelopes.map {
                InFlightMessage(
                    from: node.id, to: $0.to, content: $0.message.undated,
                    incarnation: $0.message.isReply ? request?.incarnation ?? 0 : state.incarnation)
            },
            observations: observations, violations: invariants.broken)
        keepVote(of: state, &outcome)
        return outcome
    }

    private func hasRoom(in node: RaftNode) -> Bool {
        node.log.last.index.number < UInt64(bounds.entries)
    }

    private func start(_ id: NodeID, _ disk: Disk) -> PeerState {
        let node = transition.start(
            id, membership, timing, disk.state, disk.log, disk.snapshot, TimeAbstraction.now)
        return PeerState(node: timeAbstraction.undated(node), disk: disk)
    }

    private func restart(_ state: PeerState) -> Outcome {
        var outcome = Outcome(
            state: start(state.node.id, state.disk),
            messages: will(of: state) + unsavedCandidacy(of: state))
        outcome.state.incarnation = state.incarnation
        keepVote(of: state, &outcome)
        return outcome
    }

    /// Restarts a peer with an empty disk.
    ///
    /// Only a lost vote for another peer matters, because the peer's own candidacy ends with
    /// its process.
    private func wipe(_ state: PeerState) -> Outcome {
        var outcome = Outcome(
            state: start(state.node.id, Disk()),
            messages: will(of: state) + unsavedCandidacy(of: state))
        outcome.state.incarnation = min(state.incarnation + 1, bounds.wipes)
        let durable = state.node.durable
        // A vote does not count if its candidate crashed before saving its own vote, and the
        // explorer cannot tell which votes those are.
        if let vote = durable.vote, vote != state.node.id, bounds.crashes == 0 {
            outcome.state.forgottenVote = Vote(term: durable.term, candidate: vote)
        }
        return outcome
    }

    /// The takeover orders that a dead leader's guard can send.
    ///
    /// Like any message, each can arrive at any time, repeatedly, or never.
    private func will(of state: PeerState) -> [InFlightMessage] {
        let node = state.node
        guard node.isLeader else { return [] }
        let order = TimeoutNow(term: node.durable.term, leader: node.id, lease: nil)
        return node.others.map {
            InFlightMessage(
                from: node.id, to: $0, content: .timeoutNow(order), incarnation: state.incarnation)
        }
    }

    /// The vote requests of a peer that dies while saving its vote for itself.
    ///
    /// This can happen to a follower at any time, with or without a takeover order.
    private func unsavedCandidacy(of state: PeerState) -> [InFlightMessage] {
        let node = state.node
        guard !node.isLeader, node.mayVoteForItself,
            node.durable.term.number < UInt64(bounds.terms)
        else { return [] }
        return node.others.flatMap { peer in
            [false, true].map { isTransfer in
                let request = RequestVote(
                    term: node.durable.term.next, candidate: node.id, lastLog: node.log.last,
                    isLeadershipTransfer: isTransfer)
                return InFlightMessage(
                    from: node.id, to: peer, content: .requestVote(request),
                    incarnation: state.incarnation)
            }
        }
    }

    /// Remembers a vote for as long as its term lasts, whatever the node and its disk do with it.
    private func keepVote(of old: PeerState, _ outcome: inout Outcome) {
        let (before, after) = (old.node.durable, outcome.state.node.durable)
        if after.term < before.term {
            outcome.violations.append("the term decreases from \(before.term) to \(after.term)")
        }
        let own = before.vote.map { Vote(term: before.term, candidate: $0) }
        guard let cast = old.forgottenVote ?? own, after.term <= cast.term else { return }
        if after.term == cast.term, let vote = after.vote {
            if vote == cast.candidate { return }
            outcome.violations.append(
                "votes for peer \(vote) in term \(cast.term), after peer \(cast.candidate)")
        }
        outcome.state.forgottenVote = cast
    }
}

extension Message {
    /// The message without its cause and its round trip, which the receiver's state leaves out too.
    fileprivate var undated: Message {
        guard case .appendEntries(let request) = self else { return self }
        return .appendEntries(
            AppendEntries(
                term: request.term, leader: request.leader, previous: request.previous,
                entries: request.entries, commit: request.commit, snapshot: request.snapshot))
    }
}

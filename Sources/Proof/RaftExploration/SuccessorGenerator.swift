import Raft
import RaftWire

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
        membership.members.map { startAnew($0, isEmpty: bounds.startsFresh, incarnation: 0) }
    }

    private var lastPeer: NodeID { NodeID(UInt64(bounds.peers)) }

    /// The actions that need no message.
    func actions(of id: NodeID) -> [Action] {
        let others = membership.members.filter { $0 != id }
        let mayBeWiped = bounds.wipes > 0 && (bounds.replacement == nil || id == lastPeer)
        let choices: [(isOn: Bool, actions: [Action])] = [
            (bounds.crashes > 0, [.crash]), (mayBeWiped, [.wipe]),
            (bounds.entries > 0, [.proposal]),
            (bounds.takesSnapshots, [.snapshot]), (bounds.replacement != nil, [.write]),
            (bounds.isProbing, others.map { .refusal(by: $0) }),
            (bounds.transfersLeadership, others.map { .transfer(to: $0) }),
        ]
        return [.clock] + choices.filter(\.isOn).flatMap(\.actions)
    }

    /// All outcomes of an action within the bounds, except no-ops.
    func outcomes(of action: Action, to state: PeerState, datedAs datings: [RaftNode]) -> [Outcome]
    {
        func steps(_ input: Input, answering request: InFlightMessage? = nil) -> [Outcome] {
            datings.compactMap { step(state, $0, input, answering: request) }
        }
        switch action {
        case .clock: return steps(.event(.clockAdvanced))
        case .crash: return [restart(state)]
        case .wipe: return [wipe(state)]
        case .refusal(let peer): return steps(.event(.connectionRefused(by: peer)))
        case .proposal: return hasRoom(in: state.node) ? steps(.event(.proposed(command: []))) : []
        case .snapshot: return steps(.event(.snapshotTaken(state.node.snapshotOfTerms)))
        case .transfer(let peer): return steps(.event(.transferRequested(to: peer)))
        case .write:
            guard let record = state.node.record, let replacement = bounds.replacement else {
                return []
            }
            return replacement.records(after: record, last: lastPeer).flatMap {
                steps(.order(.write($0)))
            }
        case .receive(let message):
            switch message.content {
            case .record(let record): return steps(.order(.take(record)))
            case .rpc(let rpc, let standing):
                return timeAbstraction.sequences(of: message, to: state).flatMap {
                    let event = Event.received(rpc, from: message.from, sequence: $0)
                    return steps(.event(event, standing), answering: message)
                }
            }
        }
    }

    private enum Input {
        case event(Event, Standing? = nil)
        case order(Reconfiguration)
    }

    private func give(_ input: Input, to node: inout RaftNode) -> Output {
        let now = TimeAbstraction.now
        return switch input {
        case .event(.received(let message, let peer, let sequence), let standing?):
            transition.receive(&node, message, peer, standing, sequence, now)
        case .event(let event, _): transition.handle(&node, event, now)
        case .order(let order): transition.reconfigure(&node, order, now)
        }
    }

    private func step(
        _ state: PeerState, _ dated: RaftNode, _ input: Input, answering request: InFlightMessage?
    ) -> Outcome? {
        var node = dated
        var disk = state.disk
        var observations: [Observation] = []
        var envelopes: [Envelope] = []
        var inputs = [input]
        while !inputs.isEmpty {
            let output = give(inputs.removeFirst(), to: &node)
            observations += output.observations
            envelopes += output.requests
            envelopes +=
                output.release { change in
                    disk.write(change)
                    inputs.append(.event(.persisted(change)))
                }.replies
            if inputs.isEmpty, !node.isRecordSaved, let record = node.record {
                disk.record = record
                inputs.append(.order(.saved(record)))
            }
            // As its server does: a leader begins its term with an entry, if any log has one.
            if inputs.isEmpty, node.lacksOwnEntry, hasRoom(in: node) {
                inputs.append(.event(.proposed(command: [])))
            }
        }
        guard node.durable.term.number <= UInt64(bounds.terms) else { return nil }
        if envelopes.isEmpty, disk == state.disk, node == dated { return nil }
        var invariants = Invariants()
        if case .event(let event, _) = input {
            invariants.check(from: dated, to: node, by: event, at: TimeAbstraction.now)
        }
        invariants.check(node)
        for envelope in envelopes { invariants.check(envelope, from: node) }
        var outcome = Outcome(
            state: PeerState(
                node: timeAbstraction.undated(node), disk: disk, incarnation: state.incarnation),
            messages: envelopes.map {
                InFlightMessage(
                    $0.message, from: node, to: $0.to,
                    incarnation: $0.message.isReply ? request?.incarnation ?? 0 : state.incarnation)
            },
            observations: observations, violations: invariants.broken)
        // The writer's copy may arrive at any time, so it stands for those that others pass on.
        if case .order(.write) = input, let record = node.record {
            outcome.messages += membership.members.filter { $0 != node.id }.map {
                InFlightMessage(from: node.id, to: $0, content: .record(record), incarnation: 0)
            }
        }
        keepVote(of: state, &outcome)
        return outcome
    }

    private func hasRoom(in node: RaftNode) -> Bool {
        node.log.last.index.number < UInt64(bounds.entries)
    }

    private func start(_ id: NodeID, _ disk: Disk, incarnation: Int) -> PeerState {
        var chance = Explorer.ConstantChance()
        let now = TimeAbstraction.now
        let node =
            disk.record == nil
            ? transition.start(id, membership, timing, disk.state, disk.log, disk.snapshot, now)
            : RaftNode(
                id, disk: Explorer.Replacement.disk(of: id, incarnation: incarnation),
                file: membership, record: disk.record, timing: timing, limits: Limits.replication,
                restoring: disk.state, log: disk.log, snapshot: disk.snapshot, at: now,
                using: &chance)
        return PeerState(node: timeAbstraction.undated(node), disk: disk, incarnation: incarnation)
    }

    /// Starts a peer on a new disk; with a record, it has saved the first one and heard the others.
    private func startAnew(_ id: NodeID, isEmpty: Bool, incarnation: Int) -> PeerState {
        let voter = DurableState(term: .zero, vote: nil, votingRights: .unlimited)
        guard let record = bounds.replacement?.firstRecord(among: membership.members) else {
            return start(id, Disk(state: isEmpty ? .empty : voter), incarnation: incarnation)
        }
        var state = start(id, Disk(state: voter, record: record), incarnation: incarnation)
        for peer in membership.members where peer != id {
            let disk = Explorer.Replacement.disk(of: peer, incarnation: 0)
            _ = give(.order(.met(peer, disk: disk)), to: &state.node)
        }
        return state
    }

    private func restart(_ state: PeerState) -> Outcome {
        var outcome = Outcome(
            state: start(state.node.id, state.disk, incarnation: state.incarnation),
            messages: will(of: state) + unsavedCandidacy(of: state))
        keepVote(of: state, &outcome)
        return outcome
    }

    /// Restarts a peer with an empty disk.
    ///
    /// Only a lost vote for another peer matters, because the peer's own candidacy ends with
    /// its process.
    private func wipe(_ state: PeerState) -> Outcome {
        let incarnation = min(state.incarnation + 1, bounds.wipes)
        var outcome = Outcome(
            state: startAnew(state.node.id, isEmpty: true, incarnation: incarnation),
            messages: will(of: state) + unsavedCandidacy(of: state))
        // With a record, a vote belongs to a disk.
        guard bounds.replacement == nil else { return outcome }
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
            InFlightMessage(.timeoutNow(order), from: node, to: $0, incarnation: state.incarnation)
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
                    .requestVote(request), from: node, to: peer, incarnation: state.incarnation)
            }
        }
    }

    /// Remembers a vote for as long as its term lasts, whatever the node and its disk do with it.
    private func keepVote(of old: PeerState, _ outcome: inout Outcome) {
        let before = old.node.durable
        let after = outcome.state.node.durable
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

extension InFlightMessage {
    /// An AppendEntries loses its cause and its round trip, which the receiver's state leaves out
    /// too, and the version of the record, as on the wire.
    fileprivate init(_ message: Message, from node: RaftNode, to peer: NodeID, incarnation: Int) {
        var message = message
        var standing = node.standing
        if case .appendEntries(let request) = message {
            standing?.version = nil
            message = .appendEntries(
                AppendEntries(
                    term: request.term, leader: request.leader, previous: request.previous,
                    entries: request.entries, commit: request.commit, snapshot: request.snapshot))
        }
        self.init(
            from: node.id, to: peer, content: .rpc(message, standing), incarnation: incarnation)
    }
}

import Raft
import RaftWire

/// Runs the real `RaftNode` to find every possible outcome of an action on a single peer.
///
/// This type plays the part of the server around the node. It saves each change at once, collects
/// the messages that the node sends, and checks the rules that concern only one peer.
struct SuccessorGenerator {
    let membership: Membership
    let timing: Timing
    let timeAbstraction: TimeAbstraction
    private let bounds: Explorer.Bounds
    private let implementation: Explorer.NodeImplementation

    init(_ bounds: Explorer.Bounds, _ implementation: Explorer.NodeImplementation) {
        membership = Membership((1...bounds.peers).map { NodeID(UInt64($0)) })
        timing = Timing(isProbing: bounds.isProbing)
        timeAbstraction = TimeAbstraction(timing, isThorough: bounds.isThorough)
        self.bounds = bounds
        self.implementation = implementation
    }

    /// The state of each peer when it starts for the first time.
    var initialPeerStates: [PeerState] {
        membership.members.map {
            startOnNewDisk($0, isEmpty: bounds.startsWithEmptyDisks, incarnation: 0)
        }
    }

    private var lastPeer: NodeID { NodeID(UInt64(bounds.peers)) }

    /// Returns the actions that can happen to a peer without the arrival of a message, such as a
    /// timeout or a crash.
    func spontaneousActions(of id: NodeID) -> [PeerAction] {
        let others = membership.members.filter { $0 != id }
        let isEligibleForWipe = bounds.membershipScenario == nil || id == lastPeer
        let mayBeWiped = bounds.wipes > 0 && isEligibleForWipe
        let choices: [(isOn: Bool, actions: [PeerAction])] = [
            (bounds.crashes > 0, [.crash]), (mayBeWiped, [.wipe]),
            (bounds.entries > 0, [.proposal]),
            (bounds.takesSnapshots, [.snapshot]),
            (bounds.membershipScenario != nil, [.writeRecord]),
            (bounds.isProbing, others.map { .connectionRefused(by: $0) }),
            (bounds.transfersLeadership, others.map { .transfer(to: $0) }),
        ]
        return [.clockAdvance] + choices.filter(\.isOn).flatMap(\.actions)
    }

    /// Returns every outcome that an action can have on a peer.
    ///
    /// Outcomes that change nothing or exceed the bounds are left out.
    ///
    /// The outcome can depend on the peer's timers, but `state` holds no times. The action is
    /// therefore applied to each of the `variants`, which are copies of the peer's node with
    /// different times filled in (see `TimeAbstraction`).
    func outcomes(of action: PeerAction, in state: PeerState, timingVariants variants: [RaftNode])
        -> [StepOutcome]
    {
        func stepOutcomes(_ input: NodeInput, answering request: InFlightMessage? = nil)
            -> [StepOutcome]
        {
            let nodes = addingReleaseVariants(to: variants, for: input)
            return outcomes(of: input, in: state, timedNodes: nodes.span, answering: request)
        }
        switch action {
        case .clockAdvance:
            // As time passes, a leader's lease can run out and interrupt its work.
            let mayBeInterrupted = bounds.releasesLeases && state.node.isLeader
            return stepOutcomes(.event(.clockAdvanced))
                + (mayBeInterrupted ? stepOutcomes(.workInterruption) : [])
        case .crash: return [restart(state)]
        case .wipe: return [wipe(state)]
        case .connectionRefused(let peer): return stepOutcomes(.event(.connectionRefused(by: peer)))
        case .proposal:
            return hasRoomForEntry(in: state.node)
                ? stepOutcomes(.event(.proposed(command: []))) : []
        case .snapshot: return stepOutcomes(.event(.snapshotTaken(state.node.snapshotOfTerms)))
        case .transfer(let peer): return stepOutcomes(.event(.transferRequested(to: peer)))
        case .writeRecord:
            guard let record = state.node.record, let replacement = bounds.membershipScenario else {
                return []
            }
            return replacement.nextMembershipRecords(after: record, lastPeer: lastPeer).flatMap {
                stepOutcomes(.reconfiguration(.write($0)))
            }
        case .receive(let message):
            switch message.content {
            case .record(let record): return stepOutcomes(.reconfiguration(.adopt(record)))
            case .rpc(let rpc, let membershipHeader):
                return timeAbstraction.sequenceNumbersToTry(for: message, to: state).flatMap {
                    let event = Event.received(rpc, from: message.from, sequence: $0)
                    return stepOutcomes(.event(event, membershipHeader), answering: message)
                }
            }
        }
    }

    /// An input to a `RaftNode`: an ordinary event, a request that concerns the membership, or an
    /// interruption of the leader's work.
    private enum NodeInput {
        case event(Event, MembershipHeader? = nil)
        case reconfiguration(Reconfiguration)
        case workInterruption
    }

    private func addingReleaseVariants(to nodes: [RaftNode], for input: NodeInput) -> [RaftNode] {
        guard bounds.releasesLeases else { return nodes }
        let now = TimeAbstraction.now
        return switch input {
        case .event(.clockAdvanced, _), .workInterruption:
            nodes.flatMap { $0.workVariants(at: now, future: TimeAbstraction.nearFuture) }
        case .event(.received(let message, _, _), _):
            nodes.flatMap { $0.releaseVariants(receiving: message, at: now) }
        case .event, .reconfiguration: nodes
        }
    }

    /// Passes an input to the matching entry point of the algorithm that is being explored.
    private func deliver(_ input: NodeInput, to node: inout RaftNode) -> Output {
        let now = TimeAbstraction.now
        var generator = Explorer.ConstantGenerator()
        return switch input {
        case .event(.received(let message, let peer, let sequence), let membershipHeader?):
            implementation.receive(&node, message, peer, membershipHeader, sequence, now)
        case .event(let event, _): implementation.handle(&node, event, now)
        case .reconfiguration(let request): implementation.reconfigure(&node, request, now)
        case .workInterruption:
            node.handleWorkInterruption(in: node.durable.term, at: now, using: &generator)
        }
    }

    /// What a step does besides changing the node.
    private struct StepEffects {
        var disk: PeerDisk
        var observations: [Observation] = []
        var envelopes: [Envelope] = []
    }

    /// Delivers an input to each of `timedNodes`, which are copies of `state.node` with concrete
    /// times filled in.
    ///
    /// A step is left out if it changes nothing, or if it leads to a term beyond the bounds.
    ///
    /// The explorer spends most of its time here, so the loop copies each node only once.
    private func outcomes(
        of input: NodeInput, in state: PeerState, timedNodes: Span<RaftNode>,
        answering request: InFlightMessage?
    ) -> [StepOutcome] {
        var outcomes: [StepOutcome] = []
        for index in timedNodes.indices {
            var node = timedNodes[index]
            var effects = StepEffects(disk: state.disk)
            runNodeStep(input, on: &node, &effects)
            guard node.durable.term.number <= UInt64(bounds.terms) else { continue }
            if effects.envelopes.isEmpty, effects.disk == state.disk, node == timedNodes[index] {
                continue
            }
            outcomes.append(
                checkedOutcome(
                    of: input, in: state, from: timedNodes[index], to: node, effects,
                    answering: request))
        }
        return outcomes
    }

    /// Delivers an input to a node, and then whatever the server would deliver in response.
    private func runNodeStep(
        _ input: NodeInput, on node: inout RaftNode, _ effects: inout StepEffects
    ) {
        let output = deliver(input, to: &node)
        var savedChange: DurableChange?
        effects.observations += output.observations
        effects.envelopes += output.requests
        effects.envelopes += output.release { savedChange = $0 }.replies
        if let savedChange {
            effects.disk.write(savedChange)
            runNodeStep(.event(.persisted(savedChange)), on: &node, &effects)
        } else if !node.isRecordSaved, let record = node.record {
            effects.disk.record = record
            runNodeStep(.reconfiguration(.saved(record)), on: &node, &effects)
        } else if node.lacksOwnEntry, hasRoomForEntry(in: node) {
            // Like the real server, make a new leader begin its term with an entry of its own,
            // unless all logs are empty.
            runNodeStep(.event(.proposed(command: [])), on: &node, &effects)
        }
    }

    /// Checks the invariants of a step, and returns its outcome without times.
    private func checkedOutcome(
        of input: NodeInput, in state: PeerState, from timedNode: RaftNode, to node: RaftNode,
        _ effects: StepEffects, answering request: InFlightMessage?
    ) -> StepOutcome {
        var invariants = Invariants()
        switch input {
        case .event(let event, _):
            invariants.check(from: timedNode, to: node, by: event, at: TimeAbstraction.now)
        case .workInterruption:
            invariants.checkWorkInterruption(from: timedNode, to: node, at: TimeAbstraction.now)
        case .reconfiguration: break
        }
        invariants.check(node)
        for envelope in effects.envelopes { invariants.check(envelope, from: node) }
        var outcome = StepOutcome(
            state: PeerState(
                node: timeAbstraction.erasingTimes(of: node), disk: effects.disk,
                incarnation: state.incarnation),
            messages: effects.envelopes.map {
                InFlightMessage(
                    $0.message, from: node, to: $0.to,
                    incarnation: $0.message.isReply ? request?.incarnation ?? 0 : state.incarnation)
            },
            observations: effects.observations, violations: invariants.broken)
        // Real peers also forward records to each other. The writer's own message can arrive at any
        // time, so it stands in for the forwarded copies.
        if case .reconfiguration(.write) = input, let record = node.record {
            outcome.messages += membership.members.filter { $0 != node.id }.map {
                InFlightMessage(from: node.id, to: $0, content: .record(record), incarnation: 0)
            }
        }
        checkTermAndVote(since: state, &outcome)
        return outcome
    }

    private func hasRoomForEntry(in node: RaftNode) -> Bool {
        node.log.last.index.number < UInt64(bounds.entries)
    }

    /// Returns the state of a peer that has just started from the given disk.
    private func startPeer(_ id: NodeID, from disk: PeerDisk, incarnation: Int) -> PeerState {
        var generator = Explorer.ConstantGenerator()
        let now = TimeAbstraction.now
        var node =
            disk.record == nil
            ? implementation.start(id, membership, timing, disk.state, disk.log, disk.snapshot, now)
            : RaftNode(
                id, disk: Explorer.MembershipScenario.diskID(of: id, incarnation: incarnation),
                file: membership, record: disk.record, timing: timing, limits: Limits.replication,
                restoring: disk.state, log: disk.log, snapshot: disk.snapshot, at: now,
                using: &generator)
        if bounds.releasesLeases { node.report(.work(.ended)) }
        return PeerState(
            node: timeAbstraction.erasingTimes(of: node), disk: disk, incarnation: incarnation)
    }

    /// Returns the state of a peer that has just started on a new disk.
    ///
    /// When a membership change is explored, the disk is not blank, but already holds the initial
    /// membership record. The peer then also knows the id of each other peer's first disk.
    private func startOnNewDisk(_ id: NodeID, isEmpty: Bool, incarnation: Int) -> PeerState {
        let voter = DurableState(term: .zero, vote: nil, votingRights: .unlimited)
        guard
            let record = bounds.membershipScenario?.initialMembershipRecord(
                among: membership.members)
        else {
            return startPeer(
                id, from: PeerDisk(state: isEmpty ? .empty : voter), incarnation: incarnation)
        }
        var state = startPeer(
            id, from: PeerDisk(state: voter, record: record), incarnation: incarnation)
        for peer in membership.members where peer != id {
            let diskID = Explorer.MembershipScenario.diskID(of: peer, incarnation: 0)
            _ = deliver(.reconfiguration(.diskObserved(peer, disk: diskID)), to: &state.node)
        }
        return state
    }

    /// Crashes a peer and restarts it from its disk.
    ///
    /// A crash can leave messages in the network, such as vote requests that were sent just before
    /// it. The outcome includes those messages.
    private func restart(_ state: PeerState) -> StepOutcome {
        var outcome = StepOutcome(
            state: startPeer(state.node.id, from: state.disk, incarnation: state.incarnation),
            messages: takeoverRequests(afterCrashOf: state)
                + voteRequestsSentBeforeSaving(by: state))
        checkTermAndVote(since: state, &outcome)
        return outcome
    }

    /// Crashes a peer and restarts it with an empty disk.
    ///
    /// If the peer had voted for another peer, the explorer remembers that vote in order to detect
    /// a second vote in the same term. A vote for itself does not matter, because the peer's
    /// candidacy ends with its process.
    private func wipe(_ state: PeerState) -> StepOutcome {
        let incarnation = min(state.incarnation + 1, bounds.wipes)
        var outcome = StepOutcome(
            state: startOnNewDisk(state.node.id, isEmpty: true, incarnation: incarnation),
            messages: takeoverRequests(afterCrashOf: state)
                + voteRequestsSentBeforeSaving(by: state))
        // With a membership record, a vote belongs to a disk, so the new disk is not bound by the
        // old disk's vote.
        guard bounds.membershipScenario == nil else { return outcome }
        let durable = state.node.durable
        // A vote does not count if its candidate crashed before saving its own vote. The explorer
        // cannot tell which votes those are, so it checks only when crashes are ruled out.
        if let vote = durable.vote, vote != state.node.id, bounds.crashes == 0 {
            outcome.state.forgottenVote = Vote(term: durable.term, candidate: vote)
        }
        return outcome
    }

    /// Returns the `TimeoutNow` messages that may be sent after a leader has crashed.
    ///
    /// A real leader has a helper process, the guard, which survives the crash. The guard sends
    /// these messages to ask another peer to take over. Like any other message, each of them can
    /// arrive at any time, several times, or never.
    private func takeoverRequests(afterCrashOf state: PeerState) -> [InFlightMessage] {
        let node = state.node
        guard node.isLeader else { return [] }
        let order = TimeoutNow(term: node.durable.term, leader: node.id, lease: nil)
        return node.others.map {
            InFlightMessage(.timeoutNow(order), from: node, to: $0, incarnation: state.incarnation)
        }
    }

    /// Returns the vote requests that a candidate may have sent just before a crash, while its own
    /// vote was still unsaved.
    ///
    /// A real candidate sends its requests while its disk is still writing. Suppose that peer 1 is
    /// in term 1, sends vote requests for term 2, and crashes before the write completes. It
    /// restarts in term 1, while peers 2 and 3 can still grant it their votes in term 2. The
    /// explorer crashes a peer only between steps, so it would never reach that state. It therefore
    /// adds the requests to the outcome of the crash.
    ///
    /// A follower can become a candidate at any time, either by itself or because a leader
    /// transfers leadership to it. The result contains the requests for both cases.
    private func voteRequestsSentBeforeSaving(by state: PeerState) -> [InFlightMessage] {
        let node = state.node
        guard !node.isLeader, node.mayStartElection,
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

    /// Checks that a step neither lowers the peer's term nor casts a second vote in the same term.
    ///
    /// The explorer remembers a vote for as long as its term lasts, even if the node and its disk
    /// forget it. Suppose that peer 2 votes for peer 1 in term 1, and that a bug keeps the vote
    /// from reaching the disk. After a crash, the vote exists only in `forgottenVote`. If peer 2
    /// then votes for peer 3 in term 1, that step looks harmless by itself, and only the remembered
    /// vote reveals the violation.
    private func checkTermAndVote(since old: PeerState, _ outcome: inout StepOutcome) {
        let before = old.node.durable
        let after = outcome.state.node.durable
        if after.term < before.term {
            outcome.violations.append("the term decreases from \(before.term) to \(after.term)")
        }
        let currentVote = before.vote.map { Vote(term: before.term, candidate: $0) }
        guard let earlierVote = old.forgottenVote ?? currentVote, after.term <= earlierVote.term
        else { return }
        if after.term == earlierVote.term, let vote = after.vote {
            if vote == earlierVote.candidate { return }
            outcome.violations.append(
                "votes for peer \(vote) in term \(earlierVote.term), after peer \(earlierVote.candidate)"
            )
        }
        outcome.state.forgottenVote = earlierVote
    }
}

extension InFlightMessage {
    /// Creates the in-flight form of a message that `node` sends to `peer`.
    ///
    /// Three fields are removed from an `AppendEntries` request. Two of them are the cause of the
    /// election and the round-trip time, which the explorer would erase from the receiver's state
    /// anyway. The third is the version of the membership record, which a real `AppendEntries`
    /// datagram does not carry either.
    fileprivate init(_ message: Message, from node: RaftNode, to peer: NodeID, incarnation: Int) {
        var message = message
        var membershipHeader = node.membershipHeader
        if case .appendEntries(let request) = message {
            membershipHeader?.version = nil
            message = .appendEntries(
                AppendEntries(
                    term: request.term, leader: request.leader, previous: request.previous,
                    entries: request.entries, commit: request.commit, snapshot: request.snapshot))
        }
        self.init(
            from: node.id, to: peer, content: .rpc(message, membershipHeader),
            incarnation: incarnation)
    }
}

internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftSafetyChecker

// These checks run after each step of a peer, and whenever a daemon or its command starts or ends.
extension SimulationChecker {
    /// Checks one step of a Raft node, including the messages that it sends and the entries that it
    /// commits.
    ///
    /// Replies that are still waiting for a disk write are checked too. `instant` is the time on
    /// the peer's own clock, and `now` is the true time.
    mutating func checkNodeStep(
        _ step: NodeStep, of index: Int, _ peers: SimulatedPeers, at instant: Instant,
        _ now: TrueTime
    ) -> [String] {
        let node = step.new
        let promises = step.output.release { _ in }
        var invariants = Invariants()
        invariants.check(node)
        switch step.cause {
        case .event(let event): invariants.check(from: step.old, to: node, by: event, at: instant)
        case .workInterruption:
            invariants.checkWorkInterruption(from: step.old, to: node, at: instant)
        case .reconfiguration: break
        }
        for request in step.output.requests { invariants.check(request, from: node) }
        var violations = preVotes.checkStep(step.cause, from: step.old, to: node)
        for reply in promises.replies {
            invariants.check(reply, from: node)
            if reply.message.grantsPreVote { preVotes.recordGrant(of: node.id, to: reply.to) }
        }
        if case .event(.willingness(let isWilling)) = step.cause {
            priorities.isDrained[index] = !isWilling
            priorities.reclaimedTerms[index] = nil
        }
        // A leader that begins to hand over gives its lease up.
        if case .event(.transferRequested) = step.cause, node.isLeader,
            node.lease(at: instant) == nil
        {
            leases.endLease(of: index, at: now)
        }
        if step.old.isLeader, node.currentRelease?.lease != nil {
            leases.recordRelease(of: index, in: node.durable.term, at: now)
            violations += commands.checkServiceStoppedBeforeHandOver(index)
        }
        if step.output.observations.contains(where: \.isAboutLeadership) {
            hooks[index].recordLeaderChange(
                to: node.leader, in: node.durable.term, isLeader: node.isLeader)
        }
        if node.isLeader, !step.old.isLeader {
            violations += checkNewLeader(node, index, peers[index].file)
        }
        if settings.changesMachines { priorities.membership = node.membership }
        violations +=
            priorities.checkWitnessOrDrainedPeerStaysPassive(of: node, index, at: instant)
            + step.proposalViolations
        violations += clusters[clusterIndex(ofMachine: index)].entries.checkAppliedEntries(
            promises.committed, by: index, node, after: promises.snapshot?.last)
        return invariants.broken + violations
    }

    /// Checks one step of a server, including the state of its node, the hooks that it requests and
    /// the lines that it logs.
    mutating func checkServerStep(
        _ inputs: [ServiceInput], _ output: ServiceOutput, of index: Int, _ peer: SimulatedPeer,
        at instant: Instant
    ) -> [String] {
        var violations = checkNodeChangesOnlyInItsSteps(peer.node, output, of: index)
        hooks[index].trackLeaderContact(of: peer.node, output.log, at: instant)
        violations += hooks[index].checkStep(inputs, output.actions)
        if settings.changesMachines { priorities.membership = peer.node.membership }
        for line in output.log {
            violations += priorities.checkPriorityHandOver(
                line, of: peer.node.id, index, at: instant)
        }
        violations += drains.checkSuccessorIsReady(peer.node, output.log, of: index, at: instant)
        violations += checkPostponedSupervision(of: peer.server, at: instant)
        violations += pauses.checkStep(
            inputs, output, of: index, peer.server.peer, settings, at: instant)
        for record in output.log where record.level == .warning && record.event == "recovered" {
            if record.message.contains("nothing is lost") {
                clusters[clusterIndex(ofMachine: index)].claimsNoLoss = true
            }
        }
        for record in output.log where record.level == .error {
            if record.event == "unencodable" { violations.append(record.message) }
            if settings.changesMachines, ["contradicted", "termLedTwice"].contains(record.event) {
                violations.append("it logs: \(record.message)")
            }
            if record.event == "guardFailed" { commands.lateCleanups.insert(index) }
        }
        return violations
    }

    /// Checks that a server's step has left the node as it was, unless it reports a step of the node.
    private mutating func checkNodeChangesOnlyInItsSteps(
        _ node: RaftNode, _ output: ServiceOutput, of index: Int
    ) -> [String] {
        defer { nodes[index] = node }
        let isRepaired = output.log.contains { $0.level == .warning && $0.event == "logReplaced" }
        guard output.steps.isEmpty, !isRepaired, var old = nodes[index] else { return [] }
        // The server updates the node's fitness and its recent runs without a node step, so those
        // changes are ignored.
        old.report(.fitness(node.host.fitness))
        if let runs = node.host.recentRuns { old.report(.recentRuns(runs)) }
        return old == node ? [] : ["it changes though nobody told it anything"]
    }

    /// Checks that a reload changes neither the term nor the leader, and does not stop the peer.
    func checkReload(_ steps: [NodeStep], _ log: [LogLine]) -> [String] {
        let isSame = steps.allSatisfy {
            $0.old.durable == $0.new.durable && $0.old.leader == $0.new.leader
        }
        guard !isSame || log.contains(where: { $0.event == "stopped" }) else { return [] }
        return ["it reads its files, and does not go on as before"]
    }

    /// Runs the checks that apply once a peer has saved a step's changes to its disk.
    ///
    /// A candidate's vote for itself counts from this moment. For a leader, this method compares
    /// the match indices with the followers' disks, and checks the lease.
    mutating func checkAfterSave(_ index: Int, _ peers: SimulatedPeers, at now: TrueTime)
        -> [String]
    {
        let state = peers[index].disk.state
        let node = peers[index].node
        let own = clusterIndex(ofMachine: index)
        let voter = NodeID(at: index)
        var violations =
            state.vote == node.id && state.term == node.durable.term
            ? clusters[own].elections.recordVote(for: voter, by: voter, in: state.term) : []
        guard node.isLeader else {
            leases.recordNoLease(index, at: now)
            return violations
        }
        for (other, match) in zip(node.others, node.matchIndices) where match > .zero {
            guard let follower = followerMachineIndex(of: other, leaderIndex: index, node, peers)
            else { continue }
            violations += clusters[own].entries.checkMatchIndex(
                match, of: other, by: node, peers[follower].disk.state, peers[follower].disk.log)
        }
        return violations + checkLease(of: index, peers, at: now)
    }

    /// Returns the index of the machine on which the follower `id` runs.
    ///
    /// Several machines can have the same peer id, so the id alone is not enough. This method looks
    /// up the follower's disk id in the leader's membership record, and finds the machine with that
    /// disk. The result is `nil` if the disk id is unknown, or if no machine in the leader's
    /// cluster has that disk.
    private func followerMachineIndex(
        of id: NodeID, leaderIndex index: Int, _ leader: RaftNode, _ peers: SimulatedPeers
    ) -> Int? {
        guard settings.changesMachines else { return id.index }
        guard let record = peers[index].disk.record, record.stamp == machines[index].recordStamp,
            !leader.membership.vacancies.contains(id), let disk = record[id]?.disk
        else { return nil }
        return peers.indices.first {
            peers[$0].disk.id == disk
                && clusterIndex(ofMachine: $0) == clusterIndex(ofMachine: index)
        }
    }

    /// Checks that a peer's current lease overlaps with no other lease.
    ///
    /// Leases rely on all peers having the same timing, so runs with different timings skip this
    /// check.
    mutating func checkLease(of index: Int, _ peers: SimulatedPeers, at now: TrueTime) -> [String] {
        settings.timings.isEmpty ? leases.checkCurrentLease(of: index, peers, at: now) : []
    }

    /// Checks a message that a peer is about to send.
    ///
    /// Among other things, the peer must already have saved everything that the message promises.
    mutating func checkOutgoingMessage(
        _ envelope: Envelope, from index: Int, _ peer: SimulatedPeer, at now: TrueTime
    ) -> [String] {
        let isSaved = peer.hasSavedStateRequired(by: envelope.message, to: envelope.to)
        var violations = isSaved ? [] : ["it sends what its disk has not: \(envelope.message)"]
        switch envelope.message {
        case .requestVoteReply(let reply) where envelope.message.grantsVote:
            violations += clusters[clusterIndex(ofMachine: index)].elections.recordVote(
                for: envelope.to, by: NodeID(at: index), in: reply.term)
        case .appendEntries(let request) where request.entries.isEmpty && request.snapshot == nil:
            violations += heartbeats.checkHeartbeat(from: index, to: envelope.to.index, at: now)
        case .timeoutNow(let order):
            let keepsLease = order.lease == nil && peer.server.peer.work.state == .stuck
            violations += commands.checkServiceStoppedBeforeHandOver(index, keepsLease: keepsLease)
            if peer.isCleaningUp, peer.server.peer.work.state != .stuck,
                !commands.lateCleanups.contains(index),
                peer.guardProcess?.logic.isRetryingCleanup != true
            {
                violations.append("it hands over while its cleanup runs")
            }
        default: break
        }
        return violations
    }

    /// Records that a daemon has died.
    ///
    /// If it was a candidate and had not yet saved its own vote, its candidacy is cancelled.
    mutating func recordCrash(of index: Int, _ peer: SimulatedPeer) {
        let node = peer.node
        guard node.durable.vote == node.id, peer.disk.state.term < node.durable.term else { return }
        clusters[clusterIndex(ofMachine: index)].elections.recordCrashBeforeSavingOwnVote(
            of: NodeID(at: index), in: node.durable.term)
    }

    /// Resets the checkers for a daemon that starts from its disk, and checks that its term has not
    /// decreased.
    mutating func checkDaemonStart(of index: Int, _ peer: SimulatedPeer, at now: TrueTime)
        -> [String]
    {
        let known = clusterIndex(ofDiskAt: index, peer.disk)
        let own = known ?? 0
        machines[index] = TrackedDaemon(
            clusterIndex: own, clusterID: peer.disk.record?.clusterID,
            recordStamp: peer.disk.record?.stamp,
            bootstrappedCluster: peer.disk.record == nil ? known : nil, startTime: now,
            runningSince: now)
        clusters[own].entries.recordPeerStart(
            of: index, snapshotIndex: peer.disk.readable.log.base.index)
        // Peers that keep a membership record accept a cluster file with different ids.
        let usual = settings.clusterFile(of: index)
        let hasWrongPeers = !settings.recordsMembers && peer.file.hosts != usual.hosts
        let isStale = peer.file.timing != usual.timing || hasWrongPeers
        acceptedMessages.recordStart(of: index, in: peer.incarnation, isStale: isStale)
        acceptedMessages.registerMachine(peer.id, peer.file.keys, of: index)
        nodes[index] = peer.node
        leases.recordNoLease(index, at: now)
        commands.recordDaemonStart(of: index)
        hooks[index] = makeHookChecker(for: index)
        priorities.isDrained[index] = peer.disk.isDrained
        return clusters[own].elections.recordTerm(peer.node.durable.term, of: NodeID(at: index))
    }

    /// Checks that a dead leader's guard process gives up the lease only after the service has
    /// stopped.
    ///
    /// The guard does so with the last will, which consists of the datagrams that it sends after
    /// the daemon has died.
    mutating func checkLastWill(
        _ order: TimeoutNow, of index: Int, _ peer: SimulatedPeer, at now: TrueTime
    )
        -> [String]
    {
        guard order.lease != nil else { return [] }
        leases.recordRelease(of: index, in: order.term, at: now)
        if peer.guardProcess?.logic.isBusy == true,
            peer.guardProcess?.logic.isRetryingCleanup == false,
            peer.unit.hasProcesses || peer.address != nil,
            peer.command?.isStandingBy != true
        {
            return ["its will says when its lease ends, but it has the address or its unit runs"]
        }
        // A guard process does not know about a command that an earlier guard failed to kill.
        guard let command = peer.command,
            command.guardIncarnation == peer.guardProcess?.incarnation,
            !command.isStandingBy
        else { return [] }
        return ["its will says when its lease ends, but its command runs"]
    }

    /// Checks that a peer may start the service's command now.
    ///
    /// Call this method before the new command replaces the previous one in `peer`.
    mutating func checkCommandStart(
        of index: Int, _ peer: SimulatedPeer, in term: Term, at now: Instant
    )
        -> [String]
    {
        var violations: [String] = []
        // A daemon does not know about a command that an earlier daemon failed to kill.
        if peer.command?.peerIncarnation == peer.incarnation {
            violations.append("its command starts before its last one is gone")
        }
        if peer.isCleaningUp {
            violations.append("its command starts before a cleanup is gone")
        }
        // A standby starts in term zero, and is checked later, when its guard confirms a lease.
        guard term != .zero else { return violations }
        return violations + commands.checkCommandStart(of: index, in: term, at: now)
    }
}

extension NodeStep {
    /// The violations in this step's response to a proposal.
    ///
    /// An accepted command must be at the end of the leader's log. A refused command must not have
    /// been appended, and the reason for the refusal must be true.
    fileprivate var proposalViolations: [String] {
        let command: [UInt8]
        switch cause.event {
        case .proposed(let single): command = single
        case .proposedTogether(let parts): command = parts.last ?? []
        default: return []
        }
        switch output.proposal {
        case .appended(let position) where new.isLeader && new.log.last == position:
            let isThere = new.log[position.index]?.command == command
            return isThere ? [] : ["it says that it took a command, and took another"]
        case .refused(let refusal)
        where refusal.isRefusalJustified(for: new, command) && new.log.last == old.log.last:
            return []
        case .appended, .refused, nil:
            return ["it says of a command what is not so: \(output.proposal, default: "nothing")"]
        }
    }
}

extension ProposalRefusal {
    /// Returns whether the stated reason for refusing the command really applies to this node.
    fileprivate func isRefusalJustified(for node: RaftNode, _ command: [UInt8]) -> Bool {
        switch self {
        case .notLeader(let leader): !node.isLeader && leader == node.leader
        case .transferUnderWay(let peer):
            node.transferRefusal(to: nil, at: .zero) == .underWay(to: peer)
        case .tooLong(let limit): command.count > limit && limit == node.limits.commandBytes
        }
    }
}

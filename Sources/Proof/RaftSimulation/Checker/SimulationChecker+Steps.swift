internal import Raft
internal import RaftService
internal import RaftGuard
internal import RaftServer
internal import RaftSafetyChecker
internal import RaftWire

// The checks of each step.
extension SimulationChecker {
    /// Checks a step of a node at this instant of its clock, with its messages and its commits.
    ///
    /// That includes the replies that still wait for the disk.
    mutating func note(
        _ step: NodeStep, of index: Int, _ peers: [SimulatedPeer], at instant: Instant,
        _ now: TrueTime
    ) -> [String] {
        let node = step.new
        let promises = step.output.release { _ in }
        var invariants = Invariants()
        invariants.check(node)
        if let event = step.event {
            invariants.check(from: step.old, to: node, by: event, at: instant)
        }
        for request in step.output.requests { invariants.check(request, from: node) }
        var broken = step.event.map { preVotes.note($0, from: step.old, to: node) } ?? []
        for reply in promises.replies {
            invariants.check(reply, from: node)
            if reply.message.grantsPreVote { preVotes.noteGrant(of: node.id, to: reply.to) }
        }
        if case .willingness(let isWilling) = step.event {
            priorities.isDrained[index] = !isWilling
            priorities.reclaimedTerms[index] = nil
        }
        // A leader that begins to hand over gives its lease up.
        if case .transferRequested = step.event, node.isLeader, node.lease(at: instant) == nil {
            leases.noteEnd(of: index, at: now)
        }
        if step.output.observations.contains(where: \.isAboutLeadership) {
            hooks[index].noteChange(to: node.leader, in: node.durable.term)
        }
        if node.isLeader, !step.old.isLeader {
            broken += noteLeader(node, index, peers[index].file)
        }
        if settings.changesMachines { priorities.membership = node.membership }
        broken += priorities.note(node, index, at: instant) + step.falseProposal
        broken += lineages[lineage(of: index)].entries.noteApplied(
            promises.committed, by: index, node, after: promises.snapshot?.last)
        return invariants.broken + broken
    }

    /// Checks a step of a server: its node, its hook and its log.
    mutating func note(
        _ inputs: [ServiceInput], _ output: ServiceOutput, of index: Int, _ peers: [SimulatedPeer],
        at instant: Instant
    ) -> [String] {
        let node = peers[index].node
        var broken: [String] = []
        let isRepaired = output.log.contains { $0.level == .warning && $0.event == "logReplaced" }
        // The server keeps the fitness current without a step.
        nodes[index]?.fitness = node.fitness
        if let old = nodes.updateValue(node, forKey: index), output.steps.isEmpty, old != node,
            !isRepaired
        {
            broken.append("it changes though nobody told it anything")
        }
        hooks[index].noteContact(of: node, output.log, at: instant)
        broken += hooks[index].note(inputs, output.actions)
        if settings.changesMachines { priorities.membership = node.membership }
        broken += output.log.flatMap { priorities.note($0, of: node.id, index, at: instant) }
        broken += drains.check(node, output.log, of: index, at: instant)
        for record in output.log where record.level == .warning && record.event == "recovered" {
            if record.message.contains("nothing is lost") {
                lineages[lineage(of: index)].claimsNoLoss = true
            }
        }
        for record in output.log where record.level == .error {
            if record.event == "unencodable" { broken.append(record.message) }
            if settings.changesMachines, ["contradicted", "termLedTwice"].contains(record.event) {
                broken.append("it logs: \(record.message)")
            }
            if record.event == "guardFailed" { commands.lateCleanups.insert(index) }
        }
        return broken
    }

    /// Checks that a reload changes neither the term nor the leader, and does not stop the peer.
    func noteReload(_ steps: [NodeStep], _ log: [LogLine]) -> [String] {
        let isSame = steps.allSatisfy {
            $0.old.durable == $0.new.durable && $0.old.leader == $0.new.leader
        }
        guard !isSame || log.contains(where: { $0.event == "stopped" }) else { return [] }
        return ["it reads its files, and does not go on as before"]
    }

    /// Records a candidate's own vote once it is on the disk, and checks a leader's knowledge.
    mutating func noteSaved(_ index: Int, _ peers: [SimulatedPeer], at now: TrueTime) -> [String] {
        let state = peers[index].disk.state
        let node = peers[index].node
        let own = lineage(of: index)
        let voter = NodeID(at: index)
        var broken =
            state.vote == node.id && state.term == node.durable.term
            ? lineages[own].elections.note(vote: voter, of: voter, in: state.term) : []
        guard node.isLeader else {
            leases.noteFollower(index, at: now)
            return broken
        }
        for (other, match) in zip(node.others, node.matchIndices) where match > .zero {
            guard let follower = machine(of: other, for: index, node, peers) else { continue }
            broken += lineages[own].entries.check(
                match, of: other, by: node, peers[follower].disk.state, peers[follower].disk.log)
        }
        return broken + noteLease(of: index, peers, at: now)
    }

    /// The machine whose answers a leader counts under an id, if its disk is in a machine.
    private func machine(
        of id: NodeID, for index: Int, _ leader: RaftNode, _ peers: [SimulatedPeer]
    ) -> Int? {
        guard settings.changesMachines else { return id.index }
        guard let record = peers[index].disk.record, record.stamp == machines[index].version,
            !leader.membership.vacancies.contains(id), let disk = record[id]?.disk
        else { return nil }
        return peers.indices.first {
            peers[$0].disk.id == disk && lineage(of: $0) == lineage(of: index)
        }
    }

    /// Checks a peer's current lease, unless the peers have different timings.
    mutating func noteLease(of index: Int, _ peers: [SimulatedPeer], at now: TrueTime) -> [String] {
        settings.timings.isEmpty ? leases.note(index, peers, at: now) : []
    }

    /// Checks an outgoing message, and that the disk has everything that it depends on.
    mutating func noteMessage(
        _ envelope: Envelope, from index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) -> [String] {
        let isSaved = peers[index].hasSaved(before: envelope.message, to: envelope.to)
        var broken = isSaved ? [] : ["it sends what its disk has not: \(envelope.message)"]
        switch envelope.message {
        case .requestVoteReply(let reply) where envelope.message.grantsVote:
            broken += lineages[lineage(of: index)].elections.note(
                vote: envelope.to, of: NodeID(at: index), in: reply.term)
        case .appendEntries(let request) where request.entries.isEmpty && request.snapshot == nil:
            broken += heartbeats.note(from: index, to: envelope.to.index, at: now)
        case .timeoutNow:
            broken += commands.noteTransfer(index)
            if peers[index].isCleaningUp, peers[index].server.peer.work != .stuck,
                !commands.lateCleanups.contains(index),
                peers[index].guardian?.subject.isRepeating != true
            {
                broken.append("it hands over while its clean-up runs")
            }
        default: break
        }
        return broken
    }

    /// A process has died, perhaps before it had saved its last step.
    mutating func noteDeath(of index: Int, _ peer: SimulatedPeer) {
        let node = peer.node
        guard node.durable.vote == node.id, peer.disk.state.term < node.durable.term else { return }
        lineages[lineage(of: index)].elections.noteUnsavedCandidacy(
            of: NodeID(at: index), in: node.durable.term)
    }

    /// A process starts with what its disk has.
    mutating func noteStart(of index: Int, _ peer: SimulatedPeer, at now: TrueTime) -> [String] {
        let known = lineage(ofDiskAt: index, peer.disk)
        let own = known ?? 0
        machines[index] = Acquaintance(
            lineage: own, history: peer.disk.record?.history, version: peer.disk.record?.stamp,
            founded: peer.disk.record == nil ? known : nil, started: now, steadySince: now)
        lineages[own].entries.noteStart(of: index, after: peer.disk.readable.log.base.index)
        // Peers with a record accept a file with other ids.
        let usual = settings.file(of: index)
        let isStale =
            peer.file.timing != usual.timing
            || !settings.recordsMembers && peer.file.hosts != usual.hosts
        beliefs.noteStart(of: index, in: peer.incarnation, isStale: isStale)
        beliefs.note(peer.id, peer.file.keys, of: index)
        nodes[index] = peer.node
        leases.noteFollower(index, at: now)
        commands.noteIncarnation(of: index)
        hooks[index] = HookChecker(isOn: hooks[index].isOn)
        priorities.isDrained[index] = peer.disk.isDrained
        return lineages[own].elections.note(term: peer.node.durable.term, of: NodeID(at: index))
    }

    /// Checks that a dead leader's will tells the truth about its lease.
    mutating func noteWill(
        _ order: TimeoutNow, of index: Int, _ peer: SimulatedPeer, at now: TrueTime
    )
        -> [String]
    {
        guard order.lease != nil else { return [] }
        leases.noteWill(of: index, in: order.term, at: now)
        if peer.guardian?.subject.isBusy == true,
            peer.guardian?.subject.isRepeating == false,
            peer.unit.hasProcesses || peer.address != nil,
            peer.command?.isStandingBy != true
        {
            return ["its will says when its lease ends, but it has the address or its unit runs"]
        }
        // A guard does not know of a command that an earlier guard could not kill.
        guard let command = peer.command, command.guardian == peer.guardian?.incarnation,
            !command.isStandingBy
        else { return [] }
        return ["its will says when its lease ends, but its command runs"]
    }

    /// Checks the start of a command, before it replaces the previous one in its peer.
    mutating func noteCommandStart(
        of index: Int, _ peer: SimulatedPeer, in term: Term, at now: Instant
    )
        -> [String]
    {
        var broken: [String] = []
        // A process does not know of a command that an earlier process could not kill.
        if peer.command?.peerIncarnation == peer.incarnation {
            broken.append("its command starts beside its last one, which is not gone")
        }
        if peer.isCleaningUp {
            broken.append("its command starts beside a clean-up, which is not gone")
        }
        // A standby counts when its guard confirms a lease.
        guard term != .zero else { return broken }
        return broken + commands.noteStart(of: index, in: term, at: now)
    }
}

extension NodeStep {
    /// The violation if an accepted command is not in the leader's log, or a refused one is.
    fileprivate var falseProposal: [String] {
        let command: [UInt8]
        switch event {
        case .proposed(let single): command = single
        case .proposedTogether(let parts): command = parts.last ?? []
        default: return []
        }
        switch output.proposal {
        case .appended(let position) where new.isLeader && new.log.last == position:
            let isThere = new.log[position.index]?.command == command
            return isThere ? [] : ["it says that it took a command, and took another"]
        case .refused(let refusal)
        where refusal.isTrue(of: new, command) && new.log.last == old.log.last:
            return []
        case .appended, .refused, nil:
            return ["it says of a command what is not so: \(output.proposal, default: "nothing")"]
        }
    }
}

extension ProposalRefusal {
    /// Whether that is why this peer cannot take a command.
    fileprivate func isTrue(of node: RaftNode, _ command: [UInt8]) -> Bool {
        switch self {
        case .notLeader(let leader): !node.isLeader && leader == node.leader
        case .transferUnderWay(let peer):
            node.transferRefusal(to: nil, at: .zero) == .underWay(to: peer)
        case .tooLong(let limit): command.count > limit && limit == node.limits.commandBytes
        }
    }
}

internal import Raft
internal import RaftGuard
internal import RaftServer
internal import SafetyChecker

// The checks of each step.
extension SimulationChecker {
    /// Checks a step of a node at this instant of its clock, with its messages and its commits.
    ///
    /// That includes the replies that still wait for the disk.
    mutating func note(_ step: NodeStep, of index: Int, at instant: Instant, _ now: TrueTime) {
        let (node, promises) = (step.new, step.output.release { _ in })
        var invariants = Invariants()
        invariants.check(node)
        invariants.check(from: step.old, to: node, by: step.event, at: instant)
        for request in step.output.requests { invariants.check(request, from: node) }
        var broken = preVotes.note(step.event, of: index, from: step.old, to: node)
        for reply in promises.replies {
            invariants.check(reply, from: node)
            if reply.message.grantsPreVote { preVotes.noteGrant(of: node.id, index, to: reply.to) }
        }
        if case .willingness(let isWilling) = step.event {
            priorities.noteDrained(!isWilling, index)
        }
        if case .transferRequested = step.event {
            leases.noteTransfer(of: index, node, instant, now)
        }
        if step.output.observations.contains(where: \.isAboutLeadership) {
            hooks.noteChange(to: node.leader, in: node.durable.term, of: index)
        }
        if node.isLeader, !step.old.isLeader {
            broken += elections.note(leader: node.id, in: node.durable.term)
            broken += entries.missing(in: node)
        }
        broken += priorities.note(node, index, at: instant) + step.falseProposal
        broken += entries.noteApplied(
            promises.committed, by: index, node, after: promises.snapshot?.last)
        report(invariants.broken + broken, by: index, at: now)
    }

    /// Checks that a node changes only in its steps, and not after a stranger's datagram.
    mutating func noteNode(
        of index: Int, after steps: [NodeStep], _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        let node = peers[index].node
        if let old = nodes.updateValue(node, forKey: index), steps.isEmpty, old != node {
            report(["it changes though nobody told it anything"], by: index, at: now)
        }
    }

    /// Checks that a reload changes neither the term nor the leader, and does not stop the peer.
    mutating func noteReload(
        of index: Int, _ steps: [NodeStep], _ log: [LogRecord], at now: TrueTime
    ) {
        let isSame = steps.allSatisfy {
            $0.old.durable == $0.new.durable && $0.old.leader == $0.new.leader
        }
        guard !isSame || log.contains(where: { $0.event == "stopped" }) else { return }
        report(["it reads its files, and does not go on as before"], by: index, at: now)
    }

    /// Checks that the log reports no mistake of the server itself.
    mutating func noteLog(
        _ records: [LogRecord], of index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        for record in records {
            report(
                priorities.note(record, of: index, at: peers[index].clock.instant(at: now)),
                by: index, at: now)
        }
        for record in records where record.level == .error {
            if record.event == "unencodable" { report([record.message], by: index, at: now) }
            if record.event == "guardFailed" { commands.lateCleanups.insert(index) }
        }
    }

    /// Records a candidate's own vote once it is on the disk, and checks a leader's knowledge.
    mutating func noteSaved(_ index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        let state = peers[index].disk.state
        if let vote = state.vote, vote.index == index {
            report(elections.note(vote: vote, of: vote, in: state.term), by: index, at: now)
        }
        guard peers[index].node.isLeader else { return leases.noteFollower(index, at: now) }
        noteMatches(of: index, peers, at: now)
        noteLease(of: index, peers, at: now)
    }

    /// Compares a leader's matchIndex with its followers' disks.
    private mutating func noteMatches(of index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        let leader = peers[index].node
        guard leader.log.last.index > .zero else { return }
        for (other, match) in zip(leader.others, leader.matchIndices) where match > .zero {
            let disk = peers[other.index].disk
            report(
                entries.check(match, of: other, by: leader, disk.state, disk.log), by: index,
                at: now)
        }
    }

    /// Checks a peer's current lease, unless the peers have different timings.
    mutating func noteLease(of index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        guard settings.timings.isEmpty else { return }
        report(leases.note(index, peers, at: now), by: index, at: now)
    }

    /// Checks that the disk has everything that an outgoing message depends on.
    mutating func noteMessage(
        _ envelope: Envelope, from index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        if !peers[index].hasSaved(before: envelope.message, to: envelope.to) {
            report(["it sends what its disk has not: \(envelope.message)"], by: index, at: now)
        }
        let (id, to) = (peers[index].node.id, envelope.to)
        switch envelope.message {
        case .requestVoteReply(let reply) where reply.isGranted && !reply.isPreVote:
            report(elections.note(vote: to, of: id, in: reply.term), by: index, at: now)
        case .appendEntries(let request) where request.entries.isEmpty && request.snapshot == nil:
            report(
                heartbeats.note(from: index, to: to.index, at: now), by: index,
                at: now)
        case .timeoutNow:
            report(commands.noteTransfer(index), by: index, at: now)
            let isCleaningUp = peers[index].guardian?.shell?.task == .cleanup
            guard isCleaningUp, !peers[index].server.hasStuckCommand,
                !commands.lateCleanups.contains(index)
            else { return }
            report(["it hands over while its clean-up runs"], by: index, at: now)
        default: break
        }
    }

    /// A process has died, perhaps before it had saved its last step.
    mutating func noteDeath(of index: Int, _ peers: [SimulatedPeer]) {
        let node = peers[index].node
        guard node.durable.vote == node.id, peers[index].disk.state.term < node.durable.term
        else { return }
        elections.noteUnsavedCandidacy(of: node.id, in: node.durable.term)
    }

    /// A process starts with what its disk has.
    mutating func noteStart(of index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        let peer = peers[index]
        report(
            elections.note(term: peer.node.durable.term, of: peer.node.id), by: index, at: now)
        entries.noteStart(of: index, after: peer.disk.log.base.index)
        beliefs.noteStart(
            of: index, in: peer.incarnation, isStale: peer.staleConfiguration != nil)
        nodes[index] = peer.node
        leases.noteFollower(index, at: now)
        commands.noteLife(of: index)
        hooks.noteStart(of: index)
        priorities.noteDrained(peer.disk.isDrained, index)
    }

    /// Checks that a dead leader's will tells the truth about its lease.
    mutating func noteWill(
        _ order: TimeoutNow, of index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        guard order.lease != nil else { return }
        // A guard does not know of a command that an earlier guard could not kill.
        if let command = peers[index].command, command.guardian == peers[index].guardian?.life {
            report(["its will says when its lease ends, but its command runs"], by: index, at: now)
        }
        leases.noteWill(of: index, in: order.term, at: now)
    }

    /// Checks the start of a command, before it replaces the previous one in its peer.
    mutating func noteCommandStart(
        of index: Int, in term: Term, _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        // A process does not know of a command that an earlier process could not kill.
        if peers[index].command?.peerLife == peers[index].incarnation {
            report(
                ["its command starts beside its last one, which is not gone"], by: index, at: now)
        }
        if peers[index].guardian?.shell?.task == .cleanup {
            report(["its command starts beside a clean-up, which is not gone"], by: index, at: now)
        }
        report(
            commands.noteStart(of: index, in: term, at: peers[index].clock.instant(at: now)),
            by: index, at: now)
    }

    /// Checks the end of a command, or the kill of one that the system cannot end at once.
    mutating func noteCommandEnd(of index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        report(
            commands.noteEnd(of: index, at: peers[index].clock.instant(at: now)), by: index, at: now
        )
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

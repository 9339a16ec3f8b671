internal import Raft
internal import RaftGuard
internal import RaftServer
internal import SafetyChecker

// The checks of each step.
extension SimulationChecker {
    /// Checks a step of a server against ``Invariants``.
    ///
    /// A node that got no event must not change, for example after a stranger's datagram.
    mutating func noteStep(
        of index: Int, from old: RaftNode, by event: Event?, _ peers: [SimulatedPeer],
        at now: TrueTime
    ) {
        let (new, instant) = (peers[index].node, peers[index].clock.instant(at: now))
        guard let event else {
            if old != new {
                report(["it changes though nobody told it anything"], by: index, at: now)
            }
            return
        }
        var invariants = Invariants()
        invariants.check(new)
        invariants.check(from: old, to: new, by: event, at: instant)
        report(invariants.broken, by: index, at: now)
        report(preVotes.note(event, of: index, from: old, to: new), by: index, at: now)
        report(priorities.note(new, index, at: instant), by: index, at: now)
        if case .transferRequested = event {
            leases.noteTransfer(of: index, new, instant, now)
        }
    }

    /// Checks that a reload changes neither the term nor the leader, and does not stop the peer.
    mutating func noteReload(
        of index: Int, from old: RaftNode, _ log: [LogRecord], _ peers: [SimulatedPeer],
        at now: TrueTime
    ) {
        let new = peers[index].node
        let isSame =
            old.durable == new.durable && old.leader == new.leader && old.isLeader == new.isLeader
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

    /// Checks that an accepted command is in the leader's log, and that a refused one is not.
    mutating func noteProposal(
        _ step: NodeStep, of index: Int, from old: RaftNode, _ peers: [SimulatedPeer],
        at now: TrueTime
    ) {
        let command: [UInt8]
        switch step.event {
        case .proposed(let single): command = single
        case .proposedTogether(let parts): command = parts.last ?? []
        default: return
        }
        let node = peers[index].node
        switch step.proposal {
        case .appended(let position) where node.isLeader && node.log.last >= position:
            guard node.log[position.index]?.command != command else { return }
            report(["it says that it took a command, and took another"], by: index, at: now)
        case .refused(let refusal)
        where refusal.isTrue(of: node, command)
            && (node.log.last == old.log.last || node.log.entries.last?.command != command):
            break
        case .appended, .refused, nil:
            report(
                ["it says of a command what is not so: \(step.proposal, default: "nothing")"],
                by: index, at: now)
        }
    }

    /// Checks a peer's replies and committed entries, even if they still wait for the disk.
    mutating func notePromises(
        _ steps: [NodeStep], of index: Int, _ peers: [SimulatedPeer], at now: TrueTime
    ) {
        let node = peers[index].node
        var invariants = Invariants()
        for reply in steps.flatMap({ $0.promises?.replies ?? [] }) {
            invariants.check(reply, from: node)
            if case .requestVoteReply(let vote) = reply.message, vote.isGranted, vote.isPreVote {
                preVotes.noteGrant(of: node.id, index, to: reply.to)
            }
        }
        report(invariants.broken, by: index, at: now)
        let base = steps.compactMap { $0.promises?.snapshot?.last }.last
        let committed = steps.flatMap { $0.promises?.committed ?? [] }
            .filter { $0.index > base?.index ?? .zero }
        report(entries.noteApplied(committed, by: index, node, after: base), by: index, at: now)
    }

    /// Records a candidate's own vote and a new leader, once they are on the disk.
    mutating func noteSaved(_ index: Int, _ peers: [SimulatedPeer], at now: TrueTime) {
        let node = peers[index].node
        let term = node.durable.term
        if let vote = peers[index].disk.state.vote, vote == node.id {
            let term = peers[index].disk.state.term
            report(elections.note(vote: vote, of: node.id, in: term), by: index, at: now)
        }
        guard node.isLeader else { return leases.noteFollower(index, at: now) }
        let isNew = elections.leader(of: term) != node.id
        report(elections.note(leader: node.id, in: term), by: index, at: now)
        if isNew { report(entries.missing(in: node), by: index, at: now) }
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
        if !envelope.message.isReply {
            var invariants = Invariants()
            invariants.check(envelope, from: peers[index].node)
            report(invariants.broken, by: index, at: now)
        }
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

package import Raft
internal import RaftWire

// What a peer offers to a standby: its readiness steers elections, and it may read the peer's copy.
extension RaftServer {
    /// How soon the work would start if this peer led; the owner keeps it current.
    package var readiness: RaftNode.Readiness {
        get { node.readiness }
        set { node.readiness = newValue }
    }

    /// Whether this machine cannot run the work, so that the peer votes but does not lead.
    package var isUnfit: Bool {
        get { node.isUnfit }
        set { node.isUnfit = newValue }
    }

    /// Whether this peer's file gives it priority 0, or omits it and it has left.
    package var isWitness: Bool {
        let mayLead = node.membership.contains(node.id) && node.membership.priority(of: node.id) > 0
        return settings.peers.first { $0.id == node.id }.map { $0.priority == 0 } ?? !mayLead
    }

    /// Whether this peer's disk has no place among the members, and no leader gives it the log.
    package var isDismissed: Bool { members.isDismissed(node) }

    /// Whether this peer has no command although a member has one, so that it should lead last.
    package var lacksCommand: Bool {
        settings.hasCommand == false && !peersWithCommand.isEmpty
            && node.others.contains(where: peersWithCommand.contains)
    }

    /// Notes whether a peer has a command; each peer probes all others when it starts.
    mutating func noteCommand(of peer: NodeID, in message: Message) {
        let hasCommand: Bool
        switch message {
        case .probe(let probe): hasCommand = probe.hasCommand
        case .probeReply(let reply): hasCommand = reply.hasCommand
        default: return
        }
        if hasCommand { peersWithCommand.insert(peer) } else { peersWithCommand.remove(peer) }
    }

    /// Whether this peer is drained, stops or has resigned, so that it is never ready.
    package func shunsLeadership(at now: Instant) -> Bool {
        node.isDrained || isStopping || !node.isMember || lifecycle == .resigning
            || node.isCoolingDown(at: now) || isUnfit
    }

    /// Hands over to a ready peer if this leader is warming, or to one with the command that it lacks.
    ///
    /// No work has to end for that.
    mutating func handOverWhileWarming(_ turn: inout Turn) {
        guard work == .ended, turn.now >= nextWarmingHandOver,
            let successor = lacksCommand
                ? successorWithCommand(at: turn.now) : node.warmSuccessor(at: turn.now)
        else { return }
        nextWarmingHandOver = turn.now + RaftNode.warmingPause
        turn.note(lacksCommand ? .commandLacking(to: successor) : .warmingHandOver(to: successor))
        lifecycle = .transferring(to: successor)
    }

    private func successorWithCommand(at now: Instant) -> NodeID? {
        node.successors(at: now).first {
            peersWithCommand.contains($0) && node.hasReadySuccessor($0, at: now)
        }
    }

    /// Notes whether the state machine has caught up, after a peer's message or as the leader.
    mutating func noteCatchUp(after message: Message? = nil) {
        guard !hasCaughtUp else { return }
        guard !isDetached else { return noteCatchUpOfQueue(after: message) }
        guard replica?.isCurrent == true else { return }
        if case .appendEntries(let request) = message {
            hasCaughtUp = node.hasAllCommitted(asOf: request)
        } else {
            hasCaughtUp = node.leadsWithAllCommitted
        }
    }
}

package import Raft
internal import RaftWire

// What a peer offers to its work: its fitness steers elections, and a standby may read the peer's copy.
extension RaftServer {
    /// How well the work would do if this peer led; the owner keeps it current.
    package var fitness: Fitness {
        get { node.fitness }
        set { node.fitness = newValue }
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

    /// Whether this peer is drained, stops or resigns, so that it is never ready.
    package func shunsLeadership(at now: Instant) -> Bool {
        node.isDrained || isStopping || !node.isMember || lifecycle == .resigning
            || node.isCoolingDown(at: now)
    }

    /// Plans to hand over if this leader cannot serve, and a follower may be able to.
    mutating func handOverToFitter(_ turn: inout Turn) {
        guard turn.now >= nextFitnessHandOver, let (successor, line) = fitterPeer(at: turn.now)
        else { return }
        nextFitnessHandOver = turn.now + RaftNode.warmingPause
        turn.note(line)
        lifecycle = .transferring(to: successor)
    }

    private func fitterPeer(at now: Instant) -> (NodeID, LogLine)? {
        func fittest(_ why: String, _ isSuitable: (Fitness) -> Bool) -> (NodeID, LogLine)? {
            node.fittestSuccessor(at: now) { $1.rank < fitness.rank && isSuitable($1) }
                .map { ($0, .failingHandOver(to: $0, because: why)) }
        }
        switch fitness.reason {
        case .check:
            // A cold peer checks only while it leads, so it gets a try after each of its pauses.
            return fittest("the check fails") { $0.readiness == .ready || $0 == Fitness() }
        case .stuck: return fittest("the last run does not end") { _ in true }
        case .start where work == .ended && fitness.failure?.term == node.durable.term:
            return fittest("the service cannot start") { $0.reason != .start }
        case .noService:
            return node.fittestSuccessor(at: now) { peer, _ in peersWithCommand.contains(peer) }
                .map { ($0, .commandLacking(to: $0)) }
        case nil, .run, .start, .network, .drained:
            guard work == .ended else { return nil }
            return node.warmSuccessor(at: now, orCold: isDetached).map {
                ($0, .warmingHandOver(to: $0, of: isDetached ? "state machine" : "standby"))
            }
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

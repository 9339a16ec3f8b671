package import Raft

// A peer's *fitness* is how well it could run the leader's work, and influences who leads. This
// extension also tracks whether the state machine has caught up, which a standby (a service that is
// started before its peer leads) needs to know before it reads this peer's data.
extension RaftServer {
    /// How well the leader's work would run on this peer, as the caller has last reported.
    var fitness: Fitness { node.host.fitness }

    /// Whether this peer is a witness, which votes but is not meant to lead.
    ///
    /// A witness has priority 0 in the cluster file.
    ///
    /// A peer that is missing from the cluster file also counts as a witness, unless it is still a
    /// member with a priority above 0.
    package var isWitness: Bool {
        let mayLead = node.membership.contains(node.id) && node.membership.priority(of: node.id) > 0
        return settings.peers.first { $0.id == node.id }.map { $0.priority == 0 } ?? !mayLead
    }

    /// Whether this peer has been left out of the cluster.
    ///
    /// That is the case if the membership record does not list this peer's disk, and no leader is
    /// sending log entries to this peer.
    package var isDismissed: Bool { membersPolicy.isExcludedFromCluster(node) }

    /// Whether this peer has no service configured although another member has one.
    ///
    /// Such a peer should lead only as a last resort.
    package var lacksCommand: Bool {
        settings.hasCommand == false && node.others.contains(where: placement.hasService)
    }

    /// Learns from a probe or a probe reply whether its sender has a service configured.
    ///
    /// Every peer probes all other peers when it starts.
    mutating func recordWhetherPeerHasService(_ peer: NodeID, in message: Message, at now: Instant)
    {
        let hasCommand: Bool
        switch message {
        case .probe(let probe): hasCommand = probe.hasCommand
        case .probeReply(let reply): hasCommand = reply.hasCommand
        default: return
        }
        updatePlacement(.peerHasService(peer, hasCommand), at: now)
    }

    /// Returns whether this peer currently does not want to lead.
    ///
    /// That is the case if it is drained, stopping, resigning, in an election cooldown, or not a
    /// member. It must then not advertise itself as ready.
    package func avoidsLeadership(at now: Instant) -> Bool {
        node.isDrained || isStopping || !node.isMember || lifecycle == .resigning
            || node.isInElectionCooldown(at: now)
    }

    /// Checks whether the state machine has caught up with the committed log, and sets
    /// `hasCaughtUp` if so.
    ///
    /// A follower calls this after each message from a peer, and a leader calls it without a
    /// message.
    mutating func checkIfStateMachineCaughtUp(after message: Message? = nil) {
        guard !hasCaughtUp else { return }
        guard !isStateMachineDetached else {
            return checkIfDetachedStateMachineCaughtUp(after: message)
        }
        guard applyState?.isCurrent == true else { return }
        if case .appendEntries(let request) = message {
            hasCaughtUp = node.hasAllCommittedEntries(asOf: request)
        } else {
            hasCaughtUp = node.leadsWithAllCommitted
        }
    }
}

extension RaftNode {
    mutating func handleProbe(_ probe: Probe, from peer: NodeID, _ step: inout Step) {
        guard !knowsEarlierPromise else { return }
        var reply = Probe.Reply(
            term: durable.term, isLeader: isLeader, isEmpty: durable.isEmpty, lastLog: log.last,
            isLeaderless: isLeaderless(at: step.now))
        if probe.isLogDamaged { reply.hasWholeLog = hasWholeLog && storage == .writable }
        step.answer(.probeReply(reply), to: peer)
        if recovery?.asksBack(peer, at: step.now) ?? false { self.probe(peer, &step) }
        if probe.isLeaderLate, probe.term == durable.term { verifyLeader(&step) }
    }

    mutating func probe(_ peer: NodeID, isLeaderLate: Bool = false, _ step: inout Step) {
        let probe = Probe(term: durable.term, isLeaderLate: isLeaderLate)
        step.send(.probe(probe), to: peer)
    }

    mutating func handleProbeReply(_ reply: Probe.Reply, from peer: NodeID, _ step: inout Step) {
        guard let follower = role.follower, reply.term == durable.term, let asked = step.asked
        else { return }
        noteAfterRestart(peer, isLeaderless: reply.isLeaderless, asked: asked, &step)
        let isRecent = step.now < asked + timing.electionTimeout.lowerBound
        // A peer that has just started does not have to wait for the next heartbeat.
        if reply.isLeader, isRecent, follower.leader == nil {
            follow(peer, nil, &step)
            // A single reply may have been a fast one. The leader soon tells the slowest round
            // trip.
            return noteRoundTrip((step.now - asked) * 2)
        }
        // The former leader confirms that it no longer leads. The later term came from another
        // peer, perhaps from a witness, which does not stand for election.
        if !reply.isLeader, follower.lost.unheard == peer, follower.timer.turn == nil {
            return stand(after: peer, &step)
        }
        hearReply(of: peer, isLeader: reply.isLeader, asked: asked, &step)
    }

    /// Learns from a reply, or from a refused pre-vote, whether the leader still leads.
    ///
    /// It counts only if the request is newer than the leader's last sign of life.
    mutating func hearReply(of peer: NodeID, isLeader: Bool, asked: Instant, _ step: inout Step) {
        guard let follower = role.follower, follower.leader == peer,
            let lastContact = follower.lastContact, asked >= lastContact
        else { return }
        guard isLeader else { return suspect(.deposed, &step) }
        if case .refused = follower.failureDetector {
            role.follower?.following?.isRefusalDoubted = true
        }
        hearLeader(&step)
    }

    /// Probes a leader whose heartbeat is late, and suspects it after several probes.
    ///
    /// While its silence is tolerated, the probes go on slowly: a refusal or a reply may end the wait.
    mutating func probeLeader(_ step: inout Step) {
        guard let follower = role.follower, let leader = follower.leader,
            let lastContact = follower.lastContact
        else { return }
        let due = follower.dueAt(timing, after: lastContact)
        // At an unknown distance, only a late heartbeat shows that the replies are late too.
        let lastPause = max(
            follower.lastProbePause, follower.roundTrip == nil ? due - step.now : .zero)
        var probing = follower.failureDetector.probing(
            at: step.now, pause: follower.probePause, lastPause: lastPause)
        if probing == nil, case let end = lastContact + timing.toleratedSilence, step.now < end {
            let next = min(step.now + timing.heartbeatPeriod, end)
            probing = .probing(sent: FailureDetector.probes, next: next)
        }
        guard let probing else { return suspect(.silent, &step) }
        let isLate = step.now >= due
        if follower.failureDetector.probesSent == 0, isLate {
            step.observe(.heartbeatLate(leader: leader))
            // The others soon share a suspicion.
            for peer in others where peer != leader { probe(peer, isLeaderLate: true, &step) }
        }
        role.follower?.failureDetector = probing
        probe(leader, &step)
    }

    /// Probes the leader at once, because another peer misses it or wants an election.
    mutating func verifyLeader(_ step: inout Step) {
        if case .trusting = role.follower?.failureDetector { probeLeader(&step) }
    }

    /// Treats a refused datagram as a hint that the process of that peer is gone.
    ///
    /// If the peer is the leader, it has a round trip to contradict the refusal. Until then, this
    /// peer may ask for pre-votes and grant them, because that changes nothing. It neither votes
    /// nor stands for election.
    mutating func handleConnectionRefused(by peer: NodeID, _ step: inout Step) {
        noteReception(&step)
        handleRefusedOrder(by: peer, &step)
        excludeVoter(peer, &step)
        recovery?.refusing.insert(peer)
        noteAfterRestart(peer, isLeaderless: true, asked: step.now, &step)
        guard timing.isProbing, let follower = role.follower, follower.leader == peer,
            follower.failureDetector.suspicion == nil, follower.following?.isRefusalDoubted == false
        else { return }
        suspect(.refused, &step)
        probe(peer, &step)
    }

    /// Suspects the leader, and plans to ask for pre-votes in turn: all followers notice a dead
    /// leader at nearly the same time.
    private mutating func suspect(_ cause: ElectionCause, _ step: inout Step) {
        guard timing.isProbing, let follower = role.follower,
            let leader = follower.leader, follower.failureDetector.suspicion == nil
        else { return }
        let turn = turn(after: leader, &step)
        role.follower?.timer.turn = turn
        role.follower?.failureDetector =
            cause == .refused ? follower.refusal(at: step.now) : .suspecting(cause)
        step.observe(.leaderSuspected(leader, cause))
    }

    /// When it is this peer's turn to stand for election after this leader.
    func turn(after leader: NodeID?, _ step: inout Step) -> Instant {
        let rank = membership.rank(of: id, after: leader)
        return step.now + Timing.stagger * rank + step.draw(from: Timing.turnJitter) + turnDelay
    }
}

extension FailureDetector {
    /// The state after one more probe; `nil` if enough probes are without a reply.
    func probing(at now: Instant, pause: Duration, lastPause: Duration) -> FailureDetector? {
        let sent = probesSent + 1
        guard sent <= Self.probes else { return nil }
        return .probing(sent: sent, next: now + (sent == Self.probes ? lastPause : pause))
    }

    var probesSent: Int {
        switch self {
        case .probing(let sent, _): sent
        case .off, .trusting, .refused, .suspecting: 0
        }
    }
}

// A leader that hears nobody probes its followers: they may still hear it.
extension RaftNode {
    /// The state of a leader that has just heard a peer; off if the others cannot replace it.
    func trust(from now: Instant) -> FailureDetector {
        guard timing.isProbing, membership.isQuorum(where: { $0 != id }) else { return .off }
        return .trusting(until: now + timing.leaseDuration)
    }

    /// Notes that this peer can hear: a message came, or the refusal of a host.
    mutating func noteReception(_ step: inout Step) {
        let trust = trust(from: step.now)
        role.leader?.failureDetector = trust
    }

    /// Probes everybody if no message came for the length of a lease.
    ///
    /// After several probes without a reply, the leader considers itself deaf. It does not if the
    /// followers that it heard last are too few to elect another leader: a pause of the others
    /// looks just like deafness.
    mutating func probeFollowers(_ step: inout Step) {
        guard let leader = role.leader else { return }
        let live = liveFollowers(of: leader, leader.lastHeard)
        let slowest = live.compactMap(\.roundTrip).max() ?? .zero
        let probing = leader.failureDetector.probing(
            at: step.now, pause: FailureDetector.pause,
            lastPause: max(FailureDetector.pause, slowest * 9 / 8))
        let isReplaceable = membership.isQuorum { voter in live.contains { $0.peer == voter } }
        role.leader?.failureDetector = probing ?? (isReplaceable ? .suspecting(.silent) : .off)
        guard probing != nil else { return }
        for peer in others { probe(peer, &step) }
    }
}

extension Leader {
    /// Whether nobody answered this leader for a while, although the others can replace it.
    var isDeaf: Bool { failureDetector.suspicion != nil }

    var lastHeard: Instant { followers.compactMap(\.answered).max() ?? since }

    /// The instant for which this leader judges which followers are alive.
    ///
    /// A deaf leader uses the last time that it heard a follower.
    func present(at now: Instant) -> Instant { isDeaf ? lastHeard : now }
}

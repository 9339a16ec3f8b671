/// A change of the peers around a node (§6).
///
/// The node counts votes by id. Its server knows disks and histories, and decides which change is
/// safe (see <doc:Safety>).
package enum Reconfiguration: Hashable, Sendable {
    /// These peers vote from now on, and the learners get the log too.
    case members(Membership, learners: [NodeID])

    /// Another disk answers under this id, so nothing that the peer has said counts any longer.
    case diskReplaced(of: NodeID)

    case probing(Bool)

    /// Whether this peer must neither vote nor lead.
    case barred(Bool)

    /// This peer has joined a cluster under a new disk id, so it has forgotten no promise.
    case joined

    /// This peer is in the term of a recovery, which lies above anything that it may have promised.
    case promisesVoid

    /// A membership of this term exists; in a new history, any lease may still run.
    case entered(Term, isNewHistory: Bool)

    /// This leader's log is the history, because every peer that is left after a loss voted for it.
    case wholeLogCommitted

    /// This leader continues after a snapshot that lies ahead of every log.
    case skippedAhead(Snapshot)
}

extension RaftNode {
    /// Takes one step, like ``handle(_:at:using:)``.
    package mutating func reconfigure(
        _ change: Reconfiguration, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) -> Output {
        var step = Step(at: now, in: incarnation, timing, SplitMix64(seed: generator.next()))
        let before = durable
        switch change {
        case .members(let membership, let learners): adopt(membership, learners, &step)
        case .diskReplaced(let peer):
            restartProgress { $0 == peer }
            recovery?.replies[peer] = nil
            if membership.contains(peer) { restartCampaign(&step) }
        case .probing(let isProbing): setProbing(isProbing, &step)
        case .barred(let isBarred):
            self.isBarred = isBarred
            if isBarred { withdraw(&step) }
        case .joined:
            (recovery, isBootstrapping) = (nil, false)
            if durable.votingRights == nil { durable.grantVotingRights(.unlimited) }
        case .promisesVoid:
            recovery = nil
            durable.narrowVotingRights(to: .unlimited)
        case .entered(let term, let isNewHistory): enter(term, isNewHistory, &step)
        case .wholeLogCommitted:
            if isLeader, log.last.index > commitIndex { commit(upTo: log.last.index, &step) }
        case .skippedAhead(let snapshot):
            precondition(isLeader && snapshot.last > log.last, "a leader skips its whole log")
            install(snapshot, &step)
            restartProgress { _ in true }
        }
        return finish(&step, since: before)
    }

    /// "Once a given server adds the new configuration entry to its log, it uses that configuration
    /// for all future decisions" (§6).
    private mutating func adopt(_ next: Membership, _ learners: [NodeID], _ step: inout Step) {
        let hasSameQuorums = membership.hasSameQuorums(as: next)
        (membership, self.learners) = (next, learners)
        others = next.members.filter { $0 != id }
        let all = others + learners
        heartbeats.adapt(followers: all.count, timing)
        if !hasSameQuorums {
            restartCampaign(&step)
            role.follower?.inquiry?.missing = others
            earlierPromise?.inquiry?.missing = others
            if durable.isEmpty { (recovery, isBootstrapping) = (Recovery(at: step.now), false) }
        }
        if !mayVoteForItself { role.follower?.preVote = nil }
        guard var leader = role.leader else { return }
        leader.followers.removeAll { !all.contains($0.peer) }
        leader.followers += all.filter { leader[$0] == nil }.map(newProgress)
        if !hasSameQuorums { leader.failureDetector = trust(from: step.now) }
        role = .leader(leader)
        guard next.contains(id), leader.transfer.map({ others.contains($0.target) }) ?? true else {
            return stepDown(.lostQuorum, &step)
        }
        advanceCommit(&step)
    }

    private mutating func restartProgress(of isMeant: (NodeID) -> Bool) {
        guard let followers = role.leader?.followers else { return }
        let restarted = followers.map { isMeant($0.peer) ? newProgress(of: $0.peer) : $0 }
        role.leader?.followers = restarted
    }

    /// Forgets the votes so far, and asks again in a moment.
    private mutating func restartCampaign(_ step: inout Step) {
        loseElection(&step)
        guard role.follower?.preVote != nil else { return }
        let turn = turn(after: nil, &step)
        role.follower?.preVote = nil
        role.follower?.timer.turn = turn
    }

    private mutating func setProbing(_ isProbing: Bool, _ step: inout Step) {
        timing.isProbing = isProbing
        heartbeats.adapt(followers: others.count + learners.count, timing)
        if !isProbing { role.follower?.failureDetector = .off }
        noteReception(&step)
    }

    /// Stops leading and standing.
    private mutating func withdraw(_ step: inout Step) {
        if isLeader { stepDown(.lostQuorum, &step) }
        abandonCampaign(&step)
    }

    private mutating func enter(_ term: Term, _ isNewHistory: Bool, _ step: inout Step) {
        guard term > durable.term || isNewHistory else { return }
        withdraw(&step)
        if term > durable.term { advance(to: term) }
        becomeFollower(&step)
        guard isNewHistory else { return }
        (lastAcknowledged, failedElections) = (step.now, 0)
        let turn = turn(after: nil, &step)
        role.follower?.timer.turn = turn
    }
}

// What a leader must know before it changes the members.
extension RaftNode {
    /// Whether a follower has answered this leader within the minimum election timeout.
    package func hears(_ peer: NodeID, at now: Instant) -> Bool {
        role.leader?[peer]?.isLive(at: now, timing) ?? false
    }

    /// Whether a follower answers, and has the committed log or lacks only entries in flight.
    package func hasCaughtUp(_ peer: NodeID, at now: Instant) -> Bool {
        guard let follower = role.leader?[peer], hears(peer, at: now) else { return false }
        return follower.match >= commitIndex
            || follower.backlog?.isMeasured == true && follower.keepsUp(at: now, timing)
    }

    /// Whether the present members carry everything that earlier members carried at `instant`, when
    /// the log ended at `index`.
    ///
    /// A majority has those entries. It has also answered a later round, so its promises outlast this
    /// leader's earlier leases. The leases of earlier leaders are over.
    package func membersCarry(_ index: LogIndex, since instant: Instant, at now: Instant) -> Bool {
        guard let leader = role.leader, leader.transfer == nil, now >= leader.leaseFreeFrom,
            let answered = answeredByMajority(leader, at: now)
        else { return false }
        return answered >= instant && replicatedByMajority(leader) >= index
    }
}

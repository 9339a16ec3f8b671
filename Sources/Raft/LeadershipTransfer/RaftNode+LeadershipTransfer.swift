extension RaftNode {
    /// Begins to transfer the leadership to `target`, or to the best follower if `target` is `nil`
    /// (dissertation §3.10).
    ///
    /// Suppose that peer 1 leads term 4 with 20 entries, and hands over to peer 2, which has 18.
    /// Peer 1 gives up its lease, stops accepting commands, and waits until peer 2 has entries 19
    /// and 20. Only then does it send `TimeoutNow`. Peer 2 starts an election for term 5 at once,
    /// and the other peers vote for it even though they have just heard from peer 1. If peer 2 had
    /// started with only 18 entries, its new term would have deposed peer 1, but no peer with 20
    /// entries would have voted for it.
    ///
    /// If the target does not take over, the leader tries the next successor. It steps down if no
    /// follower has taken over within `Timing.transferTimeout`.
    mutating func startTransfer(to target: NodeID?, _ step: inout Step) {
        if let refusal = transferRefusal(to: target, at: step.now) {
            return step.observe(.transferRefused(refusal))
        }
        guard let leader = role.leader, let successor = successor(of: leader, target, step.now)
        else { return }
        var request = TimeoutNow(term: durable.term, leader: id, lease: nil)
        request.isLeaderDeaf = leader.isDeaf
        role.leader?.transfer = LeadershipTransfer(
            target: successor, isTargetChosenByLeader: target == nil, firstRequestTime: step.now,
            giveUpTime: step.now + timing.transferTimeout, nextRequestTime: step.now,
            request: request)
        step.observe(.transferStarted(to: successor, durable.term))
        continueTransfer(&step)
    }

    /// Returns the reason why this peer cannot hand over to `target`, or `nil` if it can.
    ///
    /// If `target` is `nil`, any follower may take over.
    public func transferRefusal(to target: NodeID?, at now: Instant) -> TransferRefusal? {
        guard let leader = role.leader else { return .notLeader(self.leader) }
        if let transfer = leader.transfer { return .underWay(to: transfer.target) }
        guard successor(of: leader, target, now) == nil else { return nil }
        let referenceTime = leader.livenessReferenceTime(at: now)
        let responsive = leader.followers.filter { $0.isResponsive(at: referenceTime, timing) }
        let live = responsive.map(\.peer)
        let isHeard = target.map(live.contains) ?? !live.isEmpty
        return isHeard ? .unwilling(target) : .noLiveFollower(target)
    }

    /// Returns the followers that could take over now, with the best one first.
    ///
    /// The result is empty if this peer is not the leader or is already handing over.
    ///
    /// A follower qualifies if it wants to lead and has answered one of the last three rounds of
    /// heartbeats. Followers that have reported poor links come last. Otherwise, the followers are
    /// sorted by these criteria, in order:
    ///
    /// 1. Followers whose disks keep up with the log come first. The others are sorted by how many
    ///    entries they lack.
    /// 2. Followers that have the whole log, apart from entries that are in flight, come first.
    /// 3. Followers that have answered one of the last two rounds come first.
    /// 4. The follower with the fitter service comes first.
    /// 5. After a failure, the follower on which the service last worked comes first.
    /// 6. The follower with the higher priority comes first.
    public func successors(at now: Instant) -> [NodeID] {
        guard let leader = role.leader, leader.transfer == nil else { return [] }
        return successors(of: leader, now)
    }

    /// Returns the followers that should be asked to take over if this leader's process dies.
    ///
    /// These are normally the followers that could take over now. If there are none, the result is
    /// the followers that could have taken over most recently. Such a follower may merely be
    /// suspended, and then receives the request when it resumes.
    package func successorsIfLeaderDies(at now: Instant) -> [NodeID] {
        let current = successors(at: now)
        guard current.isEmpty, let leader = role.leader else { return current }
        let contactTimes = liveFollowers(of: leader, now).filter(\.isWilling).compactMap(
            \.lastAnsweredSendTime)
        return contactTimes.lazy.map(successors(at:)).first { !$0.isEmpty } ?? []
    }

    /// Returns whether `target` can take over, and is fast enough to receive the whole log during a
    /// leadership transfer.
    ///
    /// If `target` is `nil`, any such follower is enough.
    ///
    /// Under heavy load, every follower's disk may lag. A follower then also qualifies if it has
    /// all committed entries and is still saving new ones.
    package func hasSuccessorThatKeepsUp(_ target: NodeID?, at now: Instant) -> Bool {
        guard let leader = role.leader else { return false }
        let referenceTime = leader.livenessReferenceTime(at: now)
        return successors(at: now).contains { peer in
            guard target == nil || target == peer, let follower = leader[peer] else { return false }
            let isSaving = follower.lagTracker?.lastGrowthTime.map {
                referenceTime < $0 + timing.transferTimeout
            }
            let isCurrentAndSaving = isSaving == true && follower.match >= commitIndex
            return follower.keepsUp(at: referenceTime, timing) || isCurrentAndSaving
        }
    }

    private func successors(of leader: Leader, _ now: Instant) -> [NodeID] {
        let referenceTime = leader.livenessReferenceTime(at: now)
        // A follower that did not answer one of the last two rounds may have died.
        let recent = referenceTime - timing.twoRoundsWindow
        var ranks: [(UInt64, Int, Int, Fitness.SuitabilityRank, Int, peer: NodeID)] = []
        ranks.reserveCapacity(leader.followers.count)
        for follower in leader.followers
        where follower.isWilling && follower.isResponsive(at: referenceTime, timing) {
            let priority = membership.priority(of: follower.peer)
            guard priority > 0 else { continue }
            let lastAnswered = follower.lastAnsweredSendTime ?? .zero
            let keepsUp = follower.keepsUp(at: referenceTime, timing)
            let missingEntries = keepsUp ? 0 : log.last.index.number - follower.match.number
            let logRank = follower.isUpToDate(with: log) ? 0 : 1
            let contactRank = lastAnswered >= recent ? 0 : 1
            let priorityRank = follower.peer == host.recentRuns?.fallbackPeer ? Int.min : -priority
            ranks.append(
                (
                    missingEntries, logRank, contactRank, follower.fitness.rank, priorityRank,
                    follower.peer
                ))
        }
        ranks.sort { $0 < $1 }
        let peers = ranks.map { $0.peer }
        guard leader.followers.contains(where: { $0.links == .poor }) else { return peers }
        return peers.filter { leader[$0]?.links != .poor }
            + peers.filter { leader[$0]?.links == .poor }
    }

    /// Returns the followers that are known to be alive.
    ///
    /// A follower counts as alive if it has answered a request that was sent within the last
    /// minimum election timeout.
    func liveFollowers(of leader: Leader, _ now: Instant) -> [Progress] {
        leader.followers.filter { $0.isLive(at: now, timing) }
    }

    /// Returns `target` if that follower can take over, or the best successor if `target` is `nil`.
    private func successor(of leader: Leader, _ target: NodeID?, _ now: Instant) -> NodeID? {
        let candidates = successors(of: leader, now)
        return target == nil ? candidates.first : candidates.first { $0 == target }
    }

    /// Sends `TimeoutNow` to the transfer's target once the target has the whole log.
    ///
    /// The request is repeated until a follower takes over or the transfer times out.
    mutating func continueTransfer(_ step: inout Step) {
        replaceLaggingTarget(&step)
        guard let leader = role.leader, let transfer = leader.transfer else { return }
        guard step.now < transfer.giveUpTime else {
            return abandonTransfer(to: transfer.target, &step)
        }
        // "The prior leader fully updates the target's log to match its own" (§3.10).
        guard leader[transfer.target]?.match == log.last.index || transfer.hasSentRequest else {
            role.leader?.transfer?.firstRequestTime = step.now
            role.leader?.transfer?.nextRequestTime = step.now + Timing.transferRetryInterval
            return
        }
        role.leader?.transfer?.hasSentRequest = true
        // A leader that cannot receive would not notice that its first target has started an
        // election, so it stays with that target.
        let end = transfer.firstRequestTime + takeoverTimeout(for: transfer.target, of: leader)
        if !leader.isDeaf, step.now >= end { switchToNextSuccessor(&step) }
        role.leader?.transfer?.nextRequestTime = step.now + Timing.transferRetryInterval
        guard let target = role.leader?.transfer?.target else { return }
        step.send(.timeoutNow(timeoutNowRequest(for: transfer, at: step.now)), to: target)
    }

    /// Replaces an unsuitable transfer target with a follower that has the whole log.
    ///
    /// This happens only before `TimeoutNow` has been sent. A target is unsuitable if it has
    /// stopped replying. A target that the leader chose itself is also unsuitable if it falls
    /// behind.
    private mutating func replaceLaggingTarget(_ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer,
            !transfer.hasSentRequest, step.now < transfer.giveUpTime,
            let target = leader[transfer.target]
        else { return }
        let isChosenAndLagging =
            transfer.isTargetChosenByLeader && !target.keepsUp(at: step.now, timing)
        guard isChosenAndLagging || !target.isResponsive(at: step.now, timing),
            let best = successors(of: leader, step.now).first, leader[best]?.match == log.last.index
        else { return }
        role.leader?.transfer?.target = best
        role.leader?.transfer?.firstRequestTime = step.now
        step.observe(.transferStarted(to: best, durable.term))
    }

    /// Returns how long the leader waits for `target` to take over before it tries another
    /// follower.
    ///
    /// The wait covers a round trip, because two followers that start elections at the same time
    /// could split the vote.
    private func takeoverTimeout(for target: NodeID, of leader: Leader) -> Duration {
        Timing.transferRetryInterval * 2
            + max(Timing.transferRetryInterval, (leader[target]?.roundTrip ?? .zero) * 9 / 8)
    }

    /// Switches the transfer to the best successor that has not been tried yet.
    ///
    /// If all have been tried, it switches to the best one other than the current target.
    ///
    /// Two followers may then both have received `TimeoutNow`. That is safe, because at most one of
    /// them can win the next term, and the leader gave up its lease before it sent the first
    /// request.
    private mutating func switchToNextSuccessor(_ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer else { return }
        let candidates = successors(of: leader, step.now)
        let untried = candidates.first { !transfer.hasTried($0) }
        guard let next = untried ?? candidates.first(where: { $0 != transfer.target }) else {
            return
        }
        role.leader?.transfer?.changeTarget(to: next, at: step.now)
        if untried != nil { step.observe(.transferStarted(to: next, durable.term)) }
    }

    /// Switches the transfer to the next successor at once, because `peer` cannot take over.
    ///
    /// If every successor has already been tried, the leader waits instead. It would otherwise send
    /// requests as fast as the followers refuse them.
    mutating func handleRefusedTransfer(by peer: NodeID, _ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer, transfer.target == peer,
            step.now < transfer.giveUpTime,
            successors(of: leader, step.now).contains(where: { !transfer.hasTried($0) })
        else { return }
        switchToNextSuccessor(&step)
        continueTransfer(&step)
    }

    /// Handles a follower's reply to `TimeoutNow`.
    ///
    /// A reply in the old term means that the follower could not start an election.
    mutating func handleTimeoutNowReply(
        _ reply: TimeoutNow.Reply, from peer: NodeID, _ step: inout Step
    ) {
        guard let leader = role.leader, let transfer = leader.transfer,
            transfer.target == peer, reply.term == transfer.request.term,
            let sendTime = step.requestSendTime, sendTime >= leader.electionTime
        else { return }
        handleRefusedTransfer(by: peer, &step)
        guard role.leader?.transfer?.target == peer else { return }
        abandonTransfer(to: peer, &step)
        // The followers were drained after their last replies. If this peer had known that, it
        // would still be the leader, so it runs for election again at once.
        if isLastResort { scheduleElection(replacing: id, &step) }
    }

    /// Steps down after a failed transfer, and schedules a new election for this peer.
    ///
    /// The leader cannot simply resume its term. Its `TimeoutNow` request may still be on its way,
    /// and would tell the successor that this leader has given up its lease. Both peers could then
    /// hold a lease at once.
    ///
    /// A drained peer, which should avoid leading, schedules no election. That gives the other
    /// peers a full election timeout to go first. A leader that no majority answers gives way.
    private mutating func abandonTransfer(to target: NodeID, _ step: inout Step) {
        if let leader = role.leader, canReleaseLease, isSlowToRenewLease(leader, at: step.now) {
            return giveWay(&step)
        }
        stepDown(.transferFailed(to: target), &step)
        if !isLastResort { scheduleElection(replacing: id, &step) }
    }

    /// Handles the leader's request to take over, by starting an election at once.
    ///
    /// The request is obeyed only if it comes from the leader of this peer's current term. The
    /// reply contains this peer's term, which shows whether the election has started.
    mutating func handleTimeoutNow(_ request: TimeoutNow, from peer: NodeID, _ step: inout Step) {
        if request.term == durable.term, let follower = role.follower,
            follower.leader == nil || follower.leader == peer, mayStartElection
        {
            leasePromise.acceptHandOver(lease: request.lease, at: step.now, timing)
            startElection(request.cause, obeying: request, &step)
        }
        shortenLeaseWait(request, &step)
        let reply = TimeoutNow.Reply(term: durable.term)
        step.sendReply(.timeoutNowReply(reply), to: peer)
    }
}

extension Progress {
    /// Returns whether the follower is live and has answered one of the last three rounds of
    /// heartbeats.
    ///
    /// Being live is not enough, because with a long election timeout a dead follower still counts
    /// as live for seconds. The leader must not stop the service in order to hand over to a dead
    /// follower.
    func isResponsive(at now: Instant, _ timing: Timing) -> Bool {
        let window = timing.heartbeatInterval * 3 + (roundTrip ?? .zero)
        let lastAnswered = lastAnsweredSendTime ?? .zero
        return isLive(at: now, timing) && now < lastAnswered + window
    }

    /// Returns whether the follower has the whole log, apart from entries that are in flight.
    func isUpToDate(with log: Log) -> Bool {
        if case .replicate = mode { true } else { match == log.last.index }
    }
}

extension Leader {
    /// Returns the reason to report when this leader steps down because `peer` is in a later term.
    ///
    /// During a transfer, the later term most likely means that the target has taken over.
    func stepDownReason(causedBy peer: NodeID, in term: Term) -> StepDownReason {
        guard let transfer else { return .higherTerm(term, peer) }
        return .transferred(to: transfer.earlierTargets.contains(peer) ? peer : transfer.target)
    }
}

extension LeadershipTransfer {
    /// The time at which the leader must repeat `TimeoutNow` or give up on the transfer.
    var deadline: Instant { min(nextRequestTime, giveUpTime) }

    /// Returns whether `peer` is the current target of this transfer or was an earlier one.
    func hasTried(_ peer: NodeID) -> Bool { peer == target || earlierTargets.contains(peer) }

    /// Makes `next` the target of the transfer, because the current target did not take over.
    mutating func changeTarget(to next: NodeID, at now: Instant) {
        if !earlierTargets.contains(target) { earlierTargets.append(target) }
        target = next
        firstRequestTime = now
    }
}

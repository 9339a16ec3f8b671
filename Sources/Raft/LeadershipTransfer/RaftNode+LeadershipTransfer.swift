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
        guard let leader = role.leader,
            let successor = target ?? rankSuccessors(at: step.now).choose(for: .cannotStay)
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
        return rankSuccessors(at: now).refusal(ofTransferTo: target)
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
        guard isChosenAndLagging || target.contact(at: step.now, timing) == .silent,
            let best = rankSuccessors(at: step.now).replacementTarget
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
        guard let transfer = role.leader?.transfer else { return }
        let successors = rankSuccessors(at: step.now)
        let untried = successors.nextTarget(after: transfer.triedTargets)
        guard let next = untried ?? successors.nextTarget(after: [transfer.target]) else { return }
        role.leader?.transfer?.changeTarget(to: next, at: step.now)
        if untried != nil { step.observe(.transferStarted(to: next, durable.term)) }
    }

    /// Switches the transfer to the next successor at once, because `peer` cannot take over.
    ///
    /// If every successor has already been tried, the leader waits instead. It would otherwise send
    /// requests as fast as the followers refuse them.
    mutating func handleRefusedTransfer(by peer: NodeID, _ step: inout Step) {
        guard let transfer = role.leader?.transfer, transfer.target == peer,
            step.now < transfer.giveUpTime,
            rankSuccessors(at: step.now).nextTarget(after: transfer.triedTargets) != nil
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

    /// The current target of this transfer and all earlier ones.
    var triedTargets: [NodeID] { earlierTargets + [target] }

    /// Makes `next` the target of the transfer, because the current target did not take over.
    mutating func changeTarget(to next: NodeID, at now: Instant) {
        if !earlierTargets.contains(target) { earlierTargets.append(target) }
        target = next
        firstRequestTime = now
    }
}

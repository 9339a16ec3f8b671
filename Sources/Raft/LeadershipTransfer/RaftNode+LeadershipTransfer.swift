extension RaftNode {
    /// Starts to hand over to the named follower, or to the best one (dissertation §3.10).
    mutating func startTransfer(to target: NodeID?, _ step: inout Step) {
        if let refusal = transferRefusal(to: target, at: step.now) {
            return step.observe(.transferRefused(refusal))
        }
        guard let leader = role.leader, let successor = successor(of: leader, target, step.now)
        else { return }
        var order = TimeoutNow(term: durable.term, leader: id, lease: nil)
        order.isLeaderDeaf = leader.isDeaf
        role.leader?.transfer = LeadershipTransfer(
            target: successor, isOwnChoice: target == nil, since: step.now,
            limit: step.now + timing.transferLimit, nextRequest: step.now, order: order)
        step.observe(.transferStarted(to: successor, durable.term))
        continueTransfer(&step)
    }

    /// Why this peer cannot hand over to `target`, or to any follower; `nil` if it can.
    public func transferRefusal(to target: NodeID?, at now: Instant) -> TransferRefusal? {
        guard let leader = role.leader else { return .notLeader(self.leader) }
        if let transfer = leader.transfer { return .underWay(to: transfer.target) }
        guard successor(of: leader, target, now) == nil else { return nil }
        let present = leader.present(at: now)
        let live = leader.followers.filter { $0.isResponsive(at: present, timing) }.map(\.peer)
        let isHeard = target.map(live.contains) ?? !live.isEmpty
        return isHeard ? .unwilling(target) : .noLiveFollower(target)
    }

    /// The followers that could take over now, the best first; empty if this peer does not lead or
    /// is handing over.
    ///
    /// They answered one of the last three rounds, and want to lead. First come those whose
    /// disks keep up with the log, and then the others, by what is on their disks. Among equals,
    /// those come first that answered one of the last two rounds. Then the fitness of their
    /// services decides, and then the priority.
    public func successors(at now: Instant) -> [NodeID] {
        guard let leader = role.leader, leader.transfer == nil else { return [] }
        return successors(of: leader, now)
    }

    /// The followers to order if this leader dies: the successors, or else the last ones.
    ///
    /// Followers that have just fallen silent may be paused, and get the order when they wake.
    package func successorsAfterDeath(at now: Instant) -> [NodeID] {
        let present = successors(at: now)
        guard present.isEmpty, let leader = role.leader else { return present }
        let heard = liveFollowers(of: leader, now).filter(\.isWilling).compactMap(\.answered)
        return heard.lazy.map(successors(at:)).first { !$0.isEmpty } ?? []
    }

    /// Whether this follower, or any if `nil`, can be expected to get the whole log in a transfer.
    ///
    /// Under a load that no disk keeps up with, that includes a follower that sets the pace: it has
    /// all committed entries, and is still saving others.
    package func hasReadySuccessor(_ target: NodeID?, at now: Instant) -> Bool {
        guard let leader = role.leader else { return false }
        let present = leader.present(at: now)
        return successors(at: now).contains { peer in
            guard target ?? peer == peer, let follower = leader[peer] else { return false }
            let isSaving = follower.backlog?.grown.map { present < $0 + timing.transferLimit }
            return follower.keepsUp(at: present, timing)
                || isSaving == true && follower.match >= commitIndex
        }
    }

    private func successors(of leader: Leader, _ now: Instant) -> [NodeID] {
        let present = leader.present(at: now)
        // A follower that did not answer one of the last two rounds may have died.
        let recent = present - timing.lastTwoRounds
        var ranks: [(UInt64, Int, Int, Fitness.Rank, Int, peer: NodeID)] = []
        ranks.reserveCapacity(leader.followers.count)
        for follower in leader.followers
        where follower.isWilling && follower.isResponsive(at: present, timing) {
            let priority = membership.priority(of: follower.peer)
            guard priority > 0 else { continue }
            let isRecent = follower.answered ?? .zero >= recent
            let keepsUp = follower.keepsUp(at: present, timing)
            ranks.append(
                (
                    keepsUp ? 0 : log.last.index.number - follower.match.number,
                    follower.isUpToDate(with: log) ? 0 : 1, isRecent ? 0 : 1, follower.fitness.rank,
                    -priority, follower.peer
                ))
        }
        ranks.sort { $0 < $1 }
        return ranks.map { $0.peer }
    }

    func liveFollowers(of leader: Leader, _ now: Instant) -> [Progress] {
        leader.followers.filter { $0.isLive(at: now, timing) }
    }

    /// The named follower if it can take over; the best one if none is named.
    private func successor(of leader: Leader, _ target: NodeID?, _ now: Instant) -> NodeID? {
        let able = successors(of: leader, now)
        return target == nil ? able.first : able.first { $0 == target }
    }

    /// Repeats the order to take over, or steps down because no follower does so in time.
    mutating func continueTransfer(_ step: inout Step) {
        replaceLaggingTarget(&step)
        guard let leader = role.leader, let transfer = leader.transfer else { return }
        guard step.now < transfer.limit else { return abandonTransfer(to: transfer.target, &step) }
        // "The prior leader fully updates the target's log to match its own" (§3.10).
        guard leader[transfer.target]?.match == log.last.index || transfer.isTold else {
            role.leader?.transfer?.since = step.now
            role.leader?.transfer?.nextRequest = step.now + Timing.transferPause
            return
        }
        role.leader?.transfer?.isTold = true
        // A deaf leader cannot hear that the first follower stands for election, so it keeps to
        // that one.
        let end = transfer.since + patience(with: transfer.target, of: leader)
        if !leader.isDeaf, step.now >= end { passOver(&step) }
        role.leader?.transfer?.nextRequest = step.now + Timing.transferPause
        guard let target = role.leader?.transfer?.target else { return }
        step.send(.timeoutNow(order(of: transfer, at: step.now)), to: target)
    }

    /// Turns to a follower that has the whole log, if the target falls silent before it gets the
    /// order, or if one that this leader chose falls behind.
    private mutating func replaceLaggingTarget(_ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer,
            !transfer.isTold, step.now < transfer.limit, let target = leader[transfer.target],
            transfer.isOwnChoice && !target.keepsUp(at: step.now, timing)
                || !target.isResponsive(at: step.now, timing),
            let best = successors(of: leader, step.now).first, leader[best]?.match == log.last.index
        else { return }
        role.leader?.transfer?.target = best
        role.leader?.transfer?.since = step.now
        step.observe(.transferStarted(to: best, durable.term))
    }

    /// How long a successor has to answer: two that stand together could split the votes.
    private func patience(with target: NodeID, of leader: Leader) -> Duration {
        Timing.transferPause * 2
            + max(Timing.transferPause, (leader[target]?.roundTrip ?? .zero) * 9 / 8)
    }

    /// Turns to the best successor that has not had the order; if all have, to the best of the
    /// others.
    ///
    /// Two followers may then have the order. That is safe: at most one of them wins the next term,
    /// and the leader gave up its lease before it sent the first order.
    private mutating func passOver(_ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer else { return }
        let able = successors(of: leader, step.now)
        let untold = able.first { !transfer.wasTold($0) }
        guard let next = untold ?? able.first(where: { $0 != transfer.target }) else { return }
        role.leader?.transfer?.turn(to: next, at: step.now)
        if untold != nil { step.observe(.transferStarted(to: next, durable.term)) }
    }

    /// Turns to the next successor at once, because this one cannot take over.
    ///
    /// If every successor has had the order, the leader waits, or it would repeat the order as fast
    /// as they refuse.
    mutating func handleRefusedOrder(by peer: NodeID, _ step: inout Step) {
        guard let leader = role.leader, let transfer = leader.transfer, transfer.target == peer,
            step.now < transfer.limit,
            successors(of: leader, step.now).contains(where: { !transfer.wasTold($0) })
        else { return }
        passOver(&step)
        continueTransfer(&step)
    }

    /// A successor that is still in the old term cannot stand for election.
    mutating func handleTimeoutNowReply(
        _ reply: TimeoutNow.Reply, from peer: NodeID, _ step: inout Step
    ) {
        guard let leader = role.leader, let transfer = leader.transfer,
            transfer.target == peer, reply.term == transfer.order.term,
            let asked = step.asked, asked >= leader.since
        else { return }
        handleRefusedOrder(by: peer, &step)
        guard role.leader?.transfer?.target == peer else { return }
        abandonTransfer(to: peer, &step)
        // The followers were drained since their last replies. Had this peer known, it would still lead.
        if isLastResort { stand(after: id, &step) }
    }

    /// Steps down after a failed transfer, and stands for election itself: an order that is still
    /// under way must not meet a new lease.
    ///
    /// A drained peer leaves the others an election timeout.
    private mutating func abandonTransfer(to target: NodeID, _ step: inout Step) {
        stepDown(.transferFailed(to: target), &step)
        if !isLastResort { stand(after: id, &step) }
    }

    /// Stands for election at once, because the leader of exactly this term ordered it.
    mutating func handleTimeoutNow(_ order: TimeoutNow, from peer: NodeID, _ step: inout Step) {
        if order.term == durable.term, let follower = role.follower,
            follower.leader ?? peer == peer, mayVoteForItself
        {
            shortenLease(order.lease, &step)
            startElection(order.cause, obeying: order, &step)
        }
        noteLaterWill(order, &step)
        let reply = TimeoutNow.Reply(term: durable.term)
        step.answer(.timeoutNowReply(reply), to: peer)
    }
}

extension Progress {
    /// Whether the follower is live, and has answered one of the last three rounds.
    ///
    /// Under a long timeout, a follower counts as live for seconds after its death. The service must
    /// not stop for such a successor.
    func isResponsive(at now: Instant, _ timing: Timing) -> Bool {
        let span = timing.heartbeatInterval * 3 + (roundTrip ?? .zero)
        return isLive(at: now, timing) && now < (answered ?? .zero) + span
    }

    /// Whether the follower has the whole log, except for entries that are under way.
    func isUpToDate(with log: Log) -> Bool {
        if case .replicate = flow { true } else { match == log.last.index }
    }
}

extension Leader {
    /// Why this leader steps down when it hears of a later term from `peer`.
    ///
    /// During a transfer, most likely the current target took over.
    func loss(to peer: NodeID, in term: Term) -> StepDownReason {
        guard let transfer else { return .higherTerm(term, peer) }
        return .transferred(to: transfer.passedOver.contains(peer) ? peer : transfer.target)
    }
}

extension LeadershipTransfer {
    /// When to repeat the order or give up.
    var deadline: Instant { min(nextRequest, limit) }

    /// Whether this follower was sent the order.
    func wasTold(_ peer: NodeID) -> Bool { peer == target || passedOver.contains(peer) }

    /// Sends further orders to `next`, because the current target did not take over.
    mutating func turn(to next: NodeID, at now: Instant) {
        if !passedOver.contains(target) { passedOver.append(target) }
        target = next
        since = now
    }
}

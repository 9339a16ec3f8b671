// A leader whose lease is not renewed in time has to stop its service. If it kept leading, its
// heartbeats would keep the followers loyal, and the service would run nowhere. So it *gives way*:
// it steps down, and tells the others with a `LeaseRelease`.
extension RaftNode {
    /// Whether this peer has work that must stop before the lease ends.
    var hasService: Bool { host.reportsWork && timing.leaseNotice > .zero }

    /// Whether this peer is a leader, and all followers that it has heard understand a release.
    var canReleaseLease: Bool {
        guard host.reportsWork, let leader = role.leader else { return false }
        return leader.followers.allSatisfy { $0.links != nil || $0.lastAnsweredSendTime == nil }
    }

    /// Gives way if the lease was not renewed in time, and another peer may do better.
    ///
    /// Suppose that the minimum election timeout is 3 s, and that the replies to peer 1 are lost
    /// from 0 s on. At 2.5 s, its service is told to stop. Once the service has ended, peer 1 gives
    /// way, and peer 2 starts the service a few milliseconds later.
    ///
    /// A leader without running work has lost nothing yet, so it first probes its followers.
    mutating func giveWayIfLeaseIsLost(isWorkInterrupted: Bool, _ step: inout Step) {
        guard let leader = role.leader, host.work != .running,
            isWorkInterrupted || leader.isOutOfTouch,
            canReleaseLease, mayBeReplaced(leader, at: step.now)
        else { return }
        giveWay(&step)
    }

    /// Steps down for lack of a majority, and releases the lease if the followers understand that.
    mutating func giveWay(_ step: inout Step) {
        guard canReleaseLease else { return stepDown(.lostQuorum, &step) }
        // Only a leader knows when the earlier leases end, so this must precede the step-down.
        let lease = host.leaseAfterGivingWay(
            earlierLeasesEnd: leaseFreeFrom ?? step.now, at: step.now)
        stepDown(.lostQuorum, &step)
        adoptRelease(LeaseRelease(leader: id, lease: lease), &step)
        linkCheck?.quality = .poor
    }

    /// Returns whether this leader's lease is in danger, because a majority is slow to answer.
    func isSlowToRenewLease(_ leader: Leader, at now: Instant) -> Bool {
        leader.hasAlwaysBeenSlow
            || now > lastQuorumContact(of: leader, at: now) + timing.promptRenewalWindow
    }

    /// Returns whether the other peers may be able to run the service without this leader.
    ///
    /// A leader with bad links learns little, so it assumes so unless it has evidence to the
    /// contrary. That evidence keeps the leadership from circling. If all links are slow, peer 1
    /// may give way to peer 2. But peer 2 knows that its own election was slow, and that no peer
    /// beat it. So it stays until a follower reports good links.
    private func mayBeReplaced(_ leader: Leader, at now: Instant) -> Bool {
        let voters = leader.followers.filter { $0.recentLinks(at: now, timing) != .poor }
        let successors = voters.filter(mayRunService)
        guard !successors.isEmpty, formQuorum(voters) else { return false }
        let contact = lastQuorumContact(of: leader, at: now)
        let possiblyUp = voters.filter { !$0.refusesConnections }
        let heard = possiblyUp.filter { $0.isLive(at: contact, timing) }
        // A leader that cannot vote could not help to elect anybody, if the others turn out to be
        // too few.
        guard abstention == nil || formQuorum(heard) else { return false }
        if successors.contains(where: { $0.recentLinks(at: now, timing) == .good }) { return true }
        // A silent follower may be cut off from this leader alone. Finding out costs an election,
        // which is worthwhile only if a service is waiting for the lease. It is too risky if the
        // followers that were heard are broken, because they might win, or be unable to vote.
        let contenders = heard.filter { membership.priority(of: $0.peer) > 0 }
        let countsOnSilentPeers =
            hasService && (contenders.isEmpty || contenders.contains(where: mayRunService))
        return !leader.hasAlwaysBeenSlow && formQuorum(countsOnSilentPeers ? possiblyUp : heard)
    }

    /// Returns whether these followers are a majority without the leader.
    func formQuorum(_ followers: [Progress]) -> Bool {
        membership.isQuorum(where: followers.map(\.peer).contains)
    }

    /// Returns whether a follower would lead, and is not known to be unable to run the service.
    private func mayRunService(_ follower: Progress) -> Bool {
        guard follower.isWilling, membership.priority(of: follower.peer) > 0 else { return false }
        return switch follower.fitness.rank {
        // A failure in term zero means that the program is missing. Such a follower is worth a try
        // only if the service has failed on this leader too.
        case .failed(.zero), .failing, .lastResort: host.fitness.failure != nil
        case .healthy, .failed: true
        }
    }
}

extension Progress {
    /// Returns the quality of the follower's links, or `nil` if its last report is out of date.
    fileprivate func recentLinks(at now: Instant, _ timing: Timing) -> LinkRating? {
        isLive(at: now - (roundTrip ?? .zero), timing) ? links : nil
    }
}

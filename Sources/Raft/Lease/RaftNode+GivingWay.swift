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
            canReleaseLease,
            rankSuccessors(at: step.now).mayReplaceLeader(
                thatCanVote: abstention == nil, hasService: hasService)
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
}

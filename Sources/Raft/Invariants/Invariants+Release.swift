// These rules are the premises of the argument that a `LeaseRelease` is safe (see <doc:Safety>).
// They avoid `currentRelease` and `leaseAfterGivingWay`, so that they notice a bug in those too.
extension Invariants {
    /// Checks how a step creates, accepts or obeys the release of a lease.
    mutating func checkRelease(
        from old: RaftNode, to new: RaftNode, by event: Event, at now: Instant
    ) {
        if old.leasePromise.releasedTerm?.term == new.durable.term,
            old.record?.clusterID == new.record?.clusterID
        {
            expect(
                new.leasePromise.releasedTerm == old.leasePromise.releasedTerm,
                "a release is final for its term")
            let before = old.leasePromise.times.lastAcknowledgement ?? .zero
            let after = new.leasePromise.times.lastAcknowledgement ?? .zero
            expect(after <= before, "no heartbeat of a released term renews a promise")
        }
        guard let released = new.leasePromise.releasedTerm else { return }
        if released.term == new.durable.term {
            expect(new.role.follower != nil, "nobody leads or campaigns in a released term")
            expect(!new.isLeaderAlive(at: now), "nobody is loyal to a leader that has given way")
        }
        guard released != old.leasePromise.releasedTerm else { return }
        expect(released.term == new.durable.term, "a release is accepted only in its own term")
        if case .received(let message, _, _) = event, let received = message.releasedTerm {
            expect(released == received, "a release is accepted unchanged, and for its own term")
        } else {
            checkOwnRelease(released, from: old, to: new, at: now)
        }
        checkShortenedPromise(by: released.release, from: old, to: new, at: now)
    }

    /// Checks the release in an outgoing message, if there is one.
    mutating func checkRelease(in message: Message, from node: RaftNode) {
        guard let sent = message.releasedTerm else { return }
        expect(
            sent == node.leasePromise.releasedTerm,
            "a release is sent unchanged, and only in its own term")
    }

    private mutating func checkOwnRelease(
        _ released: ReleasedTerm, from old: RaftNode, to new: RaftNode, at now: Instant
    ) {
        guard let leader = old.role.leader, released.term == old.durable.term,
            released.release.leader == old.id
        else { return expect(false, "only the leader of a term releases it") }
        guard let lease = released.release.lease else { return }
        expect(now + lease >= leader.leaseFreeFrom, "a release covers the earlier leaders' leases")
        // The host may have copied `old` before it reported on the work for this step.
        guard new.host.work == .ended, case .until(let promisedEnd) = new.host.leaseUsage else {
            return expect(false, "a release shortens no lease while the work may be running")
        }
        expect(now + lease >= promisedEnd, "a release covers what was promised to clients")
    }

    /// Checks that the peer's votes will still report every lease that may be in use.
    private mutating func checkShortenedPromise(
        by release: LeaseRelease, from old: RaftNode, to new: RaftNode, at now: Instant
    ) {
        let oldTimes = old.leasePromise.times
        let newTimes = new.leasePromise.times
        // A peer that finds its cluster to be new, or that an operator vouches for, has promised
        // nothing.
        if old.recovery != nil || old.isBootstrapping, newTimes.lastAcknowledgement == nil {
            return
        }
        guard let before = old.isLeader ? now : oldTimes.lastAcknowledgement else { return }
        let after = newTimes.lastAcknowledgement ?? .zero
        let promisedEnd = after + new.timing.electionTimeout.lowerBound
        expect(
            after >= before || release.lease.map { promisedEnd >= now + $0 } ?? false,
            "a release shortens a promise no further than to the lease that it names")
        expect(
            after >= newTimes.start, "a release shortens no promise from before the peer's start")
    }
}

extension Message {
    /// The release that this message carries, together with the term that it ends.
    var releasedTerm: ReleasedTerm? {
        let release: LeaseRelease? =
            switch self {
            case .probe(let probe): probe.release
            case .probeReply(let reply): reply.release
            case .requestVote, .requestVoteReply, .appendEntries, .appendEntriesReply, .timeoutNow,
                .timeoutNowReply:
                nil
            }
        return release.map { ReleasedTerm(term: term, release: $0) }
    }
}

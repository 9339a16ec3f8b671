// The release of a lease depends on values that the explorer does not store in its states. It fills
// them in only for the events that read them, which keeps the number of combinations small.
extension RaftNode {
    /// Returns copies of the node that differ in how `event` can create or accept a release.
    ///
    /// `future` is the time to use for a promise to a client that has not expired yet.
    package func releaseVariants(for event: Event, at now: Instant, future: Instant) -> [RaftNode] {
        if isLeader, event == .clockAdvanced { return workVariants(at: now, future: future) }
        guard case .received(let message, _, _) = event else { return [self] }
        var node = self
        if currentRelease != nil, case .probeReply = message {
            node.linkCheck = LinkCheck(at: now)
            return [self, node]
        }
        guard message.releasedTerm != nil else { return [self] }
        node.lastAcknowledgementTime = now
        return [.zero, now].map { startTime in
            node.startTime = startTime
            return node
        }
    }

    /// Forgets what the caller has reported about the work, and the lease of a known release.
    ///
    /// A peer reads that lease only in the step in which it accepts the release. Afterwards it
    /// merely repeats a message that is already in the explorer's network.
    package mutating func eraseReleaseDetails() {
        guard work != .unreported else { return }
        work = .ended
        leaseUsageDeadline = .until(.zero)
        interruptedTerm = nil
        releasedTerm = releasedTerm.map {
            let release = LeaseRelease(leader: $0.release.leader, lease: nil)
            return ReleasedTerm(term: $0.term, release: release)
        }
    }

    /// Returns a copy of the node for each report that its caller can make about the work.
    private func workVariants(at now: Instant, future: Instant) -> [RaftNode] {
        [LeaderWorkStatus.ended, .running, .abandoned].flatMap { work in
            [LeaseUsageDeadline.until(now), .until(future), .unbounded].flatMap { deadline in
                [nil, durable.term].map { interruptedTerm in
                    var node = self
                    node.work = work
                    node.leaseUsageDeadline = deadline
                    node.interruptedTerm = interruptedTerm
                    return node
                }
            }
        }
    }
}

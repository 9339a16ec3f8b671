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
        return leasePromise.renewedVariants(at: now).map { promise in
            node.leasePromise = promise
            return node
        }
    }

    /// Forgets what the caller has reported about the work.
    package mutating func eraseReleaseDetails() {
        guard work != .unreported else { return }
        work = .ended
        leaseUsageDeadline = .until(.zero)
        interruptedTerm = nil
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

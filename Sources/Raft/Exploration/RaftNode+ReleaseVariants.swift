// The release of a lease depends on values that the explorer does not store in its states. It fills
// them in only for the events that read them, which keeps the number of combinations small.
extension RaftNode {
    /// Returns copies of the node that differ in how they react to a release in `message`, or to a
    /// reply after a release.
    package func releaseVariants(receiving message: Message, at now: Instant) -> [RaftNode] {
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

    /// Returns a copy of a leader for each report that its host can make about the work.
    ///
    /// `future` is the time to use for a promise to a client that has not expired yet.
    package func workVariants(at now: Instant, future: Instant) -> [RaftNode] {
        guard isLeader else { return [self] }
        return host.workVariants(at: now, future: future).map { host in
            var node = self
            node.host = host
            return node
        }
    }

    /// Forgets what the host has reported about the work.
    package mutating func eraseWorkDetails() { host.eraseWorkDetails() }
}

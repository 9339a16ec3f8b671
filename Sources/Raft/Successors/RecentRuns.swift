/// Where the service last worked, and where it has failed since.
///
/// No single peer sees a service that fails on one machine after another, so each leader passes
/// this value on to the next. It is only a hint, and Raft's safety does not depend on it.
///
/// Suppose that the service works on peer 1, is moved, and fails on peers 2 and 3. Peer 3 then
/// knows that peer 1 is a better successor than the untried peer 4. If peer 4 has to take over, it
/// knows that its start is not an ordinary one, even if peers 2 and 3 have exited.
package struct RecentRuns: Hashable, Sendable {
    /// The peer that had the last proven run, or `nil` if none is known.
    package let lastWorkingPeer: NodeID?

    /// The peer of each run that has failed since the last proven run, with the latest one last.
    package private(set) var failedPeers: [NodeID]

    /// How many failed runs are remembered, so that the value fits into a heartbeat.
    private static let maximumFailures = 8

    package init(lastWorkingPeer: NodeID? = nil, failedPeers: [NodeID] = []) {
        self.lastWorkingPeer = lastWorkingPeer
        self.failedPeers = failedPeers.suffix(Self.maximumFailures)
    }

    /// Records a failed run, and makes room for it by forgetting a failure that a later one repeats.
    ///
    /// If the oldest were forgotten instead, three failures each on peers 2, 3 and 4 would make the
    /// broken peer 1 look untried.
    package mutating func recordFailure(on peer: NodeID) {
        if isFull {
            let repeated = failedPeers.indices.first {
                failedPeers[($0 + 1)...].contains(failedPeers[$0])
            }
            failedPeers.remove(at: repeated ?? 0)
        }
        failedPeers.append(peer)
    }

    /// Returns whether the last proven run was on `peer`, and nothing has failed since.
    package func isProven(on peer: NodeID) -> Bool {
        lastWorkingPeer == peer && failedPeers.isEmpty
    }

    /// Whether earlier failures may have been forgotten.
    package var isFull: Bool { failedPeers.count == Self.maximumFailures }

    /// The peer to which the service should return after a failure, or `nil` if nothing has failed.
    package var fallbackPeer: NodeID? {
        guard let lastWorkingPeer, !failedPeers.isEmpty else { return nil }
        return failedPeers.contains(lastWorkingPeer) ? nil : lastWorkingPeer
    }
}

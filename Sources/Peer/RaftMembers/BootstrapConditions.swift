package import Raft

/// What a cluster file demands before its peers create a new cluster.
///
/// A file with only loopback addresses demands nothing, because its cluster is an experiment on one
/// machine. The conditions never keep a peer from joining a cluster that exists.
package struct BootstrapConditions: Hashable, Sendable {
    /// Whether every peer in the file must have answered with an empty disk, and not only a
    /// majority.
    ///
    /// Suppose that peer 1 has the store and is cut off, while peers 2 and 3 start with new disks.
    /// They are a majority, so they would run a second copy of the service, with an empty store.
    ///
    /// For the same reason, a recovery that can lose a committed entry then needs an operator.
    package var needsAllPeers: Bool

    /// Whether the peer must have a signing key, without which any local user could change the
    /// store.
    package var needsKey: Bool

    package init(needsAllPeers: Bool = false, needsKey: Bool = false) {
        self.needsAllPeers = needsAllPeers
        self.needsKey = needsKey
    }
}

/// Which of the ``BootstrapConditions`` keeps a peer from creating a cluster.
package enum BootstrapBlocker: String, Hashable, Sendable, CaseIterable {
    case missingKey
    case silentPeers
}

extension MembersPolicy {
    /// Returns the rule by which this peer may create a cluster according to its cluster file.
    func bootstrapRule(for file: ClusterFile) -> BootstrapRule {
        guard file.mayBootstrap, !lacksKey(for: file) else { return .never }
        return file.bootstrapConditions.needsAllPeers ? .allPeers : .majority
    }

    /// Returns the condition that keeps this peer from creating a cluster.
    ///
    /// The result is `nil` if the peer would create none anyway, because its file forbids that or
    /// because it has heard of a cluster to join.
    package func bootstrapBlocker(_ node: RaftNode, _ file: ClusterFile) -> BootstrapBlocker? {
        guard file.mayBootstrap, node.clusterAppearsNew, !node.hasRecord, !node.isQuarantined else {
            return nil
        }
        if lacksKey(for: file) { return .missingKey }
        let isWaiting = file.bootstrapConditions.needsAllPeers && !node.awaitedPeers.isEmpty
        return isWaiting ? .silentPeers : nil
    }

    /// Returns whether this peer has listened in vain for a cluster to join, and lacks the key that
    /// it would need to create one.
    package func isWaitingForKey(_ node: RaftNode, _ file: ClusterFile, at now: Instant) -> Bool {
        bootstrapBlocker(node, file) == .missingKey
            && hasListenedLongEnoughForMembers(node, at: now)
    }

    private func lacksKey(for file: ClusterFile) -> Bool {
        file.bootstrapConditions.needsKey && !hasKeys
    }
}

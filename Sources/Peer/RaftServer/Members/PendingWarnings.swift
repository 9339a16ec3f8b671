internal import Raft

/// Holds back the warnings whose causes also appear for a moment in an ordinary change of members.
///
/// Suppose that a cluster grows from three peers to five, after peers 4 and 5 were removed from it
/// earlier. Peer 1 reloads its file a millisecond before peer 2, so their files differ. Peer 4
/// starts with its old record of removal, until the leader adds it again. Neither needs an operator.
struct PendingWarnings: Hashable, Sendable {
    /// How long a cause must last before it is logged.
    static let delay = Duration.seconds(3)

    /// The peers whose cluster file differs only in ways that do not affect safety, such as
    /// addresses or priorities.
    private var otherLayouts: [NodeID: Difference] = [:]

    /// When this peer learned that it is no member, or `nil` if there is nothing to log about that.
    private var removalTime: Instant?

    private struct Difference: Hashable {
        let firstSeen: Instant
        var lastSeen: Instant
        var isLogged = false
    }

    var hasOtherLayouts: Bool { !otherLayouts.isEmpty }

    /// Records that `peer` has sent another layout, and returns whether to log that now.
    mutating func recordOtherLayout(of peer: NodeID, at now: Instant, _ timing: Timing) -> Bool {
        var difference = otherLayouts[peer] ?? Difference(firstSeen: now, lastSeen: now)
        guard !difference.isLogged else { return false }
        // Followers rarely hear each other, so two datagrams can be from two different reloads.
        if now - difference.lastSeen > timing.electionTimeout.upperBound * 2 {
            difference = Difference(firstSeen: now, lastSeen: now)
        }
        difference.lastSeen = now
        difference.isLogged = now - difference.firstSeen >= Self.delay
        otherLayouts[peer] = difference
        return difference.isLogged
    }

    mutating func recordSameLayout(of peer: NodeID) { otherLayouts[peer] = nil }

    mutating func recordRemoval(at now: Instant) { removalTime = now }

    /// Returns the line that says that this peer was removed, once it has stayed so for a while.
    ///
    /// No deadline is needed, because the election timer of a removed peer keeps causing steps.
    mutating func takeRemovalNotice(for node: borrowing RaftNode, at now: Instant) -> LogLine? {
        guard let removalTime, let record = node.record else { return nil }
        // If all peers have just started, a leader that adds this peer has yet to be elected.
        let election = node.timing.electionTimeout.upperBound + .seconds(1)
        guard now >= removalTime + max(Self.delay, election) else { return nil }
        if record.hasVoter(node.id, disk: node.disk) {
            self.removalTime = nil
            return nil
        }
        // A leader sends its log only to a peer that it is about to add.
        guard !node.hasRecentLeaderContact(at: now) else { return nil }
        self.removalTime = nil
        return .thisPeerRemoved(from: record)
    }
}

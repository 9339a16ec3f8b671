/// What a peer remembers about its cluster across restarts, in order to detect an operator's
/// errors.
///
/// Two errors are detected: an outdated `cluster.json`, and a disk that was restored from an old
/// copy. This is an extra defence, and none of Raft's guarantees depends on it.
/// ``ClusterMemoryTracker`` keeps the memory up to date.
package struct ClusterMemory: Hashable, Sendable {
    /// The sorted ids of the members, as of the last time that this peer led or followed a leader.
    package private(set) var members: [NodeID]

    /// The latest term in which each of the other peers has replied to this peer.
    package private(set) var lastReplies: [LastReply]

    /// The most recent leader that this peer has heard from, which may be this peer itself.
    ///
    /// The value is `nil` if this peer has never known a leader.
    package private(set) var leadership: ObservedLeadership?

    /// The latest term in which one particular peer has replied.
    package struct LastReply: Hashable, Sendable {
        package let peer: NodeID
        package var term: Term

        package init(_ peer: NodeID, in term: Term) {
            self.peer = peer
            self.term = term
        }
    }

    /// Creates a memory with the given contents, which are empty for a new peer.
    package init(
        members: [NodeID] = [], lastReplies: [LastReply] = [], leadership: ObservedLeadership? = nil
    ) {
        self.members = members
        self.lastReplies = lastReplies
        self.leadership = leadership
    }
}

extension ClusterMemory {
    /// Returns a mismatch if the configured members differ from the remembered members by more than
    /// one peer.
    ///
    /// With such a difference, a majority of one set does not necessarily overlap a majority of the
    /// other, so the peer must not vote. The result is `nil` if voting is safe, or if no members
    /// are remembered.
    ///
    /// Suppose that a cluster grew from three peers to five, and that peers 1 and 2 restart with
    /// the old cluster file. They are a majority of the three peers in that file, while peers 3, 4
    /// and 5 are a majority of the five. Each group could elect its own leader.
    package func membershipMismatch(with membership: Membership) -> MembershipMismatch? {
        guard !members.isEmpty else { return nil }
        let removed = members.count { !membership.contains($0) }
        let added = membership.members.count - (members.count - removed)
        guard removed + added > 1 else { return nil }
        return removed > members.count / 2 ? .resolvedByLeader : .resolvedByAllReplies
    }

    /// Remembers the current members, and forgets the replies of peers that have left.
    package mutating func updateMembers(_ membership: Membership) {
        guard members != membership.members else { return }
        members = membership.members
        lastReplies.removeAll { !membership.contains($0.peer) }
    }

    /// Records that a peer has replied in the given term, and returns whether that is a new highest
    /// term for the peer.
    package mutating func recordReply(from peer: NodeID, in term: Term) -> Bool {
        guard let index = lastReplies.firstIndex(where: { $0.peer == peer }) else {
            lastReplies.append(LastReply(peer, in: term))
            return true
        }
        guard term > lastReplies[index].term else { return false }
        lastReplies[index].term = term
        return true
    }

    /// Returns the latest term in which `peer` has replied, or `nil` if no reply is remembered.
    package func latestTerm(of peer: NodeID) -> Term? {
        lastReplies.first { $0.peer == peer }?.term
    }

    /// Records the leader of a term.
    ///
    /// If a different leader was already recorded for that term, returns the earlier record.
    ///
    /// Raft elects at most one leader in a term, so such a conflict proves that the disk of a voter
    /// was rolled back.
    package mutating func recordLeadership(_ new: ObservedLeadership) -> ObservedLeadership? {
        guard let old = leadership, old.term >= new.term else {
            leadership = new
            return nil
        }
        guard old.term == new.term, !new.mayBeSameProcess(as: old) else { return nil }
        leadership = new
        return old
    }
}

extension ClusterMemory {
    /// The leader of a term, identified by both its peer id and its process.
    ///
    /// After disks were rolled back, the same peer can win the same term a second time. Only the
    /// process tells those two leaders apart.
    package struct ObservedLeadership: Hashable, Sendable {
        package let term: Term
        package let leader: NodeID

        /// The sequence number of one of the leader's heartbeats.
        ///
        /// Sequence numbers come from the leader's clock plus a random offset that each process
        /// chooses (``Envelope/sequence``), so they identify the process.
        package let sequence: UInt64

        package init(of leader: NodeID, in term: Term, sequence: UInt64) {
            self.term = term
            self.leader = leader
            self.sequence = sequence
        }

        /// The largest difference between two sequence numbers from the same process.
        ///
        /// The value is ten years in microseconds. Each process adds its own random offset to its
        /// sequence numbers. In about one case in 30, the offsets of two processes are this close,
        /// so they are mistaken for one process.
        private static let maximumDistance: UInt64 = 10 * 365 * 86_400 * 1_000_000

        /// How far a delayed heartbeat may lag behind a later one from the same process.
        ///
        /// The value is one hour in microseconds.
        private static let maximumDelay: UInt64 = 3_600 * 1_000_000

        /// Returns whether this observation and `earlier` may be of the same leader process,
        /// judging by their sequence numbers.
        fileprivate func mayBeSameProcess(as earlier: ObservedLeadership) -> Bool {
            let distance = (sequence &- earlier.sequence &+ Self.maximumDelay) & (1 << 53 - 1)
            return leader == earlier.leader && distance < Self.maximumDistance
        }
    }
}

/// A peer's memory of the others, which exposes an outdated `cluster.json` or disk.
///
/// No promise depends on it.
package struct ClusterMemory: Hashable, Sendable {
    /// The ids of the peers among which this peer last led or followed, in order.
    package private(set) var members: [NodeID]

    /// The latest term in which each other peer answered this one.
    package private(set) var answers: [Answer]

    /// The latest leadership that this peer heard, or held itself.
    package private(set) var leadership: Leadership?

    package struct Answer: Hashable, Sendable {
        package let peer: NodeID
        package var term: Term

        package init(_ peer: NodeID, in term: Term) {
            self.peer = peer
            self.term = term
        }
    }

    /// A memory of these parts; that of a new peer is empty.
    package init(members: [NodeID] = [], answers: [Answer] = [], leadership: Leadership? = nil) {
        self.members = members
        self.answers = answers
        self.leadership = leadership
    }
}

extension ClusterMemory {
    /// Why these peers may be an outdated set; `nil` if at most one id has changed.
    ///
    /// "If its file differs from them by more than one id, two majorities might share no peer, so the
    /// peer does not vote."
    package func doubt(about membership: Membership) -> MembersDoubt? {
        guard !members.isEmpty else { return nil }
        let removed = members.count { !membership.contains($0) }
        let added = membership.members.count - (members.count - removed)
        guard removed + added > 1 else { return nil }
        return removed > members.count / 2 ? .settledByLeader : .settledByAll
    }

    /// Notes that this peer leads or follows among these peers, and forgets the peers that left.
    package mutating func note(_ membership: Membership) {
        guard members != membership.members else { return }
        members = membership.members
        answers.removeAll { !membership.contains($0.peer) }
    }

    /// Notes an answer of a peer, and returns whether its term is the latest so far.
    package mutating func note(_ peer: NodeID, answeringIn term: Term) -> Bool {
        guard let index = answers.firstIndex(where: { $0.peer == peer }) else {
            answers.append(Answer(peer, in: term))
            return true
        }
        guard term > answers[index].term else { return false }
        answers[index].term = term
        return true
    }

    package func latestTerm(of peer: NodeID) -> Term? { answers.first { $0.peer == peer }?.term }

    /// Notes a leadership, and returns another one of the same term, if there was one.
    ///
    /// Raft elects one leader in a term, so the disk of a voter went back to an earlier state.
    package mutating func note(_ new: Leadership) -> Leadership? {
        guard let old = leadership, old.term >= new.term else {
            leadership = new
            return nil
        }
        guard old.term == new.term, !new.continues(old) else { return nil }
        leadership = new
        return old
    }
}

extension ClusterMemory {
    /// One leadership, distinct even from another one of the same peer in the same term.
    package struct Leadership: Hashable, Sendable {
        package let term: Term
        package let leader: NodeID

        /// The sequence number of one of its heartbeats: the clock of the leader's process, which
        /// begins at a random number (``Envelope/sequence``).
        package let sequence: UInt64

        package init(of leader: NodeID, in term: Term, sequence: UInt64) {
            self.term = term
            self.leader = leader
            self.sequence = sequence
        }

        /// The greatest distance between the numbers of one leadership, in microseconds: ten years.
        ///
        /// In one of 30 cases, another process of the peer begins in this range, unrecognized.
        private static let longest: UInt64 = 10 * 365 * 86_400 * 1_000_000

        /// How much later than its successors a heartbeat may arrive, in microseconds: an hour.
        private static let latest: UInt64 = 3_600 * 1_000_000

        /// Whether this heartbeat and one of `earlier` can come from the same process.
        fileprivate func continues(_ earlier: Leadership) -> Bool {
            let distance = (sequence &- earlier.sequence &+ Self.latest) & (1 << 53 - 1)
            return leader == earlier.leader && distance < Self.longest
        }
    }
}

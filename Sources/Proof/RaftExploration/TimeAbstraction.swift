import Raft

/// Replaces the times that a node stores by a few representative values, so that a peer has only
/// finitely many states.
///
/// A `RaftNode` stores instants, such as its deadlines. With real times, no two states would ever
/// be equal, so the explorer erases all times before it stores a state. Before each step, it fills
/// them in again in every way that the node can distinguish. Every deadline is tried both as
/// expired and as pending, and every contact with another peer is tried with each relevant age.
///
/// Suppose that probing is off, the minimum election timeout is 300 ms, and peer 2 gets a vote
/// request from peer 3. If peer 2 heard from its leader less than 300 ms ago, it refuses, and it
/// makes no difference whether that was 10 ms or 200 ms ago. If the contact is older, peer 2 is
/// free to vote, no matter how old the contact is. Trying the two ages 0 and 300 ms therefore
/// covers every case.
struct TimeAbstraction {
    /// The time that every peer's clock shows in every step.
    static let now = Instant(microseconds: 1_000_000_000_000)

    /// The bit that the explorer flips to make a sequence number look stale.
    ///
    /// The peer then takes the number for one from before its last restart.
    private static let otherIncarnationBit: UInt64 = 1 << 52

    /// A deadline that has not expired yet.
    ///
    /// It is only 1 ms away, so that it is a plausible value even for the node's shortest timer.
    static let nearFuture = now + .milliseconds(1)

    /// The values to try for the time since a follower last heard from its leader, in ascending
    /// order.
    ///
    /// The node only compares this time with a few thresholds, so one value from each range between
    /// them is enough.
    private let leaderContactAges: [Duration]

    /// The values to try for the time since a leader last heard from a follower.
    ///
    /// The node only compares this time with a few thresholds, so one value from each range between
    /// them is enough.
    private let followerContactAges: [Duration]

    /// Whether to let similar timers expire independently, instead of all at the same time.
    private let isThorough: Bool

    init(_ timing: Timing, isThorough: Bool) {
        self.isThorough = isThorough
        let minTimeout = timing.electionTimeout.lowerBound
        leaderContactAges =
            timing.isProbing ? [.zero, minTimeout / 2, minTimeout] : [.zero, minTimeout]
        followerContactAges = [.zero, minTimeout, timing.electionTimeout.upperBound]
    }

    /// Returns a copy of the node with every timestamp set to the same constant.
    ///
    /// Nodes that differ only in their timestamps then compare as equal.
    func erasingTimes(of node: RaftNode) -> RaftNode {
        var erased = node.mappingInstants { _, _ in Self.now }
        erased.eraseWorkDetails()
        return erased
    }

    /// Returns copies of the node with its erased timestamps filled in.
    ///
    /// Together, the copies cover every combination of times that could make the node behave
    /// differently.
    func copiesWithConcreteTimes(of node: RaftNode) -> [RaftNode] {
        var uses: [InstantPurpose] = []
        _ = node.mappingInstants { use, instant in
            uses.append(use)
            return instant
        }
        // For each instant, find the instant whose time it shares, which is usually itself.
        let sourceIndices = uses.indices.map { index in
            timersExpireTogether(for: uses[index])
                ? uses.firstIndex(of: uses[index]) ?? index : index
        }
        let choices = uses.indices.map {
            sourceIndices[$0] == $0 ? timesToTry(for: uses[$0]) : [.zero]
        }
        return cartesianProduct(of: choices).map { dates in
            var remaining = sourceIndices[...]
            return node.mappingInstants { _, instant in
                remaining.popFirst().map { dates[$0] } ?? instant
            }
        }
    }

    /// Returns whether the explorer gives all timers with this purpose the same expiry time.
    ///
    /// That leaves fewer combinations of times to try.
    ///
    /// This shortcut is safe for two purposes. A follower's election timers can share a time,
    /// because the node combines them into one deadline anyway. Retransmission timers can share a
    /// time too, because an extra retransmission does not have to arrive.
    private func timersExpireTogether(for use: InstantPurpose) -> Bool {
        switch use {
        case .electionStart, .resend: !isThorough
        case .deadline, .lastContact, .contact, .request: false
        }
    }

    /// Returns the sequence numbers to try when delivering a message to a peer.
    ///
    /// For a request, one number is enough, because the receiver only echoes it.
    ///
    /// In a reply, the number tells the peer when it sent the request, and the peer may react
    /// differently to an old reply. The result therefore has one number for each relevant age of
    /// the request. It also has three extreme cases: a request from time zero, a request from the
    /// future, and a request from before a restart.
    ///
    /// If the peer has lost its disk since it sent the request, only the last of those cases is
    /// possible.
    func sequenceNumbersToTry(for message: InFlightMessage, to state: PeerState) -> [UInt64] {
        let node = state.node
        guard case .rpc(let rpc, _) = message.content, rpc.isReply else {
            return [node.sequenceNumber(at: Self.now)]
        }
        let otherIncarnationBit = node.sequenceNumber(at: Self.now) ^ Self.otherIncarnationBit
        guard message.incarnation == state.incarnation else { return [otherIncarnationBit] }
        let ages = node.isLeader ? followerContactAges : leaderContactAges
        return ages.map { node.sequenceNumber(at: Self.now - $0) } + [
            node.sequenceNumber(at: .zero), node.sequenceNumber(at: Self.nearFuture),
            otherIncarnationBit,
        ]
    }

    private func timesToTry(for use: InstantPurpose) -> [Instant] {
        switch use {
        case .deadline, .electionStart, .resend: [Self.now, Self.nearFuture]
        case .lastContact: leaderContactAges.map { Self.now - $0 }
        case .contact: followerContactAges.map { Self.now - $0 }
        case .request: [Self.now]
        }
    }

    /// Returns every way to pick one time from each list, which is the Cartesian product of the
    /// lists.
    private func cartesianProduct(of choices: [[Instant]]) -> [[Instant]] {
        choices.reduce([[]]) { prefixes, choice in
            prefixes.flatMap { prefix in choice.map { prefix + [$0] } }
        }
    }
}

internal import Raft

/// Logs changes in the health of the cluster, such as a follower that stops answering or a long
/// time without a leader.
struct ClusterHealth: Hashable, Sendable {
    private var silent: [NodeID] = []
    private var leads: Instant?
    private var leaderless: Leaderless?
    /// For each peer, when it was last logged that the peer contradicts the other peers.
    private var contradictions: [NodeID: Instant] = [:]
    private var isUsedUp = false

    /// Whether the most recent ``LeaderChangeEvent`` named a leader.
    var hasNamedLeader = false

    /// How often to log a reminder while the cluster has no leader.
    static let reminder = Duration.seconds(10)

    /// The minimum time between two log lines about contradictions from the same peer.
    static let interval = Duration.seconds(60)

    /// The minimum time without a reply before a peer is reported as not answering.
    static let leastSilence = Duration.seconds(1)

    private struct Leaderless: Hashable, Sendable {
        let since: Instant
        var next: Instant
    }

    var deadline: Instant? { leaderless?.next }

    /// Returns whether to log an observation of the Raft node.
    ///
    /// Every observation is logged, except that contradictions are limited to one per minute for
    /// each peer.
    mutating func shouldLog(_ observation: Observation, at now: Instant) -> Bool {
        guard case .contradicted(let peer, _) = observation else { return true }
        if let last = contradictions[peer], now - last < Self.interval { return false }
        contradictions[peer] = now
        return true
    }

    /// Logs any changes in the health of the cluster, and returns whether it has just logged that
    /// there is no leader.
    mutating func update(_ node: RaftNode, _ peers: PeerDirectory, _ turn: inout ServerStep) -> Bool
    {
        let silenceTimeout = max(Self.leastSilence, node.timing.electionTimeout.upperBound)
        updateFollowers(of: node, peers, silenceTimeout, &turn)
        let isDue = deadline.map { turn.now >= $0 } ?? false
        updateLeaderless(node, peers, silenceTimeout, &turn)
        if node.durable.term == .last, !isUsedUp {
            isUsedUp = true
            turn.log(.termsUsedUp)
        }
        return isDue && leaderless != nil
    }

    private mutating func updateFollowers(
        of node: RaftNode, _ peers: PeerDirectory, _ silenceTimeout: Duration,
        _ turn: inout ServerStep
    ) {
        guard node.isLeader else {
            leads = nil
            silent = []
            return
        }
        let start = leads ?? turn.now
        leads = start
        silent.removeAll { !node.others.contains($0) }
        for peer in node.others {
            let contact = max(peers.lastContact(of: peer) ?? .zero, start)
            let isSilent = turn.now - contact > silenceTimeout
            guard isSilent != silent.contains(peer) else { continue }
            if isSilent { silent.append(peer) } else { silent.removeAll { $0 == peer } }
            let left = node.membership.members.count - silent.count
            turn.log(
                isSilent
                    ? .peerSilent(peer, left: left, of: node.membership)
                    : .peerBack(peer, left: left, of: node.membership))
        }
    }

    private mutating func updateLeaderless(
        _ node: RaftNode, _ peers: PeerDirectory, _ silenceTimeout: Duration,
        _ turn: inout ServerStep
    ) {
        guard !node.hearsLeader(at: turn.now), !node.isRemoved else {
            leaderless = nil
            return
        }
        let state = leaderless ?? Leaderless(since: turn.now, next: turn.now + Self.reminder)
        leaderless = state
        guard turn.now >= state.next else { return }
        leaderless?.next = turn.now + Self.reminder
        let answering = peers.heard(since: turn.now - silenceTimeout).count + 1
        turn.log(.leaderless(node, for: turn.now - state.since, answering: answering))
    }
}

internal import Raft

/// Finds news about the peers that an operator wants to read.
struct ClusterHealth: Hashable, Sendable {
    private var silent: [NodeID] = []
    private var leads: Instant?
    private var leaderless: Leaderless?
    /// When the log last said that a peer contradicts the others.
    private var contradictions: [NodeID: Instant] = [:]
    private var isUsedUp = false

    /// Whether the last ``ChangeNotice`` has named a leader.
    var hasNamedLeader = false

    static let reminder = Duration.seconds(10)

    /// The shortest pause between two lines about the contradictions of a peer.
    static let interval = Duration.seconds(60)

    /// The shortest time without a reply after which a peer is considered silent.
    static let leastSilence = Duration.seconds(1)

    private struct Leaderless: Hashable, Sendable {
        let since: Instant
        var next: Instant
    }

    var deadline: Instant? { leaderless?.next }

    /// Whether to write an observation into the log.
    mutating func isNews(_ observation: Observation, at now: Instant) -> Bool {
        guard case .contradicted(let peer, _) = observation else { return true }
        if let last = contradictions[peer], now - last < Self.interval { return false }
        contradictions[peer] = now
        return true
    }

    /// Logs the news, and returns whether it has logged that there is no leader.
    mutating func update(_ node: RaftNode, _ peers: PeerDirectory, _ turn: inout Turn) -> Bool {
        let patience = max(Self.leastSilence, node.timing.electionTimeout.upperBound)
        updateFollowers(of: node, peers, patience, &turn)
        let isDue = deadline.map { turn.now >= $0 } ?? false
        updateLeaderless(node, peers, patience, &turn)
        if node.durable.term == .last, !isUsedUp {
            isUsedUp = true
            turn.note(.termsUsedUp)
        }
        return isDue && leaderless != nil
    }

    private mutating func updateFollowers(
        of node: RaftNode, _ peers: PeerDirectory, _ patience: Duration, _ turn: inout Turn
    ) {
        guard node.isLeader else { return (leads, silent) = (nil, []) }
        let start = leads ?? turn.now
        leads = start
        silent.removeAll { !node.others.contains($0) }
        for peer in node.others {
            let contact = max(peers.lastContact(of: peer) ?? .zero, start)
            let isSilent = turn.now - contact > patience
            guard isSilent != silent.contains(peer) else { continue }
            if isSilent { silent.append(peer) } else { silent.removeAll { $0 == peer } }
            let left = node.membership.members.count - silent.count
            turn.note(
                isSilent
                    ? .peerSilent(peer, left: left, of: node.membership)
                    : .peerBack(peer, left: left, of: node.membership))
        }
    }

    private mutating func updateLeaderless(
        _ node: RaftNode, _ peers: PeerDirectory, _ patience: Duration, _ turn: inout Turn
    ) {
        guard !node.hearsLeader(at: turn.now), !node.isRemoved else { return leaderless = nil }
        let state = leaderless ?? Leaderless(since: turn.now, next: turn.now + Self.reminder)
        leaderless = state
        guard turn.now >= state.next else { return }
        leaderless?.next = turn.now + Self.reminder
        let answering = peers.heard(since: turn.now - patience).count + 1
        turn.note(.leaderless(node, for: turn.now - state.since, answering: answering))
    }
}

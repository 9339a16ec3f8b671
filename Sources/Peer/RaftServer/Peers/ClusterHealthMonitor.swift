internal import Raft

/// Logs changes in the health of the cluster, such as a follower that stops answering or a long
/// time without a leader.
struct ClusterHealthMonitor: Hashable, Sendable {
    private var silentFollowers: [NodeID] = []
    private var leadershipStartTime: Instant?
    private var leaderlessPeriod: LeaderlessPeriod?
    private var preVotes: PreVotes?
    /// When a contradiction was last logged for each peer.
    ///
    /// A peer contradicts this one if it claims to be a second leader of the term, or sends entries
    /// that conflict with committed ones.
    private var lastContradictionLogTimes: [NodeID: Instant] = [:]
    private var hasLoggedLastTerm = false

    /// Whether the most recent ``LeaderChangeEvent`` named a leader.
    var hasNamedLeader = false

    /// How often to log a reminder while the cluster has no leader.
    static let leaderlessReminderInterval = Duration.seconds(10)

    /// The minimum time between two log lines about contradictions from the same peer.
    static let contradictionLogInterval = Duration.seconds(60)

    /// The minimum time without a reply before a peer is reported as not answering.
    static let minimumSilence = Duration.seconds(1)

    private struct LeaderlessPeriod: Hashable, Sendable {
        let since: Instant
        var nextReminderTime: Instant
    }

    /// The pre-votes that this peer has held in one term, since it last heard a leader.
    private struct PreVotes: Hashable, Sendable {
        let term: Term
        let since: Instant
        /// The best result, because each new pre-vote begins with only the peer's own vote.
        var mostVotes = 0
        var isLogged = false
    }

    var deadline: Instant? { leaderlessPeriod?.nextReminderTime }

    /// Returns whether to log an observation of the Raft node.
    ///
    /// Every observation is logged, except that contradictions are limited to one per minute for
    /// each peer.
    mutating func shouldLog(_ observation: Observation, at now: Instant) -> Bool {
        guard case .contradicted(let peer, _) = observation else { return true }
        if let last = lastContradictionLogTimes[peer], now - last < Self.contradictionLogInterval {
            return false
        }
        lastContradictionLogTimes[peer] = now
        return true
    }

    /// Logs any changes in the health of the cluster, and returns whether it has just logged that
    /// there is no leader.
    mutating func logHealthChanges(
        _ node: RaftNode, _ peers: PeerDirectory, _ step: inout ServerStep
    ) -> Bool {
        let silenceTimeout = max(Self.minimumSilence, node.timing.electionTimeout.upperBound)
        updateSilentFollowers(of: node, peers, silenceTimeout, &step)
        let isDue = deadline.map { step.now >= $0 } ?? false
        updateLeaderlessPeriod(node, peers, silenceTimeout, &step)
        logIfPreVotesFail(node, &step)
        if node.durable.term == .last, !hasLoggedLastTerm {
            hasLoggedLastTerm = true
            step.log(.termsExhausted)
        }
        return isDue && leaderlessPeriod != nil
    }

    /// Logs once that this peer has found no majority for a whole election timeout.
    ///
    /// That needs no deadline, because the peer wakes up to repeat its requests.
    private mutating func logIfPreVotesFail(_ node: RaftNode, _ step: inout ServerStep) {
        if leaderlessPeriod == nil || preVotes?.term != node.durable.term { preVotes = nil }
        guard leaderlessPeriod != nil, let votes = node.grantedPreVoteCount else { return }
        var current = preVotes ?? PreVotes(term: node.durable.term, since: step.now)
        current.mostVotes = max(current.mostVotes, votes)
        let isOverdue = step.now - current.since >= node.timing.electionTimeout.upperBound
        if isOverdue, current.mostVotes < node.membership.quorum, !current.isLogged {
            current.isLogged = true
            step.log(.preVoteFailed(node, votes: current.mostVotes))
        }
        preVotes = current
    }

    private mutating func updateSilentFollowers(
        of node: RaftNode, _ peers: PeerDirectory, _ silenceTimeout: Duration,
        _ step: inout ServerStep
    ) {
        guard node.isLeader else {
            leadershipStartTime = nil
            silentFollowers = []
            return
        }
        let start = leadershipStartTime ?? step.now
        leadershipStartTime = start
        silentFollowers.removeAll { !node.others.contains($0) }
        for peer in node.others {
            let contact = max(peers.lastContact(of: peer) ?? .zero, start)
            let isSilent = step.now - contact > silenceTimeout
            guard isSilent != silentFollowers.contains(peer) else { continue }
            if isSilent {
                silentFollowers.append(peer)
            } else {
                silentFollowers.removeAll { $0 == peer }
            }
            let left = node.membership.members.count - silentFollowers.count
            step.log(
                isSilent
                    ? .peerSilent(peer, left: left, of: node.membership)
                    : .peerAnswersAgain(peer, left: left, of: node.membership))
        }
    }

    private mutating func updateLeaderlessPeriod(
        _ node: RaftNode, _ peers: PeerDirectory, _ silenceTimeout: Duration,
        _ step: inout ServerStep
    ) {
        guard !node.hasRecentLeaderContact(at: step.now), !node.isRemoved else {
            leaderlessPeriod = nil
            return
        }
        let period =
            leaderlessPeriod
            ?? LeaderlessPeriod(
                since: step.now, nextReminderTime: step.now + Self.leaderlessReminderInterval)
        leaderlessPeriod = period
        guard step.now >= period.nextReminderTime else { return }
        leaderlessPeriod?.nextReminderTime = step.now + Self.leaderlessReminderInterval
        let answering = peers.peersHeard(since: step.now - silenceTimeout).count + 1
        step.log(.leaderless(node, for: step.now - period.since, answering: answering))
    }
}

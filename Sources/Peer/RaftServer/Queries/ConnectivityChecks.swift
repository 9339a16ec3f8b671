internal import Raft

/// Checks whether this peer can reach the members that have been silent recently.
///
/// Followers do not normally talk to each other, so a broken network path between two of them would
/// go unnoticed until the next election. The checks run only when a client asks for them.
struct ConnectivityChecks: Hashable, Sendable {
    private struct UnansweredCheck: Hashable {
        let peer: NodeID

        /// The deadline for the member's reply, after which the network path counts as broken.
        let end: Instant

        /// When a client last asked for the result of this check.
        var lastRequestTime: Instant
    }

    /// The unanswered checks, one for each silent member.
    private var checks: [UnansweredCheck] = []

    /// The time between two probes.
    ///
    /// Each check sends several probes, so that one lost datagram does not look like a broken path.
    static let probeInterval = Duration.milliseconds(50)

    /// How long a result is kept for the next client.
    ///
    /// This is longer than the usual interval between two scrapes by a monitoring system.
    private static let resultLifetime = Duration.seconds(120)

    /// Returns the members to probe now.
    ///
    /// A member is probed until its check has a result, and again whenever a client asks for that
    /// result.
    func peersToProbe(at now: Instant) -> [NodeID] {
        checks.isEmpty
            ? []
            : checks.filter { now < max($0.end, $0.lastRequestTime + Self.probeInterval) }.map(
                \.peer)
    }

    /// Ends the check of a member, because a datagram from it has arrived.
    mutating func markReachable(_ peer: NodeID) {
        if !checks.isEmpty { checks.removeAll { $0.peer == peer } }
    }

    /// Returns how long a member may be silent before this peer starts to check whether it is
    /// reachable.
    ///
    /// Clients are told about the member only after twice this time.
    private func silenceThreshold(_ node: RaftNode) -> Duration {
        max(.milliseconds(500), node.timing.heartbeatInterval * 3 / 2)
    }

    /// Starts a check for each member that has not been heard recently, because a client has asked
    /// whether all paths work.
    mutating func startCheckingSilentMembers(
        _ node: RaftNode, _ peers: PeerDirectory, at now: Instant
    ) {
        guard node.storage != .damaged, node.isMember else { return }
        // Also check the members for which a different disk answered last. That disk may be gone by
        // now, while the member's own disk is unreachable.
        let others = node.others + node.vacancies
        checks.removeAll {
            now >= $0.lastRequestTime + Self.resultLifetime || !others.contains($0.peer)
        }
        for peer in others where peers.isSilent(peer, for: silenceThreshold(node), at: now) {
            guard !checks.contains(where: { $0.peer == peer }) else { continue }
            let end = now + node.timing.electionTimeout.lowerBound
            checks.append(.init(peer: peer, end: end, lastRequestTime: now))
        }
        for index in checks.indices { checks[index].lastRequestTime = now }
    }

    /// Returns the members that this peer cannot reach (`unheard`), and those whose check has no
    /// result yet (`untried`).
    func unresponsiveMembers(_ node: RaftNode, _ peers: PeerDirectory, at now: Instant) -> (
        unheard: [NodeID], untried: [NodeID]
    ) {
        let threshold = silenceThreshold(node) * 2
        let currentChecks = checks.filter {
            now < $0.lastRequestTime + Self.resultLifetime
                && peers.isSilent($0.peer, for: threshold, at: now)
        }
        var unheard = Set(currentChecks.filter { now >= $0.end }.map(\.peer))
        // A follower keeps naming its leader until it learns of another one, and a removed peer
        // never does. So report a silent leader even without a check.
        if let leader = node.leader, leader != node.id,
            peers.isSilent(leader, for: max(threshold, node.contactTimeout), at: now)
        {
            unheard.insert(leader)
        }
        return (
            unheard.sorted(), currentChecks.map(\.peer).filter { !unheard.contains($0) }.sorted()
        )
    }
}

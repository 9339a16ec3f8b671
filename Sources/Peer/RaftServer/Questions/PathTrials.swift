internal import Raft

/// The trials of the paths to silent members, which a client has asked for.
///
/// Followers do not talk to each other, so a cut between two of them would show only at the next
/// election. Without a client, no datagram is sent for this.
struct PathTrials: Hashable, Sendable {
    private struct Trial: Hashable {
        let peer: NodeID

        /// When the path counts as cut if the member is still silent.
        let end: Instant

        /// When a client last asked.
        var asked: Instant
    }

    /// The members that have been silent since their trial began.
    private var open: [Trial] = []

    /// The pause between two probes: several fit into a trial, so that one loss is no cut.
    static let pause = Duration.milliseconds(50)

    /// How long a result is kept for the next client: longer than the pause between two scrapes.
    private static let memory = Duration.seconds(120)

    /// The members to probe: those whose trials have no result yet, or that a client has just asked for.
    func tried(at now: Instant) -> [NodeID] {
        open.isEmpty ? [] : open.filter { now < max($0.end, $0.asked + Self.pause) }.map(\.peer)
    }

    mutating func hear(_ peer: NodeID) { if !open.isEmpty { open.removeAll { $0.peer == peer } } }

    /// How long a member may be silent before its path is tried; twice as long, and it is reported.
    private func silence(_ node: RaftNode) -> Duration {
        max(.milliseconds(500), node.timing.heartbeatInterval * 3 / 2)
    }

    /// Begins trials of the silent members, because a client asks whether all paths work.
    mutating func begin(_ node: RaftNode, _ peers: PeerDirectory, at now: Instant) {
        guard node.storage != .damaged, node.isMember else { return }
        // The disk that has answered for a member may be gone, and the member's own one cut off.
        let others = node.others + node.vacancies
        open.removeAll { now >= $0.asked + Self.memory || !others.contains($0.peer) }
        for peer in others where peers.isSilent(peer, for: silence(node), at: now) {
            guard !open.contains(where: { $0.peer == peer }) else { continue }
            let end = now + node.timing.electionTimeout.lowerBound
            open.append(.init(peer: peer, end: end, asked: now))
        }
        for index in open.indices { open[index].asked = now }
    }

    /// The members that this peer does not hear, and those whose trials have no result yet.
    func results(_ node: RaftNode, _ peers: PeerDirectory, at now: Instant) -> (
        unheard: [NodeID], untried: [NodeID]
    ) {
        let span = silence(node) * 2
        let trials = open.filter {
            now < $0.asked + Self.memory && peers.isSilent($0.peer, for: span, at: now)
        }
        var unheard = Set(trials.filter { now >= $0.end }.map(\.peer))
        // A follower names its leader until it learns of another one, which a removed peer never does.
        if let leader = node.leader, leader != node.id,
            peers.isSilent(leader, for: max(span, node.patience), at: now)
        {
            unheard.insert(leader)
        }
        return (unheard.sorted(), trials.map(\.peer).filter { !unheard.contains($0) }.sorted())
    }
}

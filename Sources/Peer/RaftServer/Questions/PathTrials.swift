internal import Raft

/// The trials of the paths to silent members, which a client has asked for.
///
/// Followers do not talk to each other, so a cut between two of them would show only at the next
/// election. Without a client, no datagram is sent for this.
struct PathTrials: Hashable, Sendable {
    fileprivate struct Trial: Hashable {
        let peer: NodeID

        /// When the path counts as cut if the member is still silent.
        let end: Instant

        /// When a client last asked.
        var asked: Instant
    }

    /// The members that have been silent since their trial began.
    fileprivate var open: [Trial] = []

    /// The pause between two probes: several fit into a trial, so that one loss is no cut.
    static let pause = Duration.milliseconds(50)

    /// How long a result is kept for the next client: longer than the pause between two scrapes.
    fileprivate static let memory = Duration.seconds(120)

    /// The members to probe: those whose trials have no result yet, or that a client has just asked for.
    func tried(at now: Instant) -> [NodeID] {
        open.isEmpty ? [] : open.filter { now < max($0.end, $0.asked + Self.pause) }.map(\.peer)
    }

    mutating func hear(_ peer: NodeID) { if !open.isEmpty { open.removeAll { $0.peer == peer } } }
}

extension RaftServer {
    /// How long a member may be silent before its path is tried; twice as long, and it is reported.
    private var silenceBeforeTrial: Duration {
        max(.milliseconds(500), node.timing.heartbeatInterval * 3 / 2)
    }

    private func isSilent(_ peer: NodeID, for span: Duration, at now: Instant) -> Bool {
        peers.lastContact(of: peer).map { now >= $0 + span } ?? true
    }

    /// Begins trials of the silent members, because a client asks whether all paths work.
    mutating func tryPaths(at now: Instant) {
        guard repair == nil, node.isMember else { return }
        // The disk that has answered for a member may be gone, and the member's own one cut off.
        let others = node.others + node.vacancies
        paths.open.removeAll { now >= $0.asked + PathTrials.memory || !others.contains($0.peer) }
        for peer in others where isSilent(peer, for: silenceBeforeTrial, at: now) {
            guard !paths.open.contains(where: { $0.peer == peer }) else { continue }
            let end = now + node.timing.electionTimeout.lowerBound
            paths.open.append(.init(peer: peer, end: end, asked: now))
        }
        for index in paths.open.indices { paths.open[index].asked = now }
    }

    /// The members that this peer does not hear, and those whose trials have no result yet.
    func silentPaths(at now: Instant) -> (unheard: [NodeID], untried: [NodeID]) {
        let span = silenceBeforeTrial * 2
        let trials = paths.open.filter {
            now < $0.asked + PathTrials.memory && isSilent($0.peer, for: span, at: now)
        }
        var unheard = Set(trials.filter { now >= $0.end }.map(\.peer))
        // A follower names its leader until it learns of another one, which a removed peer never does.
        if let leader = node.leader, leader != node.id,
            isSilent(leader, for: max(span, node.patience), at: now)
        {
            unheard.insert(leader)
        }
        return (unheard.sorted(), trials.map(\.peer).filter { !unheard.contains($0) }.sorted())
    }
}

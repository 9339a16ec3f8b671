package import Raft
package import RaftAddress

// A stranger may make an empty peer or a recovery wait, and nothing else. It never stops a member,
// or a rescued copy could depose the real cluster.
extension MembersPolicy {
    /// What a stranger has said.
    struct Rumour: Hashable, Sendable {
        /// `nil` from an earlier version.
        var standing: Standing?

        /// Until when it counts as the machine at an address of the file, which answered a question.
        var answeredUntil = Instant.zero

        /// What the log has said about it.
        var reported: Stranger.Kind?
    }

    /// How long a stranger must be heard before the log names it; a newcomer joins sooner.
    private static let quietSighting = Duration.milliseconds(300)

    /// Notes that a machine with this cluster's name was just heard, and returns what is news.
    ///
    /// `isAnswer` says that it has answered a question to an address of the file.
    package mutating func sight(
        _ id: NodeID, at source: SocketAddress, _ standing: Standing?, isAnswer: Bool = false,
        _ node: RaftNode, _ now: Instant
    ) -> News? {
        let known = sightings.sighting(of: id, at: source, now)
        var rumour = known?.note ?? Rumour()
        rumour.standing = standing
        if isAnswer { rumour.answeredUntil = now + Self.sightingSpan }
        defer { sightings.keep(rumour, on: id, at: source, now) }
        guard let kind = kind(of: id, rumour, node, at: now), kind != rumour.reported,
            now < rumour.answeredUntil || now >= (known?.since ?? now) + Self.quietSighting
        else { return nil }
        rumour.reported = kind
        return kind == .elder && node.hasEntries
            ? .otherHistory(id, yields: true) : .heard(Stranger(kind, id: id, at: "\(source)"))
    }

    /// Forgets the strangers, because they were believed for other keys.
    package mutating func forgetStrangers() { sightings = Sightings() }

    private func kind(of id: NodeID, _ rumour: Rumour, _ node: RaftNode, at now: Instant)
        -> Stranger.Kind?
    {
        guard let record = node.record else {
            return node.durable.isEmpty || now < rumour.answeredUntil ? .elder : nil
        }
        if node.isLeaderless(at: now), record.counts(id, disk: rumour.standing?.disk),
            !isPresent(id, to: node, at: now)
        {
            return .member
        }
        guard let history = rumour.standing?.history else { return nil }
        return history == record.history || record.ancestors.contains(history) ? nil : .foreign
    }

    /// The strangers that matter to this peer, the earliest first.
    package func strangers(_ node: RaftNode, at now: Instant) -> [Stranger] {
        sightings.current(at: now).compactMap { sighting in
            kind(of: sighting.id, sighting.note, node, at: now).map {
                Stranger($0, id: sighting.id, at: "\(sighting.source)")
            }
        }
    }

    /// The machines whose cluster keeps this peer from founding one, or from going on with its own.
    private func elders(_ node: RaftNode, at now: Instant) -> [NodeID] {
        node.hasRecord ? [] : strangers(node, at: now).map(\.id)
    }

    /// A member that is missing, but alive: its disk speaks from an unknown address.
    func livingMember(_ node: RaftNode, at now: Instant) -> Stranger? {
        strangers(node, at: now).first { $0.kind == .member }
    }

    /// Whether a stranger has missed a recovery, or the change that removed it.
    package static func isLeftBehind(_ id: NodeID, _ standing: Standing, by node: RaftNode) -> Bool
    {
        guard let record = node.record, let history = standing.history else { return false }
        guard history == record.history else { return record.ancestors.contains(history) }
        return !record.counts(id, disk: standing.disk)
            && standing.version.map { $0 < record.version } ?? true
    }
}

// A peer of the file or of the record that has another history can stop this one.
extension MembersPolicy {
    struct Foreigner: Hashable, Sendable {
        let until: Instant

        /// Whether this peer must yield to its cluster.
        let isRival: Bool
    }

    /// Notes that a peer has a record that the node finds apart from its own, and returns any news.
    package mutating func noteForeign(
        _ theirs: MembershipRecord, of peer: NodeID, _ node: RaftNode, _ now: Instant
    ) -> News? {
        // A cluster that counts on this very peer goes before one that the peer has founded apart.
        let isRival =
            node.record.map { own in
                theirs[node.id].map { $0.votes && $0.address == own[node.id]?.address } == true
                    && now < contacts[peer]?.leadsUntil ?? .zero && own[peer] == nil
            } ?? true
        defer { foreigners[peer] = Foreigner(until: now + Self.sightingSpan, isRival: isRival) }
        return isForeign(peer, at: now) ? nil : .otherHistory(peer, yields: isRival)
    }

    package func isForeign(_ peer: NodeID, at now: Instant) -> Bool {
        now < foreigners[peer]?.until ?? .zero
    }

    /// The peers whose history is not this one's, so that a person has to choose.
    package func otherHistory(_ node: RaftNode, at now: Instant) -> [NodeID] {
        Set(foreignPeers(at: now) + (node.hasEntries ? elders(node, at: now) : [])).sorted()
    }

    func foreignPeers(at now: Instant) -> [NodeID] {
        foreigners.isEmpty ? [] : foreigners.filter { now < $0.value.until }.keys.sorted()
    }

    /// Whether the node must neither vote nor lead, because its cluster may not be the only one.
    func isBarred(_ node: RaftNode, at now: Instant) -> Bool {
        !elders(node, at: now).isEmpty || mayBeOutgrown(node, at: now)
            || foreigners.values.contains { $0.isRival && now < $0.until }
    }

    /// The next instant at which a reason for a bar expires.
    func endOfBar(at now: Instant) -> Instant? {
        let ends = sightings.current(at: now).flatMap { [$0.until, $0.note.answeredUntil] }
        return (ends + foreigners.values.map(\.until) + [unsureUntil]).filter { $0 > now }.min()
    }

    /// Whether this peer has just started as the only member, and others may have a newer record.
    ///
    /// A directory from a backup would otherwise lead at once, and undo their changes.
    package func mayBeOutgrown(_ node: RaftNode, at now: Instant) -> Bool {
        guard now < unsureUntil, let record = node.record, record.ids == [node.id],
            record.phase == .settled
        else { return false }
        return node.learners.contains { peer in
            guard let standing = contacts[peer]?.standing else { return true }
            return standing.history == record.history
                && standing.version.map { $0 > record.version } ?? true
        }
    }
}

package import Raft
package import RaftAddress

/// What a peer of the file or of the record has said about itself since its disk last changed.
package struct Contact: Hashable, Sendable {
    /// Its file and its standing; `nil` from the earliest version.
    var file: ConfigurationDigest?

    package internal(set) var source: SocketAddress

    /// When it was last heard, and since when without a break.
    var heard: Instant
    var since: Instant

    /// When it last answered a probe, and how.
    var probed: Probed?

    /// Until when it counts as a leader, of whatever history.
    var leadsUntil = Instant.zero

    struct Probed: Hashable {
        let reply: Probe.Reply
        let at: Instant
    }

    package var standing: Standing? { file?.standing }

    /// Notes what the peer says; an AppendEntries has no version, so the last one stays.
    fileprivate mutating func hear(
        _ told: ConfigurationDigest?, at source: SocketAddress, _ now: Instant, _ gap: Duration
    ) {
        if now >= heard + gap { since = now }
        self.source = source
        heard = now
        var told = told
        if told?.standing?.version == nil, told?.standing?.history == standing?.history,
            standing != nil
        {
            told?.standing = standing
        }
        file = told
    }
}

/// What a datagram of a peer's address says about the machine there.
package enum Meeting: Hashable, Sendable {
    case sameDisk
    /// The peer is heard for the first time, or with another disk than before.
    case otherDisk
    /// It is another disk under the id of a member that still answers elsewhere, so it is ignored.
    case twin
}

extension MembersPolicy {
    /// Notes what a peer says about itself.
    package mutating func meet(
        _ peer: NodeID, with file: ConfigurationDigest?, at source: SocketAddress, _ node: RaftNode,
        _ now: Instant
    ) -> Meeting {
        if let index = contacts.index(forKey: peer),
            contacts.values[index].standing?.disk == file?.standing?.disk
        {
            contacts.values[index].hear(file, at: source, now, node.shortestBreak)
            return .sameDisk
        }
        if let known = contacts[peer], known.source != source, now < known.heard + node.patience,
            node.record?.counts(peer, disk: known.standing?.disk) == true
        {
            return .twin
        }
        contacts[peer] = Contact(file: file, source: source, heard: now, since: now)
        foreigners[peer] = nil
        return .otherDisk
    }

    /// Notes a message of a peer that this one has met, whether or not the node admits it.
    package mutating func note(
        _ message: Message, from peer: NodeID, _ standing: Standing?, _ node: RaftNode,
        _ now: Instant
    ) {
        if message.isFromLeader { contacts[peer]?.leadsUntil = now + Self.sightingSpan }
        guard let standing, node.hasRecord, !node.awaitsRecordSave,
            node.sharesHistory(with: peer, standing)
        else { return }
        if !foreigners.isEmpty { foreigners[peer] = nil }
        if case .probeReply(let reply) = message {
            contacts[peer]?.probed = .init(reply: reply, at: now)
        }
    }

    /// Forgets the peers that are neither in the file nor in the record.
    package mutating func keepContacts(with ids: [NodeID]) {
        contacts = contacts.filter { ids.contains($0.key) }
        foreigners = foreigners.filter { ids.contains($0.key) }
    }

    package func wasHeard(_ peer: NodeID, by node: RaftNode, at now: Instant) -> Bool {
        contacts[peer].map { now < $0.heard + node.patience } ?? false
    }

    /// Whether a member answers with its own disk.
    func isPresent(_ peer: NodeID, to node: RaftNode, at now: Instant) -> Bool {
        let isOwn = peer == node.id
        let disk = isOwn ? node.disk : contacts[peer]?.standing?.disk
        return node.record?.counts(peer, disk: disk) == true
            && (isOwn ? node.mayVote : wasHeard(peer, by: node, at: now))
    }
}

extension RaftNode {
    /// How long a peer counts as answering after it was heard.
    package var patience: Duration { timing.electionTimeout.upperBound }

    /// The silence after which a new peer's probation begins again.
    ///
    /// A long election timeout exceeds the whole probation, so a dead peer would pass it.
    var shortestBreak: Duration {
        // Every datagram needs this, and the multiplication of `Duration` is slow.
        min(patience, Duration(attoseconds: timing.heartbeatInterval.attoseconds * 6))
    }
}

extension Message {
    fileprivate var isFromLeader: Bool {
        switch self {
        case .appendEntries: true
        case .probeReply(let reply): reply.isLeader
        case .appendEntriesReply, .probe, .requestVote, .requestVoteReply, .timeoutNow,
            .timeoutNowReply:
            false
        }
    }
}

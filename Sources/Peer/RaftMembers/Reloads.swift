package import Raft
internal import RaftAddress

/// What a peer does with a reloaded file.
package enum FileOutcome: Hashable, Sendable {
    case applied

    /// It has other ids, so it takes effect when this peer has a record, or restarts.
    case postponed

    /// It cannot be right. If it keeps no member, its machines must learn that this cluster exists.
    case refused(String, keepsNoMember: Bool)
}

extension MembersPolicy {
    /// The members whose addresses a file gives to other ids, each with the peer that gets it.
    ///
    /// `address` is where this peer looks for a member at present, itself included.
    package func displacements(
        by file: ClusterFile, _ node: RaftNode, address: (NodeID) -> String?
    ) -> [(owner: NodeID, by: ClusterFile.Peer)] {
        func has(_ id: NodeID, _ place: ClusterFile.Peer) -> Bool {
            guard id != node.id else { return node.isMember && address(id) == place.address }
            return address(id) == place.address
                || place.endpoint.map { $0 == contacts[id]?.source } == true
        }
        return file.peers.flatMap { peer in
            ([node.id] + node.others).filter { $0 != peer.id && has($0, peer) }.map { ($0, peer) }
        }
    }

    /// What to do with a file that differs from the one in use.
    package func outcome(
        of file: ClusterFile, _ node: RaftNode, address: (NodeID) -> String?, at now: Instant
    ) -> FileOutcome {
        // The record of a peer without a leader may be outdated.
        let known = node.isLeaderless(at: now) ? nil : node.record
        let running = displacements(by: file, node, address: address).first {
            $0.owner == node.id || wasHeard($0.owner, by: node, at: now)
        }
        let renumbering = running.map { owner, peer in
            "the file gives \(peer.address) to peer \(peer.id), but peer \(owner) runs there; "
                + "keep the ids, or stop peer \(owner) and reload again"
        }
        if let mistake = file.mistake(after: known) ?? renumbering {
            return .refused(mistake, keepsNoMember: file.keepsNoMember(of: known))
        }
        return node.accepts(file.membership) ? .applied : .postponed
    }
}

// The peers whose records or disks may be news.
extension MembersPolicy {
    /// The peers that may end this peer's search for a leader, or its quarrel with another history.
    package func soughtPeers(_ node: RaftNode, _ file: ClusterFile, at now: Instant) -> [NodeID] {
        isSearching(node, file) ? node.others + node.learners : foreignPeers(at: now)
    }

    /// The silent members without which this peer, which is no member, might recover.
    ///
    /// They ignore its probes, so it must ask as a client. A removed peer at another address counts as
    /// a rescued copy, and asks nobody: the members would not take its record.
    package func omittedMembers(_ node: RaftNode, _ file: ClusterFile, at now: Instant) -> [NodeID]
    {
        guard !node.isMember, isSearching(node, file), let record = node.record,
            !record.membership().isQuorum(where: file.lists),
            !node.isRemoved || record[node.id]?.address == file[node.id]?.address
        else { return [] }
        return node.others.filter { !file.lists($0) && !wasHeard($0, by: node, at: now) }
    }

    /// Whether this peer has a record and a leader, and knows of no other disk or history.
    package func seeksNobody(_ node: RaftNode) -> Bool {
        search == nil && foreigners.isEmpty && node.learners.isEmpty
            && node.membership.vacancies.isEmpty
            && node.record?.members.allSatisfy { $0.part != .lost } == true
    }

    /// The members that a recovery has left behind, and that may still go on apart.
    package func lostPeers(_ node: RaftNode) -> [NodeID] {
        guard node.isLeader, let record = node.record else { return [] }
        return record.members.filter { member in
            member.part == .lost && contacts[member.id]?.standing?.history != record.history
        }.map(\.id)
    }

    /// The new machines of the file that lack this history, if they are enough to found a cluster.
    ///
    /// They cannot ask a member that their own file omits.
    package func possibleFounders(_ node: RaftNode, _ file: ClusterFile) -> [NodeID] {
        let newcomers = node.learners.filter {
            contacts[$0]?.standing?.history != node.record?.history
        }
        return node.isMember && newcomers.count > file.peers.count / 2 ? newcomers : []
    }
}

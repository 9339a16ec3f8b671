package import Raft
internal import RaftAddress

/// What a peer does with a cluster file that it has reloaded.
package enum ReloadOutcome: Hashable, Sendable {
    /// The file takes effect immediately.
    case applied

    /// The file lists different ids, so it takes effect only when this peer gets a membership
    /// record or restarts.
    case postponed

    /// The file is rejected for the given reason.
    ///
    /// If `keepsNoMember` is true, the file lists only new machines. They must be informed that
    /// this cluster exists, or they would bootstrap another one.
    case refused(String, keepsNoMember: Bool)
}

extension MembersPolicy {
    /// Finds the addresses that a new cluster file takes from a member and gives to another peer
    /// id.
    ///
    /// Each result names the current owner and the peer that would get the address. `address`
    /// returns the address that is currently in use for a member, including this peer itself.
    package func reassignedAddresses(
        by file: ClusterFile, _ node: RaftNode, address: (NodeID) -> String?
    ) -> [(owner: NodeID, by: ClusterFile.Peer)] {
        func occupiesAddress(_ id: NodeID, of listed: ClusterFile.Peer) -> Bool {
            guard id != node.id else { return node.isMember && address(id) == listed.address }
            return address(id) == listed.address
                || listed.endpoint.map { $0 == contacts[id]?.source } == true
        }
        let members = [node.id] + node.others
        return file.peers.flatMap { peer in
            members.filter { $0 != peer.id && occupiesAddress($0, of: peer) }.map { ($0, peer) }
        }
    }

    /// Decides whether to apply, postpone or refuse a reloaded cluster file that differs from the
    /// one in use.
    package func reloadOutcome(
        of file: ClusterFile, _ node: RaftNode, address: (NodeID) -> String?, at now: Instant
    ) -> ReloadOutcome {
        // Do not validate against the record of a peer without a leader, because that record may be
        // outdated.
        let known = node.isLeaderless(at: now) ? nil : node.record
        let running = reassignedAddresses(by: file, node, address: address).first {
            $0.owner == node.id || wasHeardRecently($0.owner, by: node, at: now)
        }
        let renumbering = running.map { owner, peer in
            "the file gives \(peer.address) to peer \(peer.id), but peer \(owner) runs there; "
                + "keep the ids, or stop peer \(owner) and reload again"
        }
        if let error = file.validationError(against: known) ?? renumbering {
            return .refused(error, keepsNoMember: file.keepsNoMember(of: known))
        }
        return node.canApplyClusterFile(file.membership) ? .applied : .postponed
    }
}

// Which peers the server should probe, because they may have a different membership record or disk.
extension MembersPolicy {
    /// Returns the peers to probe in order to find a leader, or to learn whether a conflict with
    /// another cluster has ended.
    package func peersToProbe(_ node: RaftNode, _ file: ClusterFile, at now: Instant) -> [NodeID] {
        isSearchingForLeader(node, file) ? node.others + node.learners : conflictingPeers(at: now)
    }

    /// Returns the silent members that the cluster file no longer lists, so that they can be
    /// queried before a recovery leaves them out.
    ///
    /// This is needed only if this peer is not a member. Members ignore probes from a peer that
    /// they do not know, so this peer has to query them as a client. A removed peer that now runs
    /// at a different address is assumed to be a rescued copy. It queries no members, because they
    /// would not adopt its record anyway.
    package func unlistedMembersToQuery(_ node: RaftNode, _ file: ClusterFile, at now: Instant)
        -> [NodeID]
    {
        guard !node.isMember, isSearchingForLeader(node, file), let record = node.record,
            !record.membership().isQuorum(where: file.lists),
            !node.isRemoved || record[node.id]?.address == file[node.id]?.address
        else { return [] }
        return node.others.filter { !file.lists($0) && !wasHeardRecently($0, by: node, at: now) }
    }

    /// Returns whether this peer has no reason to probe for other disks or clusters.
    ///
    /// That is the case if it has a membership record and a leader, and knows of no learner,
    /// replaced disk, lost member or conflicting cluster.
    package func hasNoPeersToProbe(_ node: RaftNode) -> Bool {
        search == nil && conflicts.isEmpty && node.learners.isEmpty
            && node.membership.vacancies.isEmpty
            && node.record?.members.allSatisfy { $0.status != .lost } == true
    }

    /// Returns the members that were given up in a recovery from a lost majority, and that may
    /// still be running the old cluster.
    ///
    /// Only the leader probes them, so the result is empty on any other peer.
    package func lostPeers(_ node: RaftNode) -> [NodeID] {
        guard node.isLeader, let record = node.record else { return [] }
        return record.members.filter { member in
            member.status == .lost
                && contacts[member.id]?.membershipHeader?.clusterID != record.clusterID
        }.map(\.id)
    }

    /// Returns the machines in the cluster file that have not joined yet, if they are numerous
    /// enough to bootstrap a second cluster.
    ///
    /// The members have to contact these machines first, because a newcomer cannot probe a member
    /// that its own cluster file omits.
    package func newcomersThatMayBootstrap(_ node: RaftNode, _ file: ClusterFile) -> [NodeID] {
        let newcomers = node.learners.filter {
            contacts[$0]?.membershipHeader?.clusterID != node.record?.clusterID
        }
        return node.isMember && newcomers.count > file.peers.count / 2 ? newcomers : []
    }
}

package import Raft
package import RaftConfiguration
package import RaftWire

/// A peer's complete reply to GetMembers, assembled from all of its pages.
package struct MembersReport: Hashable, Sendable {
    package let id: NodeID

    /// The digest of the peer's cluster file, together with the peer's disk id, cluster id and
    /// membership version.
    package let digest: ConfigurationDigest

    /// What is blocking a membership change.
    ///
    /// It is `nil` unless this peer leads and a change is blocked.
    package let waitingFor: ChangeBlocker?

    /// The peer's membership record.
    ///
    /// It is `nil` if the peer has none, or if some of its pieces did not arrive.
    package let record: MembershipRecord?

    /// A machine that claims to belong to this cluster, but that the peer does not accept as a
    /// member.
    ///
    /// It is `nil` if the peer hears from no such machine.
    package let foreignPeer: ForeignPeer?
}

// The cluster file is only a starting point. The client learns the actual members from the peers.
extension [MembersReport] {
    /// The newest membership record that any of these peers has.
    package var newestRecord: MembershipRecord? {
        compactMap(\.record).max { $0.version < $1.version }
    }
}

extension ClusterClient {
    /// Fetches the membership reports of the peers at the given indices, or of all peers if
    /// `indices` is `nil`.
    ///
    /// Peers that do not reply are left out of the result.
    package func fetchMembersReports(
        ofPeersAt indices: [Int]? = nil, until deadline: Instant
    ) throws -> [MembersReport] {
        let targets = try fetchReplies(to: .members(from: nil), ofPeersAt: indices, until: deadline)
        return zip(configuration.peers, targets).compactMap { peer, target in
            guard
                case .members(.first(let file, let reason, let foreignPeer))? = target.replies
                    .first?
                    .reply
            else {
                return nil
            }
            let bytes = target.replies.flatMap { received -> [UInt8] in
                if case .members(.piece(let piece)) = received.reply { piece.data } else { [] }
            }
            return MembersReport(
                id: peer.id, digest: file, waitingFor: reason,
                record: MembershipRecord(bytes: bytes),
                foreignPeer: foreignPeer)
        }
    }

    /// Fetches a peer's membership record, and adds the members that this client does not know yet.
    ///
    /// Returns whether any were added. Existing peer indices stay valid, but the caller must
    /// restart any query that is in progress.
    package func discoverMembers(from id: NodeID, until deadline: Instant) -> Bool {
        guard let index = index(of: id),
            let record = try? fetchMembersReports(ofPeersAt: [index], until: deadline).first?.record
        else { return false }
        return addMembers(from: record)
    }

    /// Fetches the newest membership record if the view mentions members that this client does not
    /// know.
    ///
    /// Those members are added to the client's configuration. Returns whether any were added.
    package func discoverMembers(in view: ClusterView, until deadline: Instant) -> Bool {
        guard view.hasUnknownMembers, let id = view.newestMembershipReport?.id else { return false }
        return discoverMembers(from: id, until: deadline)
    }

    /// Switches to a new cluster file.
    ///
    /// Peers on this machine are kept even if the new file omits them, because one of them may
    /// still be the leader.
    package func switchToClusterFile(_ file: ClusterConfiguration) throws {
        let here = try localPeerIndices().map { configuration.peers[$0] }
        try setConfiguration(file.addingMissingPeers(here))
    }

    /// Removes former members from the client's configuration, and returns whether it removed any.
    ///
    /// A peer is always kept if the cluster file lists it. It is also kept if the caller or a
    /// `LocalRedirect` says that it runs on this machine.
    ///
    /// The caller must restart any query that is in progress.
    package func dropFormerMembers(in view: ClusterView) -> Bool {
        guard let members = view.newestMembershipReport?.members else { return false }
        let kept = configuration.peers.indices.filter { index in
            members.contains(configuration.peers[index].id) || index == designatedLocalPeer
                || transport.peerAddresses.isPinnedToLocalAddress(index)
        }
        let narrower = configuration.withoutAddedPeers.addingMissingPeers(
            kept.map { configuration.peers[$0] })
        return narrower != configuration && (try? setConfiguration(narrower)) != nil
    }

    /// Adds any unknown voting members from a membership record to this client's configuration.
    ///
    /// Returns whether any were added.
    package func addMembers(from record: MembershipRecord) -> Bool {
        var wider = configuration
        for member in record.members where member.isVoting && wider.peer(member.id) == nil {
            guard let address = try? PeerAddress(member.address) else { continue }
            wider = wider.adding(member.id, at: address, priority: member.priority)
        }
        return wider != configuration && (try? setConfiguration(wider)) != nil
    }
}

extension ClusterConfiguration {
    /// Returns this configuration with the given peers added.
    ///
    /// Peers whose ids it already has are skipped.
    func addingMissingPeers(_ others: [Peer]) -> Self {
        others.filter { peer($0.id) == nil }.reduce(self) {
            $0.adding($1.id, at: $1.address, priority: $1.priority)
        }
    }
}

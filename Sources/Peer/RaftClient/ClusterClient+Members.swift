internal import RaftPOSIX
package import Raft
package import RaftConfiguration
package import RaftWire

/// A peer's whole reply to GetMembers.
package struct MembersReport: Hashable, Sendable {
    package let id: NodeID

    /// Its file and its standing.
    package let file: ConfigurationDigest

    /// What a change waits for, if this peer leads.
    package let waitingFor: String?

    /// `nil` if the peer has none, or if the pieces did not arrive.
    package let record: MembershipRecord?

    package let stranger: Stranger?
}

// The file is only a list of peers to begin with.
extension ClusterClient {
    /// The reports of the peers with these indices, or of all, as far as they answer.
    package func membersReports(
        ofPeersAt indices: [Int]? = nil, until deadline: Instant
    ) throws -> [MembersReport] {
        let targets = try replies(to: .members(from: nil), ofPeersAt: indices, until: deadline)
        return zip(configuration.peers, targets).compactMap { peer, target in
            guard
                case .members(.first(let file, let reason, let stranger))? = target.replies.first?
                    .reply
            else {
                return nil
            }
            let bytes = target.replies.flatMap { received -> [UInt8] in
                if case .members(.piece(let piece)) = received.reply { piece.data } else { [] }
            }
            return MembersReport(
                id: peer.id, file: file, waitingFor: reason, record: MembershipRecord(bytes: bytes),
                stranger: stranger)
        }
    }

    /// Adds the members of a peer's record that this client does not know; false if there are none.
    ///
    /// Indices stay valid, but a query that is under way must begin again.
    package func followMembers(of id: NodeID, until deadline: Instant) -> Bool {
        guard let index = index(of: id),
            let record = try? membersReports(ofPeersAt: [index], until: deadline).first?.record
        else { return false }
        return follow(record)
    }

    /// Adds the members that a view names and this client does not know; false if there are none.
    package func followMembers(in view: ClusterView, until deadline: Instant) -> Bool {
        guard view.hasUnknownMembers, let id = view.newestMembers?.id else { return false }
        return followMembers(of: id, until: deadline)
    }

    /// Goes on with a new file, and keeps this machine's peers that it omits: one may still lead.
    package func follow(file: ClusterConfiguration) throws {
        let here = try peersHere().map { configuration.peers[$0] }
        try use(file.including(here))
    }

    /// Forgets the peers that neither the file nor the members name; false if there are none.
    ///
    /// A peer stays if the caller or a signpost has said that it runs on this machine. A query that
    /// is under way must begin again.
    package func dropFormerMembers(in view: ClusterView) -> Bool {
        guard let members = view.newestMembers?.members else { return false }
        let kept = configuration.peers.indices.filter { index in
            members.contains(configuration.peers[index].id) || index == expected
                || transport.peerAddresses.isPinned(index)
        }
        let narrower = configuration.asListed.including(kept.map { configuration.peers[$0] })
        return narrower != configuration && (try? use(narrower)) != nil
    }

    package func follow(_ record: MembershipRecord) -> Bool {
        var wider = configuration
        for member in record.members where member.votes && wider.peer(member.id) == nil {
            guard let address = try? PeerAddress(member.address) else { continue }
            wider = wider.adding(member.id, at: address, priority: member.priority)
        }
        return wider != configuration && (try? use(wider)) != nil
    }
}

extension ClusterConfiguration {
    /// The same configuration with those of these peers that it lacks.
    func including(_ others: [Peer]) -> Self {
        others.filter { peer($0.id) == nil }.reduce(self) {
            $0.adding($1.id, at: $1.address, priority: $1.priority)
        }
    }
}

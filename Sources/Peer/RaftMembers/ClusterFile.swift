package import Raft
package import RaftAddress

/// The part of `cluster.json` that a reload applies: the members as the operator wishes them.
package struct ClusterFile: Hashable, Sendable {
    package struct Peer: Hashable, Sendable {
        package let id: NodeID

        /// Its configured address, for people and commands.
        package let address: String

        /// The endpoint of that address; `nil` if it is a name that must be looked up.
        package let endpoint: SocketAddress?

        package let priority: Int

        package init(
            id: NodeID, address: String, endpoint: SocketAddress?,
            priority: Int = Membership.defaultPriority
        ) {
            self.id = id
            self.address = address
            self.endpoint = endpoint
            self.priority = priority
        }
    }

    package var peers: [Peer]
    package var isProbing: Bool
    package var isPreempting: Bool
    package var mayBootstrap: Bool

    package init(peers: [Peer], isProbing: Bool, isPreempting: Bool, mayBootstrap: Bool = true) {
        self.peers = peers
        self.isProbing = isProbing
        self.isPreempting = isPreempting
        self.mayBootstrap = mayBootstrap
    }

    package subscript(id: NodeID) -> Peer? { peers.first { $0.id == id } }

    package var ids: [NodeID] { peers.map(\.id) }

    package func lists(_ id: NodeID) -> Bool { peers.contains { $0.id == id } }

    package var membership: Membership {
        Membership(
            ids, priorities: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.priority) }))
    }

    package func digest(with timing: Timing) -> ConfigurationDigest {
        ConfigurationDigest(
            membership, timing,
            addresses: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.address) }),
            isPreempting: isPreempting)
    }

    /// Why this file can never become the membership; `nil` if it can.
    package func mistake(after record: MembershipRecord?) -> String? {
        guard peers.contains(where: { $0.priority > 0 }) else {
            return "all peers of the file have priority 0, so none of them could lead"
        }
        return keepsNoMember(of: record)
            ? "the file keeps none of the members; change them in two steps" : nil
    }

    func keepsNoMember(of record: MembershipRecord?) -> Bool {
        record.map { !$0.members.contains { $0.votes && lists($0.id) } } ?? false
    }
}

package import Raft
package import RaftAddress

/// The members and settings that the operator wants, read from the reloadable part of
/// `cluster.json`.
package struct ClusterFile: Hashable, Sendable {
    package struct Peer: Hashable, Sendable {
        package let id: NodeID

        /// The peer's address exactly as the file spells it.
        ///
        /// This form is shown to operators and passed to commands.
        package let address: String

        /// The socket address to which `address` refers, or `nil` if `address` is a host name that
        /// has to be looked up.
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

    /// How the followers find out that their leader is lost.
    package var failover: FailoverMode

    /// Whether a leader hands over to a healthy peer that has a higher priority.
    package var isPreempting: Bool

    /// Whether the peers may bootstrap a new cluster, or recover from a lost majority, without an
    /// operator.
    package var mayBootstrap: Bool

    package var bootstrapConditions: BootstrapConditions

    package init(
        peers: [Peer], failover: FailoverMode, isPreempting: Bool, mayBootstrap: Bool = true,
        bootstrapConditions: BootstrapConditions = BootstrapConditions()
    ) {
        self.peers = peers
        self.failover = failover
        self.isPreempting = isPreempting
        self.mayBootstrap = mayBootstrap
        self.bootstrapConditions = bootstrapConditions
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

    /// Returns the reason why the peers in this file can never become the members, or `nil` if they
    /// can.
    ///
    /// If a membership record is given, the file must keep at least one of its members.
    package func validationError(against record: MembershipRecord?) -> String? {
        guard peers.contains(where: { $0.priority > 0 }) else {
            return "all peers of the file have priority 0, so none of them could lead"
        }
        return keepsNoMember(of: record)
            ? "the file keeps none of the members; change them in two steps" : nil
    }

    func keepsNoMember(of record: MembershipRecord?) -> Bool {
        record.map { !$0.members.contains { $0.isVoting && lists($0.id) } } ?? false
    }
}

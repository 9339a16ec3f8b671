package import RaftAuthentication
package import Raft
package import RaftWire

/// The settings that a server gets at its start: its cluster, and its behaviour in it.
package struct ServerSettings: Hashable, Sendable {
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

    package let cluster: String

    /// The id of this peer.
    package let id: NodeID

    /// The peers of the file, which may omit this one if there is a ``record``.
    package var peers: [Peer]

    package var timing: Timing

    /// Whether a leader hands over to a healthy peer of higher priority.
    package var isPreempting: Bool

    /// Whether the peer is drained, and its memory of the others, as they were last saved.
    package var isDrained: Bool
    package var memory = ClusterMemory()

    /// For how long the peer's earlier acknowledgements bind it, as saved; `nil` if no span is.
    ///
    /// The default suits a peer whose timing never changes. Any other peer must set it.
    package var promiseSpan: Duration?

    /// The id of the data directory; without one, the file always is the membership.
    package var disk: UInt64?

    /// The members, as they were last saved.
    package var record: MembershipRecord?

    /// Why the saved log cannot be read; the server then starts without one, and asks the others.
    package var logDamage: String?

    /// The keys for signatures; `nil` if nothing is signed.
    package var keys: KeySettings?

    /// Whether its terms are used as fencing tokens, so that a new beginning is worth a warning.
    package var givesTokens = false

    /// The size that the log must reach before a snapshot replaces its entries, in bytes.
    package var leastLogBytes = 1 << 20

    /// The most bytes of commands that may wait for their commit: if the disks hang, they stay in
    /// memory even after their clients have given up.
    package var waitingBytes = 1 << 23

    /// The most bytes of entries to apply in one turn, so that a long log costs no heartbeat.
    package var appliedBytesPerTurn = 1 << 16

    package var datagramBytes = Limits.datagramBytes

    /// Whether to keep the node before and after each of its steps, for checks; that copies the log.
    package var keepsSteps = false

    /// The version of the program, for the log and for clients; `nil` to leave it out.
    package var version: String?

    package init(
        cluster: String, id: NodeID, peers: [Peer], timing: Timing = Timing(),
        isPreempting: Bool = false, isDrained: Bool = false,
        keys: KeySettings? = nil, version: String? = nil
    ) {
        precondition(peers.contains { $0.id == id }, "peer \(id) is one of the configured ones")
        self.cluster = cluster
        self.id = id
        self.peers = peers
        self.timing = timing
        self.isPreempting = isPreempting
        self.isDrained = isDrained
        promiseSpan = timing.electionTimeout.lowerBound
        self.keys = keys
        self.version = version
    }

    package var membership: Membership {
        Membership(
            peers.map(\.id),
            priorities: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.priority) }))
    }

    package var digest: ConfigurationDigest {
        ConfigurationDigest(
            membership, timing,
            addresses: Dictionary(uniqueKeysWithValues: peers.map { ($0.id, $0.address) }),
            isPreempting: isPreempting)
    }

    /// The settings that a reload replaces.
    var file: ClusterFile {
        get { ClusterFile(peers: peers, isProbing: timing.isProbing, isPreempting: isPreempting) }
        set {
            (peers, isPreempting) = (newValue.peers, newValue.isPreempting)
            timing.isProbing = newValue.isProbing
        }
    }

    func address(of id: NodeID) -> String? { peers.first { $0.id == id }?.address }
}

package struct KeySettings: Hashable, Sendable {
    /// The keys at the start; ``ServerInput/keysRead(_:)`` can replace them.
    package var ring: KeyRing

    package var unsigned: UnsignedPolicy

    package init(_ ring: KeyRing, unsigned: UnsignedPolicy = .refused) {
        self.ring = ring
        self.unsigned = unsigned
    }
}

package import RaftAuthentication
package import Raft
internal import RaftWire

/// The settings that a server gets at its start: its cluster, and its behaviour in it.
package struct ServerSettings: Hashable, Sendable {
    package let cluster: String

    /// The id of this peer.
    package let id: NodeID

    /// The peers of the file, which may omit this one if there is a ``record``.
    package var peers: [ClusterFile.Peer]

    package var timing: Timing

    /// Whether a leader hands over to a healthy peer of higher priority.
    package var isPreempting: Bool

    /// Whether the peer may found a cluster, or begin a recovery, without an operator.
    package var mayBootstrap = true

    /// Whether the peer is drained or paused, and its memory of the others, as they were last saved.
    package var isDrained: Bool
    package var isPaused = false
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

    /// Whether it runs a command when it leads; `nil` in a program that has its own work.
    package var hasCommand: Bool?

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
        cluster: String, id: NodeID, peers: [ClusterFile.Peer], timing: Timing = Timing(),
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

    package var membership: Membership { file.membership }

    package var digest: ConfigurationDigest { file.digest(with: timing) }

    /// The settings that a reload replaces.
    var file: ClusterFile {
        get {
            ClusterFile(
                peers: peers, isProbing: timing.isProbing, isPreempting: isPreempting,
                mayBootstrap: mayBootstrap)
        }
        set {
            peers = newValue.peers
            isPreempting = newValue.isPreempting
            timing.isProbing = newValue.isProbing
            mayBootstrap = newValue.mayBootstrap
        }
    }

    func address(of id: NodeID) -> String? { file[id]?.address }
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

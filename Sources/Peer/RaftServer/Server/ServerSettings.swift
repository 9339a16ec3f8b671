package import RaftAuthentication
package import Raft
package import RaftWire

/// The settings and the saved state with which a ``RaftServer`` starts.
package struct ServerSettings: Hashable, Sendable {
    package let cluster: String

    /// The id of this peer.
    package let id: NodeID

    /// The peers in the cluster file.
    ///
    /// The list may omit this peer if there is a membership ``record``.
    package var peers: [ClusterFile.Peer]

    package var timing: Timing

    /// Whether a leader hands over to a healthy peer of higher priority.
    package var isPreempting: Bool

    /// Whether the peer may bootstrap a new cluster, or recover from a lost majority, without an
    /// operator.
    package var mayBootstrap = true

    package var bootstrapConditions = BootstrapConditions()

    /// Whether the peer was drained, and so must not lead, according to its saved state.
    package var isDrained: Bool
    /// Whether the operator has paused the management of the service with `raftctl pause`.
    package var isPaused = false

    /// Whether the operator has stopped the service during a pause, as far as this peer has heard.
    package var isStoppedByOperator = false
    /// This peer's saved notes about the other peers, such as the latest term in which each one
    /// replied.
    package var memory = ClusterMemory()

    /// The saved addresses at which the members have last answered.
    package var addressBook = AddressBook()

    /// The outages that an earlier process has saved.
    package var history: SavedHistory?

    /// The addresses of those members that `record` lists with an IP address instead of a name.
    package var recordedEndpoints: [NodeID: SocketAddress] = [:]

    /// The floating addresses of the service, which lookups may return but no peer listens at.
    package var floatingHosts: [SocketAddress.Host] = []

    /// How long the peer must refrain from voting after a restart, because of a promise that it may
    /// have made to a leader.
    ///
    /// A follower promises not to vote against its leader for one minimum election timeout. This
    /// value is the timeout that was in use before the restart, as saved on the disk. It is `nil`
    /// if none was saved.
    ///
    /// The default is the current minimum election timeout. That is correct only if the timing
    /// never changes, so any other peer must set this property.
    package var promiseDuration: Duration?

    /// The random id of the data directory.
    ///
    /// If it is `nil`, the peer keeps no membership record, and the members are always those in the
    /// cluster file.
    package var disk: UInt64?

    /// The saved membership record.
    ///
    /// The value is `nil` if none has been saved yet.
    package var record: MembershipRecord?

    /// The id of a cluster that this machine has just created, and of which no peer has run since.
    ///
    /// This must never come from the disk, because a restored copy would claim the same.
    package var newClusterID: UInt64?

    /// Whether the peer is the only member of a new cluster, and so has nobody to wait for.
    var isFirstStart: Bool {
        guard let record else { return false }
        return record.clusterID == newClusterID && record.ids == [id]
    }

    /// Why the saved log cannot be read.
    ///
    /// The value is `nil` if the log is intact.
    ///
    /// With a damaged log, the server starts with an empty one, and asks the other peers whether
    /// they can replace it.
    package var logDamage: String?

    /// The keys for signing datagrams.
    ///
    /// The value is `nil` if datagrams are not signed.
    package var keys: KeySettings?

    /// Whether this peer runs a service when it leads.
    ///
    /// The value is `nil` in a program that embeds the peer and runs its own work.
    package var hasCommand: Bool?

    /// Whether the leader's work is only to hold floating addresses, which affects only wording.
    package var isAddressOnly = false

    /// Whether the peer's terms are used as fencing tokens.
    ///
    /// If so, the peer warns when a new cluster starts again at term 1.
    package var usesFencingTokens = false

    /// The size in bytes that the log must reach before it is compacted into a snapshot.
    package var snapshotThresholdBytes = 1 << 20

    /// The maximum total size in bytes of the commands that are waiting to be committed.
    ///
    /// If the disks hang, these commands stay in memory even after their clients have given up.
    package var maximumPendingBytes = 1 << 23

    /// The maximum number of bytes of entries to apply in one step, so that applying a long log
    /// does not delay heartbeats.
    package var appliedBytesPerStep = 1 << 16

    package var datagramBytes = Limits.datagramBytes

    /// Whether a failed run makes this process exit, so that only the other peers remember it.
    package var exitsAfterFailedRun = false

    /// How long the health check may take to decide that a new run does not work.
    package var longestCheckedStart = Duration.zero

    /// Whether to record the Raft node before and after each of its steps, so that the simulator
    /// can check them.
    ///
    /// This is slow, because it copies the log.
    package var recordsNodeSteps = false

    /// Whether the node is told about the leader's work, without which it never gives way.
    ///
    /// Only the simulator turns this off, to see what giving way changes.
    package var reportsWork = true

    /// The version of the program, which is logged and reported to clients.
    ///
    /// `nil` leaves the version out.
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
        promiseDuration = timing.electionTimeout.lowerBound
        self.keys = keys
        self.version = version
    }

    package var membership: Membership { file.membership }

    package var digest: ConfigurationDigest { file.digest(with: timing) }

    /// The settings from the cluster file that a reload can change without a restart.
    var file: ClusterFile {
        get {
            ClusterFile(
                peers: peers, failover: timing.failover, isPreempting: isPreempting,
                mayBootstrap: mayBootstrap, bootstrapConditions: bootstrapConditions)
        }
        set {
            peers = newValue.peers
            isPreempting = newValue.isPreempting
            timing.failover = newValue.failover
            mayBootstrap = newValue.mayBootstrap
            bootstrapConditions = newValue.bootstrapConditions
        }
    }

    /// Whether the peer is part of a user's program, which decides the words of some log lines.
    var isLibrary: Bool { hasCommand == nil }

    func address(of id: NodeID) -> String? { file[id]?.address }
}

package struct KeySettings: Hashable, Sendable {
    /// The keys to use at startup.
    ///
    /// ``ServerInput/keysRead(_:)`` can replace them later.
    package var ring: KeyRing

    package var unsigned: UnsignedDatagramPolicy

    package init(_ ring: KeyRing, unsigned: UnsignedDatagramPolicy = .refused) {
        self.ring = ring
        self.unsigned = unsigned
    }
}

internal import Raft
internal import RaftSafetyChecker

/// The checkers' state for one cluster, which begins with a bootstrap or a recovery and has its own
/// cluster id.
///
/// A run can contain several clusters, and Raft's guarantees hold only within each of them. The
/// guarantees about leases, fencing tokens and clients reach further: they also hold across a
/// recovery that loses no entries. Clusters that are linked by such lossless recoveries form one
/// *cluster chain*. A cluster is identified by its index in `SimulationChecker.clusters`, and a
/// cluster chain by the index of its first cluster.
///
/// Suppose that peers 1, 2 and 3 bootstrap cluster 0, and that peers 2 and 3 are then lost. If peer
/// 1 recovers and may have missed committed entries, it begins cluster 1 and also cluster chain 1.
/// A client's write that is missing from cluster 1 is then no violation. If the recovery is
/// lossless instead, cluster 1 stays in cluster chain 0, and its first leader must have every entry
/// that cluster 0 committed.
struct TrackedCluster: Sendable {
    var elections = ElectionChecker()
    var entries: EntryChecker

    /// The checker for the clients of the `Ledger` state machine.
    ///
    /// After a lossless recovery, the new cluster keeps using the old cluster's checker.
    var clients = ClientChecker()

    /// The checker for the clients of the key-value store.
    ///
    /// After a lossless recovery, the new cluster keeps using the old cluster's checker.
    var store = StoreChecker()

    /// The cluster chain that this cluster belongs to, identified by the index of the chain's first
    /// cluster.
    ///
    /// A cluster chain is a series of clusters that are linked by lossless recoveries.
    var clusterChain: Int

    /// The index of the cluster from which this cluster was recovered, or `nil` if this cluster was
    /// bootstrapped.
    let parent: Int?

    /// The peer ids in the cluster file with which this cluster was bootstrapped.
    ///
    /// This is `nil` if no peer has bootstrapped the cluster.
    var bootstrapIDs: [Int]?

    /// Whether any peer has had a membership record with this cluster's id.
    var hasMembershipRecord = false

    /// Whether the recovery that created this cluster is meant to keep every committed entry.
    var isLossless = false

    /// Whether a peer has logged that the recovery lost nothing.
    var claimsNoLoss = false

    /// The term of this cluster's first leader, and the last position in that leader's log when it
    /// was elected.
    ///
    /// This is `nil` until the cluster has elected a leader.
    var firstLeader: (term: Term, last: LogPosition)?

    init(clusterChain: Int, parent: Int? = nil) {
        self.clusterChain = clusterChain
        self.parent = parent
        entries = EntryChecker(isRecoveredCluster: parent != nil)
    }
}

/// What the checker knows about the current daemon process on a machine.
///
/// This includes the cluster that the process belongs to, and which other machines it has heard
/// from or failed to reach.
struct TrackedDaemon: Sendable {
    /// The index in `SimulationChecker.clusters` of the cluster that the process belongs to.
    var clusterIndex = 0

    /// The cluster id in the process's membership record, or `nil` if the process has no record.
    var clusterID: UInt64?

    /// The `stamp` of the process's membership record, or `nil` if the process has no record.
    var recordStamp: SIMD3<UInt64>?

    /// The index of the cluster that this machine helped to bootstrap, if any.
    ///
    /// It is set when the machine enters its first term without a membership record. It is reset to
    /// `nil` when the disk is replaced, or when the daemon restarts with a membership record.
    var bootstrappedCluster: Int?

    /// The reason why the process should not have bootstrapped a new cluster, or `nil` if it has
    /// done nothing wrong.
    var bootstrapViolation: String?

    /// The machines that have run with an empty disk since this process started.
    var emptyMachines: Set<Int> = []

    /// The time at which the process started.
    var startTime = TrueTime.zero

    /// The time since which the process has been running without being suspended.
    var runningSince = TrueTime.zero

    /// When the daemon last heard from each other machine, and which disk that machine had then.
    ///
    /// The keys are machine indices. Only senders that had saved a membership record are included.
    var lastContacts: [Int: (disk: UInt64, time: TrueTime)] = [:]

    /// The machines that the daemon may have failed to reach in time.
    ///
    /// A datagram in either direction, or a name lookup, may have been lost or delayed.
    var unreachableMachines: Set<Int> = []
}

extension MembershipRecord {
    /// A value that identifies this membership record uniquely, made of its cluster id and its
    /// version.
    var stamp: SIMD3<UInt64> { SIMD3(clusterID, version.term.number, version.number) }
}

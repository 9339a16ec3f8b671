internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The contents of a simulated peer's disk, which survive a crash.
struct SimulatedDisk: Hashable, Sendable {
    /// The saved term, vote and voting rights.
    private(set) var state = DurableState.empty

    /// The newest snapshot, if there is one.
    private(set) var snapshot: Snapshot?

    /// The log entries that follow the snapshot.
    private(set) var log = Log()

    /// The addresses at which the members have last answered.
    var addressBook = AddressBook()

    /// The contents of the file `history`.
    var history: [UInt8] = []

    /// Whether an operator has drained the peer, which is saved together with `state`.
    var isDrained = false

    /// Whether `raftctl pause` is in effect, which is saved together with `state`.
    var isPaused = false
    var isStoppedByOperator = false

    /// How long the peer must refuse votes after it has acknowledged a leader, or `nil` if no
    /// duration has been saved.
    ///
    /// The leader's lease relies on this promise. The duration is the peer's minimum election
    /// timeout, and is saved together with `state`.
    var promiseDuration: Duration?

    /// What the peer remembers about the other peers, which is stored in a separate file that is
    /// not flushed.
    var memory = ClusterMemory()

    /// The id that distinguishes this disk from all others, or `nil` if the peer does not record
    /// the members.
    var id: UInt64?

    /// The saved membership record, or `nil` if none has been saved, as in a fixed cluster.
    var record: MembershipRecord?

    /// Whether the snapshot and the log are unreadable.
    ///
    /// The damaged data stays on the disk until the peer overwrites it.
    var isLogDamaged = false

    /// The last position of each backed-up log.
    ///
    /// A peer backs up its log before a recovered cluster replaces that log.
    private(set) var logBackups: [LogPosition] = []

    mutating func backUpLog() { logBackups.append(log.last) }

    /// How much of a change reaches the disk when its write is interrupted.
    ///
    /// The term and the vote are written first, followed by the snapshot and the log. Each record
    /// is written atomically.
    enum WriteExtent: CaseIterable { case nothing, stateOnly, everything }

    /// Writes a change to the disk, or only the part that `extent` specifies.
    mutating func write(_ change: DurableChange, _ extent: WriteExtent = .everything) {
        guard extent != .nothing else { return }
        if let state = change.state { self.state = state }
        isDrained = change.isDrained ?? isDrained
        isPaused = change.isPaused ?? isPaused
        isStoppedByOperator = change.isStoppedByOperator ?? isStoppedByOperator
        promiseDuration = change.promiseDuration ?? promiseDuration
        guard extent == .everything else { return }
        if isLogDamaged, change.log != nil {
            snapshot = nil
            log = Log()
            isLogDamaged = false
        }
        snapshot = change.snapshot ?? snapshot
        if change.snapshot == nil, let change = change.log { return log.apply(change) }
        log = log.applying(change)
    }

    /// The snapshot and the log that a daemon can read when it starts, which are empty if the log
    /// is damaged.
    var readable: (snapshot: Snapshot?, log: Log) { isLogDamaged ? (nil, Log()) : (snapshot, log) }

    /// Checks that everything that a node believes to be saved is really on this disk.
    func checkSavedState(of node: RaftNode) -> [String] {
        var violations: [String] = []
        if !node.isSavingState, node.durable != state {
            violations.append("it believes that its term and its vote are saved, but they are not")
        }
        // The terms of the entries in a snapshot cannot be compared, but those entries are
        // committed anyway.
        let last = node.persistedIndex
        let isHidden = last < log.base.index || last < node.log.base.index
        let isMissing = last > log.last.index
        let hasOtherTerm = !isMissing && !isHidden && log.term(at: last) != node.log.term(at: last)
        if isMissing || hasOtherTerm {
            violations.append("it believes that entry \(last) is saved, but it is not")
        }
        return violations
    }

    /// Whether a peer with this disk can vote without restrictions.
    ///
    /// A peer that has lost its disk may have forgotten votes and acknowledged entries. It first
    /// has to learn its `VotingRights` from the other peers. Its term and its log must then catch
    /// up with the limits that those rights set.
    var canElect: Bool {
        guard let votingRights = state.votingRights, !isLogDamaged else { return false }
        return state.term >= votingRights.floor && log.last >= votingRights.log
    }

    /// Whether this disk is neither empty nor still catching up after a loss of data.
    ///
    /// At any time, this may be false for only a minority of the disks.
    var hasRecovered: Bool { canElect && state.term > .zero }
}

/// The key files of all peers, which the operator rotates one machine at a time, as the manual
/// describes.
///
/// A rotation has three stages. First every peer accepts the new key, then every peer signs with
/// it, and finally every peer drops the old key.
///
/// A stage may begin only when every peer has loaded the previous stage. Suppose that peer 1
/// already signed with the new key while peer 2 had loaded only the old one. Peer 2 would then
/// reject every datagram from peer 1.
struct SimulatedKeyFiles: Sendable {
    /// The number of rotation stages that each machine's key file has gone through.
    private var writtenStages: [Int]

    /// The rotation stage that each machine's daemon has most recently loaded.
    private var loadedStages: [Int]

    init(peers: Int) {
        writtenStages = Array(repeating: 0, count: peers)
        loadedStages = writtenStages
    }

    /// A key ring whose only key is not one of the cluster's keys.
    static var foreignRing: KeyRing { KeyRing([key(-1)]) }

    /// Adds the key file of a new machine, at the rotation stage of the file that is furthest
    /// behind.
    mutating func addMachine() {
        writtenStages.append(writtenStages.min() ?? 0)
        loadedStages.append(writtenStages.min() ?? 0)
    }

    /// Returns the keys that a machine's daemon has loaded.
    func keyRing(of index: Int) -> KeyRing {
        let old = Self.key(loadedStages[index] / 3)
        let new = Self.key(loadedStages[index] / 3 + 1)
        return KeyRing([[old], [old, new], [new, old]][loadedStages[index] % 3])
    }

    mutating func recordKeysLoaded(by index: Int) { loadedStages[index] = writtenStages[index] }

    func hasLoadedCurrentKeys(_ index: Int) -> Bool { loadedStages[index] == writtenStages[index] }

    /// Advances a machine's key file by one rotation stage, unless any file or daemon is still at
    /// an earlier stage.
    mutating func advanceRotation(of index: Int) {
        guard min(writtenStages.min() ?? 0, loadedStages.min() ?? 0) == writtenStages[index] else {
            return
        }
        writtenStages[index] += 1
    }

    private static func key(_ number: Int) -> Key {
        Key(bytes: Array(repeating: UInt8(truncatingIfNeeded: 0x5A + number), count: Key.byteCount))
    }
}

internal import RaftAuthentication
internal import Raft
internal import RaftWire

/// The flushed contents of a peer's disk.
struct SimulatedDisk: Hashable, Sendable {
    /// The term, the vote and the right to vote.
    private(set) var state = DurableState.empty

    /// The newest snapshot, if there is one.
    private(set) var snapshot: Snapshot?

    /// The log after it.
    private(set) var log = Log()

    /// Whether the peer is drained or paused, and the span of its promises; saved together with the state.
    var isDrained = false, isPaused = false
    var promiseSpan: Duration?

    /// The peer's memory of the other peers; stored in a separate file that is not flushed.
    var memory = ClusterMemory()

    /// The id that the first start has drawn, and the membership record; `nil` in a fixed cluster.
    var id: UInt64?
    var record: MembershipRecord?

    /// Whether the snapshot and the log cannot be read; they stay until the peer replaces them.
    var isLogDamaged = false

    /// The ends of the logs that were copied before a later history replaced them.
    private(set) var logsAside: [LogPosition] = []

    mutating func setLogAside() { logsAside.append(log.last) }

    /// How much of a change survives a power loss.
    ///
    /// The state is written first, then the snapshot and the log. Each record is atomic.
    enum Extent: CaseIterable { case nothing, stateOnly, everything }

    /// Writes a change, or the part of it that a crash leaves.
    mutating func write(_ change: DurableChange, _ extent: Extent = .everything) {
        guard extent != .nothing else { return }
        if let state = change.state { self.state = state }
        isDrained = change.isDrained ?? isDrained
        isPaused = change.isPaused ?? isPaused
        promiseSpan = change.promiseSpan ?? promiseSpan
        guard extent == .everything else { return }
        if isLogDamaged, change.log != nil {
            snapshot = nil
            log = Log()
            isLogDamaged = false
        }
        snapshot = change.snapshot ?? snapshot
        if change.snapshot == nil, let change = change.log { return log.make(change) }
        log = log.saving(change)
    }

    /// The snapshot and the log that a process finds at its start.
    var readable: (snapshot: Snapshot?, log: Log) { isLogDamaged ? (nil, Log()) : (snapshot, log) }

    /// What a node believes to be saved although this disk does not hold it.
    func contradictions(of node: RaftNode) -> [String] {
        var broken: [String] = []
        if !node.isSavingState, node.durable != state {
            broken.append("it believes that its term and its vote are saved, but they are not")
        }
        // A snapshot hides the terms of its entries, which are committed.
        let last = node.persisted
        let isHidden = last < log.base.index || last < node.log.base.index
        if last > log.last.index || !isHidden && log.term(at: last) != node.log.term(at: last) {
            broken.append("it believes that entry \(last) is saved, but it is not")
        }
        return broken
    }

    /// Whether a peer with this disk can vote in any majority.
    ///
    /// It must know its voting rights, and have all entries that it might have acknowledged and
    /// lost.
    var canElect: Bool {
        guard let votingRights = state.votingRights, !isLogDamaged else { return false }
        return state.term >= votingRights.floor && log.last >= votingRights.log
    }

    /// Whether the disk holds state that the cluster relies on; only a minority may lack it.
    var hasRecovered: Bool { canElect && state.term > .zero }
}

/// The peers' key files, which the operator rotates one at a time as "Operating" describes.
///
/// First every peer accepts the new key, then signs with it, then drops the old key.
struct SimulatedKeyFiles: Sendable {
    /// The rotation step of each file, and the step that each process has read.
    private var written: [Int], read: [Int]

    init(peers: Int) {
        written = Array(repeating: 0, count: peers)
        read = written
    }

    /// A key that is not the cluster's.
    static var foreignRing: KeyRing { KeyRing([key(-1)]) }

    /// Adds the file of a new machine, which is as far as the last of the others.
    mutating func add() {
        written.append(written.min() ?? 0)
        read.append(written.min() ?? 0)
    }

    /// The keys that a process has read.
    func ring(of index: Int) -> KeyRing {
        let old = Self.key(read[index] / 3)
        let new = Self.key(read[index] / 3 + 1)
        return KeyRing([[old], [old, new], [new, old]][read[index] % 3])
    }

    mutating func read(by index: Int) { read[index] = written[index] }

    func isRead(by index: Int) -> Bool { read[index] == written[index] }

    /// Takes a file one step further, unless a peer is a step behind.
    mutating func change(of index: Int) {
        guard min(written.min() ?? 0, read.min() ?? 0) == written[index] else { return }
        written[index] += 1
    }

    private static func key(_ number: Int) -> Key {
        Key(bytes: Array(repeating: UInt8(truncatingIfNeeded: 0x5A + number), count: Key.byteCount))
    }
}

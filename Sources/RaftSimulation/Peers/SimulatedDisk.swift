internal import Authentication
package import Raft

/// What a peer's disk holds for certain: what was written and flushed.
package struct SimulatedDisk: Hashable, Sendable {
    /// The term, the vote and the right to vote.
    package private(set) var state: DurableState

    /// The newest snapshot, if there is one.
    package private(set) var snapshot: Snapshot?

    /// The log after it.
    package private(set) var log = Log()

    /// Whether the peer is drained: a file of its own, beside the others.
    var isDrained = false

    /// What the peer remembers of the others: a file of its own as well, and not flushed.
    var memory = ClusterMemory()

    /// A disk with nothing but this state: a new, empty one, if nothing else is said.
    package init(_ state: DurableState = .empty) { self.state = state }

    /// How much of a change is on the disk when the power goes: the state is written first, then
    /// the snapshot and the log, and each is one record that is there as a whole or not at all.
    enum Extent: CaseIterable { case nothing, stateOnly, everything }

    /// Writes a change, or the part of it that a crash leaves.
    mutating func write(_ change: DurableChange, _ extent: Extent = .everything) {
        guard extent != .nothing else { return }
        if let state = change.state { self.state = state }
        guard extent == .everything else { return }
        snapshot = change.snapshot ?? snapshot
        if change.snapshot == nil, let change = change.log { return log.make(change) }
        log = log.saving(change)
    }
}

extension SimulatedDisk {
    /// Whether a peer with this disk can take part in an election of any majority: it knows what it
    /// may vote for, and has all entries that it may have acknowledged and forgotten.
    var canElect: Bool {
        guard let votingRights = state.votingRights else { return false }
        return state.term >= votingRights.floor && log.last >= votingRights.log
    }

    /// Whether the disk would be missed: a cluster can do without those of a minority.
    var hasRecovered: Bool { canElect && state.term > .zero }
}

/// What becomes of a write.
enum WriteFate {
    /// It is on the disk after so many microseconds.
    case done(after: Int64)
    /// It fails; the process ends, as the daemon does.
    case failed
    /// The process is killed, or the power goes, when so much is on the disk.
    case crashed(SimulatedDisk.Extent)
}

/// The key files of the peers, which an operator changes one at a time as "Operating" says: first
/// every peer gets to know the new key, then it signs with it, then it forgets the old one.
struct SimulatedKeyFiles: Sendable {
    /// How many steps each file is ahead of the first, and how many what each process has read.
    private var written: [Int], read: [Int]

    init(peers: Int) {
        written = Array(repeating: 0, count: peers)
        read = written
    }

    /// What a process has read.
    func ring(of index: Int) -> KeyRing { Self.ring(read[index]) }

    /// A process reads its file.
    mutating func read(by index: Int) { read[index] = written[index] }

    /// Whether a process has read what is in its file.
    func isRead(by index: Int) -> Bool { read[index] == written[index] }

    /// Takes a file one step further, unless a peer is a step behind.
    mutating func change(of index: Int) {
        guard min(written.min() ?? 0, read.min() ?? 0) == written[index] else { return }
        written[index] += 1
    }

    private static func ring(_ step: Int) -> KeyRing {
        let (old, new) = (key(step / 3), key(step / 3 + 1))
        return KeyRing([[old], [old, new], [new, old]][step % 3])
    }

    private static func key(_ number: Int) -> Key {
        Key(bytes: Array(repeating: UInt8(truncatingIfNeeded: 0x5A + number), count: Key.byteCount))
    }
}

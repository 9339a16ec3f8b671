import RaftPOSIX
import Raft

@testable import RaftStorage

let owner = DataDirectoryOwner(cluster: "demo", id: NodeID(0))
let path = "/var/raft-data/demo/0"

/// A peer's durable state, as a test expects to read it back from the disk.
struct SavedState: Hashable {
    var state = DurableState.empty
    var snapshot: Snapshot?
    var log = Log()

    /// The intermediate and final results of a save, which writes the state before the log.
    func steps(of durableChange: DurableChange) -> [SavedState] {
        var between = self
        if let state = durableChange.state { between.state = state }
        var after = between
        after.snapshot = durableChange.snapshot ?? snapshot
        var entries = log.entries.filter { $0.index > after.snapshot?.last.index ?? .zero }
        if let change = durableChange.log {
            entries = entries.filter { $0.index < change.start } + change.entries
        }
        after.log = Log(entries, after: after.snapshot?.last ?? .zero)
        return [between, after]
    }

    /// A change that saves a vote in the next term together with an entry of that term.
    var continuation: DurableChange {
        let term = state.term.next.number
        return save(
            .unlimited, term: term, vote: 3, entries: [term], from: log.last.index.next.number)
    }
}

extension SavedState {
    init<Files>(_ storage: borrowing DataDirectory<Files>) {
        self.init(state: storage.state, snapshot: storage.snapshot, log: storage.log)
    }
}

/// The result of one process's run on the disk.
struct Outcome {
    /// The last state that was fully saved.
    var promised: SavedState

    /// The states that were being saved when the process ended, which are also valid to recover.
    var unfinished: [SavedState] = []

    /// The error that ended the process; `nil` if it finished.
    var error: StorageError?

    /// The states that a restart may recover.
    var legal: Set<SavedState> { Set([promised] + unfinished) }
}

extension SimulatedDisk {
    /// Opens the directory and saves each change in turn, until the end or a fault.
    func run(_ script: [DurableChange], after earlier: Outcome = Outcome(promised: SavedState()))
        -> Outcome
    {
        var outcome = Outcome(promised: earlier.promised, unfinished: earlier.unfinished)
        do throws(StorageError) {
            var storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: self))
            outcome = Outcome(promised: SavedState(storage))
            for durableChange in script {
                outcome.unfinished = outcome.promised.steps(of: durableChange)
                try storage.save(durableChange)
                outcome = Outcome(promised: outcome.unfinished[1])
            }
        } catch {
            outcome.error = error
        }
        return outcome
    }

    /// The state that a new process recovers.
    func readBack() throws(StorageError) -> SavedState {
        let storage = try DataDirectory.open(path, of: owner, in: SimulatedFiles(disk: self))
        return SavedState(storage)
    }
}

/// The changes that most tests save, in order.
///
/// They include votes, entries, a replaced tail, a truncated tail, a late vote in a saved term, a
/// local snapshot, and a snapshot beyond the end of the log.
let script: [DurableChange] = [
    save(.unlimited, term: 0, vote: nil),
    save(.unlimited, term: 1, vote: 0),
    save(entries: [1, 1], from: 1),
    save(.unlimited, term: 3, vote: 2),
    save(.unlimited, term: 4, vote: nil, entries: [4, 4, 4], from: 2),
    save(.unlimited, term: 4, vote: nil),
    save(entries: [4], from: 5, bytes: 700),
    save(.unlimited, term: 5, vote: 1, entries: [], from: 3),
    save(entries: [5, 5], from: 3, bytes: 100),
    save(.unlimited, term: 6, vote: nil),
    save(.unlimited, term: 6, vote: 0),
    save(snapshot(term: 4, index: 2, bytes: 3)),
    save(entries: [6], from: 5, bytes: 600),
    save(snapshot(term: 7, index: 9, bytes: 900), entries: [], from: 10),
    save(.unlimited, term: 7, vote: 1),
    save(entries: [7, 7], from: 10),
]

/// Returns a snapshot of the given size that ends at the given entry.
func snapshot(term: UInt64, index: UInt64, bytes: Int) -> Snapshot {
    Snapshot(
        last: LogPosition(term: Term(term), index: LogIndex(index)),
        data: (0..<bytes).map { UInt8(truncatingIfNeeded: $0 * 3 + bytes) | 1 })
}

func save(
    _ snapshot: Snapshot, entries: [UInt64]? = nil, from start: UInt64 = 1
) -> DurableChange {
    DurableChange(
        state: nil, snapshot: snapshot, log: entries.map { change($0, from: start, bytes: 5) })
}

func save(
    _ votingRights: VotingRights, term: UInt64, vote: UInt64?, entries: [UInt64]? = nil,
    from start: UInt64 = 1
) -> DurableChange {
    let state = DurableState(
        term: Term(term), vote: vote.map(NodeID.init), votingRights: votingRights)
    return DurableChange(state: state, log: entries.map { change($0, from: start, bytes: 5) })
}

func save(entries: [UInt64], from start: UInt64, bytes: Int = 5) -> DurableChange {
    DurableChange(state: nil, log: change(entries, from: start, bytes: bytes))
}

/// A change that writes entries with these terms from index `start`.
func change(_ terms: [UInt64], from start: UInt64, bytes: Int) -> LogChange {
    let entries = zip(terms, start...).map { term, index in
        LogEntry(
            term: Term(term), index: LogIndex(index),
            command: (0..<bytes).map { UInt8(truncatingIfNeeded: $0 + bytes) | 1 })
    }
    return LogChange(start: LogIndex(start), entries: entries)
}

package import Raft

/// Stands in for a state machine that has a thread of its own, because it may be slow.
///
/// A server with this state machine hands out ``MachineJob``s, and its answers have no responses.
package struct DetachedMachine: StateMachine {
    /// The thread sanitizer crashes now and then on an empty value that generic code passes on.
    private var nothing = false

    package init() {}

    package init?(snapshot: [UInt8]) {}

    package func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }

    package func snapshot() -> [UInt8] { [] }
}

/// Work for the thread of a state machine, which begins with the snapshot of the data directory.
package enum MachineJob: Hashable, Sendable {
    case apply([UInt8], at: LogPosition)
    case restore(Snapshot)
    /// Take a snapshot, which ends at this entry, and answer with `Event.snapshotTaken(_:)`.
    case takeSnapshot(LogPosition)
    /// Give this value back to the server, because all earlier jobs are done.
    case report(MachineProgress)
}

/// A place in the queue of a state machine.
package struct MachineProgress: Hashable, Sendable {
    /// The last entry before this place.
    package internal(set) var position = LogPosition.zero

    /// The size of all entries and snapshots before this place.
    var bytes = 0
}

/// What a server knows of the jobs that it has given to the thread of its state machine.
struct MachineQueue: Hashable, Sendable {
    /// The end of the queue, the last report that was asked for, and the last one that has come.
    private var end = MachineProgress()
    private var asked = MachineProgress()
    private var done = MachineProgress()

    /// The size of the committed entries that wait for room in the queue.
    var waitingBytes = 0

    /// The state machine has caught up when it has come this far; `nil` until a leader is known.
    var goal: LogPosition?

    /// The purpose of the snapshot that is being taken.
    private var snapshot: Purpose?
    private var seal: Seal?

    enum Purpose { case compaction, wholeState }

    /// A leader's wait for the state after its whole log, which must not grow meanwhile.
    private struct Seal: Hashable {
        let term: Term
        var isAsked = false
        var state: [UInt8]?
    }

    /// The most bytes in the queue; a leader's further proposals wait for room.
    static let capacity = 1 << 18

    /// The most ``waitingBytes`` with which a follower acknowledges new entries.
    ///
    /// Only a heartbeat tells the leader to go on, so this lasts a heartbeat interval at 40 MB/s.
    static let mostWaiting = 1 << 22

    var hasRoom: Bool { end.bytes - done.bytes < Self.capacity }

    /// The last entry that the state machine is known to have.
    var lastApplied: LogPosition { done.position }

    /// Moves the end of the queue, and returns a request for a report if the server needs one there.
    ///
    /// A report wakes the peer's thread, so most commands get none. The server waits only for room,
    /// for the first entry of a term, and for the goal.
    mutating func advance(to position: LogPosition, by bytes: Int) -> MachineJob? {
        (end.position, end.bytes) = (position, end.bytes + bytes)
        let isGoal = goal.map { asked.position < $0 && $0 <= position } ?? false
        guard
            end.bytes - asked.bytes >= Self.capacity / 4 || position.term != asked.position.term
                || isGoal
        else { return nil }
        asked = end
        return .report(end)
    }

    mutating func note(_ progress: MachineProgress) { done = progress }

    // MARK: Snapshots

    var isFreeForSnapshot: Bool { snapshot == nil && seal == nil }

    mutating func beginSnapshot(after last: LogPosition) -> MachineJob {
        snapshot = .compaction
        return .takeSnapshot(last)
    }

    /// Notes that a snapshot was taken, and returns what for.
    mutating func endSnapshot(with data: [UInt8]) -> Purpose? {
        if snapshot == .wholeState, seal?.isAsked == true { seal?.state = data }
        return snapshot.take()
    }

    // MARK: The whole state

    /// The term in which this peer, as the leader, waits for the whole state.
    var sealedTerm: Term? { seal?.term }

    /// Takes the whole state if it has come; otherwise, seals the log until it has.
    mutating func takeWholeState(in term: Term) -> [UInt8]? {
        if seal?.term != term { seal = Seal(term: term) }
        return seal?.state == nil ? nil : seal.take()?.state
    }

    /// The job for the whole state, if it is due; call this when the whole log is queued.
    mutating func beginWholeState() -> MachineJob? {
        guard seal?.isAsked == false, snapshot == nil else { return nil }
        seal?.isAsked = true
        snapshot = .wholeState
        return .takeSnapshot(end.position)
    }

    mutating func unseal() { seal = nil }
}

package import Raft

/// A placeholder for a state machine that runs on a thread of its own, because it may be slow.
///
/// A server with this placeholder does not apply commands itself. It produces ``StateMachineJob``
/// values for that thread, and the responses that it gives to clients contain no result of the
/// state machine.
package struct DetachedStateMachine: StateMachine {
    /// Keeps the type from being empty, because the thread sanitizer occasionally crashes when
    /// generic code passes an empty value around.
    private var padding = false

    package init() {}

    package init?(snapshot: [UInt8]) {}

    package func apply(_ command: [UInt8], at position: LogPosition) -> [UInt8] { [] }

    package func snapshot() -> [UInt8] { [] }
}

/// A job for the thread that runs a state machine.
///
/// The thread starts out from the snapshot in the data directory, and runs the jobs in order.
package enum StateMachineJob: Hashable, Sendable {
    case apply([UInt8], at: LogPosition)
    case restore(Snapshot)
    /// Take a snapshot that ends at this entry, and deliver it as `Event.snapshotTaken(_:)`.
    case takeSnapshot(LogPosition)
    /// Send this value back to the server, to show that all earlier jobs are done.
    case report(StateMachineProgress)
}

/// A marker in the queue of jobs for the state machine's thread.
///
/// It records how much had been queued up to that point.
package struct StateMachineProgress: Hashable, Sendable {
    /// The last log entry that was queued before this marker.
    package internal(set) var position = LogPosition.zero

    /// The total size in bytes of all entries and snapshots that were queued before this marker.
    var bytes = 0
}

/// The server's bookkeeping for the jobs that it has given to the state machine's thread.
///
/// The thread holds the jobs themselves. This type only tracks how much has been queued and how
/// much is known to be done, so that the server can limit the size of the queue and tell when the
/// state machine has caught up. It learns of progress by queuing an occasional
/// ``StateMachineJob/report(_:)``, which the thread sends back.
struct StateMachineQueue: Hashable, Sendable {
    /// The progress marker for the current end of the queue.
    private var end = StateMachineProgress()
    /// The last progress marker that was queued for the state machine's thread.
    private var lastRequestedReport = StateMachineProgress()
    /// The last progress marker that the state machine's thread has sent back.
    private var lastReceivedReport = StateMachineProgress()

    /// The size in bytes of the committed entries that are waiting for space in the queue.
    var waitingBytes = 0

    /// The log position that the state machine must reach to count as caught up.
    ///
    /// The value is `nil` until a leader is known.
    var catchUpTarget: LogPosition?

    /// Why the snapshot that is in progress is being taken.
    ///
    /// The value is `nil` if no snapshot is in progress.
    private var snapshotPurpose: SnapshotPurpose?
    private var fullSnapshotRequest: FullSnapshotRequest?

    enum SnapshotPurpose { case compaction, fullSnapshot }

    /// A leader's request for a snapshot that covers its whole log.
    ///
    /// Until that snapshot arrives, the log is *sealed*: nothing may be appended to it.
    private struct FullSnapshotRequest: Hashable {
        let term: Term
        var isSnapshotRequested = false
        var state: [UInt8]?
    }

    /// The maximum size of the queue in bytes.
    ///
    /// Further committed entries wait in the backlog until there is space.
    static let capacity = 1 << 18

    /// A follower stops acknowledging new entries while `waitingBytes` exceeds this limit.
    ///
    /// The leader then stops sending, and resumes only after the next heartbeat. The state machine
    /// should not run out of work in the meantime, so the limit covers one heartbeat interval at 40
    /// MB/s.
    static let maximumWaitingBytes = 1 << 22

    var hasRoom: Bool { end.bytes - lastReceivedReport.bytes < Self.capacity }

    /// The last entry that the state machine is known to have applied.
    var lastApplied: LogPosition { lastReceivedReport.position }

    /// Records that `bytes` more bytes have been queued for the state machine's thread, up to the
    /// entry at `position`.
    ///
    /// The result is a job that makes the thread report its progress, or `nil` if no report is
    /// needed. Each report wakes the server's thread, so most commands do not get one. The server
    /// needs a report only to learn that the queue has space, that the first entry of a term has
    /// been applied, or that `catchUpTarget` has been reached.
    mutating func recordQueuedEntries(upTo position: LogPosition, bytes: Int) -> StateMachineJob? {
        end.position = position
        end.bytes += bytes
        let reachesTarget =
            catchUpTarget.map { lastRequestedReport.position < $0 && $0 <= position } ?? false
        let hasQueuedMuch = end.bytes - lastRequestedReport.bytes >= Self.capacity / 4
        let beginsTerm = position.term != lastRequestedReport.position.term
        guard hasQueuedMuch || beginsTerm || reachesTarget else { return nil }
        lastRequestedReport = end
        return .report(end)
    }

    mutating func recordProgress(_ progress: StateMachineProgress) { lastReceivedReport = progress }

    // MARK: Snapshots

    var isFreeForSnapshot: Bool { snapshotPurpose == nil && fullSnapshotRequest == nil }

    mutating func beginSnapshot(after last: LogPosition) -> StateMachineJob {
        snapshotPurpose = .compaction
        return .takeSnapshot(last)
    }

    /// Records that the state machine has finished a snapshot, and returns why that snapshot was
    /// requested.
    mutating func endSnapshot(with data: [UInt8]) -> SnapshotPurpose? {
        if snapshotPurpose == .fullSnapshot, fullSnapshotRequest?.isSnapshotRequested == true {
            fullSnapshotRequest?.state = data
        }
        return snapshotPurpose.take()
    }

    // MARK: A snapshot of the whole log

    /// The term in which this leader stopped appending to its log, in order to wait for a snapshot
    /// of the whole log.
    ///
    /// The value is `nil` if the leader is not waiting for one.
    var sealedTerm: Term? { fullSnapshotRequest?.term }

    /// Returns the snapshot of the whole log if it is ready, and otherwise requests it and returns
    /// `nil`.
    ///
    /// The snapshot is returned only once. Nothing may be appended to the log while the request is
    /// open.
    mutating func pollForFullSnapshot(in term: Term) -> [UInt8]? {
        if fullSnapshotRequest?.term != term {
            fullSnapshotRequest = FullSnapshotRequest(term: term)
        }
        return fullSnapshotRequest?.state == nil ? nil : fullSnapshotRequest.take()?.state
    }

    /// Returns the job that takes a snapshot of the whole log, if one is wanted and no other
    /// snapshot is in progress.
    ///
    /// Call this only when every entry of the log has been queued.
    mutating func beginFullSnapshot() -> StateMachineJob? {
        guard fullSnapshotRequest?.isSnapshotRequested == false, snapshotPurpose == nil else {
            return nil
        }
        fullSnapshotRequest?.isSnapshotRequested = true
        snapshotPurpose = .fullSnapshot
        return .takeSnapshot(end.position)
    }

    mutating func cancelFullSnapshotRequest() { fullSnapshotRequest = nil }
}

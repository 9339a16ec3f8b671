internal import Raft
internal import RaftWire

/// The room on a disk that is short of it, in bytes.
@usableFromInline
package struct DiskRoom: Hashable, Sendable {
    package let free: Int

    /// What the file `log` holds; the next file needs room beside it until it replaces it.
    package let log: Int

    package init(free: Int, log: Int) {
        self.free = free
        self.log = log
    }
}

/// Decides when a snapshot replaces the log: when the log is long, or before the room is gone.
///
/// Only taking a snapshot tells its size. So an early snapshot is a trial, which is dropped unless
/// it fits and frees room.
struct SnapshotSchedule: Hashable, Sendable {
    var room: DiskRoom?

    /// The size of the last snapshot if it was too large to send; otherwise 0.
    var oversize = 0

    /// Whether the state machine could not restore its own last snapshot.
    var isRefused = false

    /// The last entry of the trial that is being taken.
    private var trial: LogPosition?

    /// The last trial, if it was dropped.
    private var dropped: Dropped?

    private struct Dropped: Hashable {
        let size: Int

        /// How many bytes of entries had been applied since the last snapshot.
        let applied: Int

        let nextTrial: Instant
    }

    /// The bytes that a file may take beyond its contents: spare room, headers and whole blocks.
    private static let margin = 16 << 10

    /// From this many bytes on, the memory of the log counts for more than the cost of a snapshot.
    private static let longLog = 48 << 20

    /// The pause after a trial that did not fit, because a full disk may stay full for days.
    private static let pause = Duration.seconds(1)

    /// Whether to take a snapshot now, before the `waiting` bytes of committed entries are applied.
    mutating func begins(
        _ cursor: inout ApplyCursor, after last: Snapshot?, leastBytes: Int, waiting: Int = 0,
        at now: Instant
    ) -> Bool {
        let lastSize = max(last?.data.count ?? 0, oversize)
        // So the snapshots cost a fraction of what was written anyway, or at most as much.
        let interval = max(leastBytes, lastSize, min(4 * lastSize, Self.longLog))
        // A snapshot that finds the disk full would hold up the rest of a command that has begun.
        let patience = cursor.isBetweenCommands ? 0 : Applier.longestCommand
        // The entries that wait would outdate it soon, but they may never stop coming.
        if cursor.bytes - patience - 2 * waiting > interval {
            noteSnapshot(&cursor)
            return true
        }
        guard let room, trial == nil, now >= dropped?.nextTrial ?? now else { return false }
        // Each new byte takes room, and may make the snapshot larger too. A trial after a third of
        // the spare bytes leaves at least another third for the changes that come meanwhile.
        let growth = cursor.bytes - (dropped?.applied ?? 0)
        guard growth > 0, 2 * growth >= room.free - (dropped?.size ?? lastSize) else {
            return false
        }
        trial = cursor.snapshotEnd
        return true
    }

    /// Whether to save a snapshot that was taken; the entries after it go into the new file too.
    mutating func keeps(
        _ snapshot: Snapshot, of cursor: inout ApplyCursor, before log: Log, at now: Instant
    ) -> Bool {
        guard trial == snapshot.last else { return true }
        trial = nil
        guard let room else { return false }
        let tail = log.suffix(after: snapshot.last.index)
        let needed = tail.reduce(snapshot.data.count + Self.margin) { $0 + $1.command.count + 12 }
        guard needed <= room.free, needed < room.log else {
            dropped = Dropped(
                size: snapshot.data.count, applied: cursor.bytes,
                nextTrial: needed <= room.free ? now : now + Self.pause)
            return false
        }
        noteSnapshot(&cursor)
        return true
    }

    /// Forgets the last trial, because a snapshot of the leader has replaced the log.
    mutating func noteInstalled() { dropped = nil }

    private mutating func noteSnapshot(_ cursor: inout ApplyCursor) {
        cursor.bytes = 0
        dropped = nil
    }
}

extension RaftServer {
    /// Begins a snapshot if it is time for one.
    mutating func planSnapshot(_ turn: inout Turn) {
        guard snapshots.room != nil || turn.appliedBytes > 0, replica?.mayTakeSnapshot == true,
            var cursor = replica?.cursor,
            snapshots.begins(
                &cursor, after: node.snapshot, leastBytes: settings.leastLogBytes,
                waiting: replica?.queue?.waitingBytes ?? 0, at: turn.now)
        else { return }
        replica?.cursor = cursor
        if let job = replica?.queue?.beginSnapshot(after: cursor.snapshotEnd) {
            return turn.machineJobs.append(job)
        }
        turn.output.actions.snapshotJobs.append(.take(Applier(machines[0], at: cursor)))
    }

    /// Replaces the log by a snapshot that was taken, unless it was a trial that failed, or a
    /// peer that needs it could never receive or restore it.
    mutating func take(_ snapshot: Snapshot, isRefused: Bool = false, _ turn: inout Turn) {
        snapshots.isRefused = isRefused
        if isRefused { turn.note(.snapshotEmpty) }
        if replica?.queue?.endSnapshot(with: snapshot.data) == .wholeState { return }
        if var cursor = replica?.cursor {
            let isKept = snapshots.keeps(snapshot, of: &cursor, before: node.log, at: turn.now)
            replica?.cursor = cursor
            guard isKept else { return }
        }
        let bytes = snapshot.data.count
        snapshots.oversize = bytes > Limits.snapshotBytes ? bytes : 0
        guard !isSnapshotTooLarge else { return turn.note(.snapshotTooLarge(bytes)) }
        if !isRefused { step(.snapshotTaken(snapshot), &turn) }
    }
}

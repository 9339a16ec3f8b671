internal import Raft
internal import RaftWire

/// The free space and the size of the log file on a nearly full disk.
@usableFromInline
package struct LowDiskSpace: Hashable, Sendable {
    /// The free space, in bytes.
    package let free: Int

    /// The size of the file `log`, in bytes.
    ///
    /// A new log file needs space of its own until it replaces this one.
    package let log: Int

    package init(free: Int, log: Int) {
        self.free = free
        self.log = log
    }
}

/// Decides when to compact the log into a snapshot: when the log has grown long, or before the disk
/// fills up.
///
/// The size of a snapshot is not known until it has been taken. A snapshot that is taken early,
/// because space is low, is therefore only a *trial*. It is discarded unless it fits on the disk
/// and is smaller than the log file that it would replace.
struct SnapshotSchedule: Hashable, Sendable {
    /// The space on the disk while it is nearly full.
    ///
    /// The value is `nil` if the disk has plenty of space.
    var lowSpace: LowDiskSpace?

    /// The size in bytes of the last snapshot if it was too large to send to other peers, and
    /// otherwise 0.
    var oversizedSnapshotBytes = 0

    /// Whether the state machine could not restore its own last snapshot.
    var isLastSnapshotUnrestorable = false

    /// The last entry of the trial snapshot that is being taken.
    ///
    /// The value is `nil` if no trial is in progress.
    private var trial: LogPosition?

    /// The most recent trial snapshot, if it was discarded.
    private var discardedTrial: DiscardedTrialSnapshot?

    private struct DiscardedTrialSnapshot: Hashable {
        let size: Int

        /// How many bytes had been applied since the last saved snapshot when the trial was
        /// discarded.
        ///
        /// The next trial is scheduled by how much the log has grown beyond this number.
        let appliedBytes: Int

        let nextTrial: Instant
    }

    /// How many bytes a log file may need beyond its contents, for spare space, headers and
    /// rounding up to whole blocks.
    private static let margin = 16 << 10

    /// The size in bytes at which a log counts as long.
    ///
    /// Beyond this size, saving memory matters more than the cost of taking a snapshot.
    private static let longLogBytes = 48 << 20

    /// The delay after a trial snapshot that did not fit on the disk.
    ///
    /// A full disk may stay full for days, so trials must not run back to back.
    private static let trialBackoff = Duration.seconds(1)

    /// Returns whether to take a snapshot now, and if so records that the snapshot has begun.
    ///
    /// `waiting` is the size in bytes of the committed entries that have not been applied yet.
    mutating func beginIfDue(
        _ cursor: inout ApplyCursor, after last: Snapshot?, leastBytes: Int, waiting: Int = 0,
        at now: Instant
    ) -> Bool {
        let lastSize = max(last?.data.count ?? 0, oversizedSnapshotBytes)
        // With this interval, snapshots normally write only a fraction of what the log has written
        // anyway, and never more than that.
        let interval = max(leastBytes, lastSize, min(4 * lastSize, Self.longLogBytes))
        // Prefer not to take a snapshot in the middle of a command that has several entries. If the
        // snapshot filled the disk, the rest of the command would be held up.
        let commandAllowance = cursor.isBetweenCommands ? 0 : Applier.longestCommand
        // Entries that wait to be applied would soon make the snapshot outdated, so they delay it.
        // The delay is limited, because entries may never stop coming.
        if cursor.bytes - commandAllowance - 2 * waiting > interval {
            resetBytesSinceSnapshot(&cursor)
            return true
        }
        let nextTrial = discardedTrial?.nextTrial ?? now
        guard let space = lowSpace, trial == nil, now >= nextTrial else { return false }
        // Each new byte uses up space, and may also make the snapshot larger. Starting a trial when
        // a third of the spare space is used leaves at least another third for the changes that
        // arrive during the trial.
        let growth = cursor.bytes - (discardedTrial?.appliedBytes ?? 0)
        let spareBytes = space.free - (discardedTrial?.size ?? lastSize)
        guard growth > 0, 2 * growth >= spareBytes else {
            return false
        }
        trial = cursor.snapshotEnd
        return true
    }

    /// Returns whether to save a snapshot that has just been taken.
    ///
    /// A regular snapshot is always saved. A trial is saved only if the new log file, which also
    /// holds the entries after the snapshot, fits on the disk and is smaller than the current file.
    mutating func decideWhetherToSaveSnapshot(
        _ snapshot: Snapshot, of cursor: inout ApplyCursor, before log: Log, at now: Instant
    ) -> Bool {
        guard trial == snapshot.last else { return true }
        trial = nil
        guard let space = lowSpace else { return false }
        let tail = log.suffix(after: snapshot.last.index)
        let needed = tail.reduce(snapshot.data.count + Self.margin) { $0 + $1.command.count + 12 }
        guard needed <= space.free, needed < space.log else {
            discardedTrial = DiscardedTrialSnapshot(
                size: snapshot.data.count, appliedBytes: cursor.bytes,
                nextTrial: needed <= space.free ? now : now + Self.trialBackoff)
            return false
        }
        resetBytesSinceSnapshot(&cursor)
        return true
    }

    /// Forgets the last trial snapshot, because a snapshot from the leader has replaced the log.
    mutating func forgetDiscardedTrialSnapshot() { discardedTrial = nil }

    private mutating func resetBytesSinceSnapshot(_ cursor: inout ApplyCursor) {
        cursor.bytes = 0
        discardedTrial = nil
    }
}

extension RaftServer {
    /// Starts taking a snapshot of the state machine if the log is long or the disk is nearly full.
    mutating func startSnapshotIfDue(_ step: inout ServerStep) {
        guard snapshotSchedule.lowSpace != nil || step.appliedBytes > 0,
            applyState?.mayTakeSnapshot == true,
            var cursor = applyState?.cursor,
            snapshotSchedule.beginIfDue(
                &cursor, after: node.snapshot, leastBytes: settings.snapshotThresholdBytes,
                waiting: applyState?.queue?.waitingBytes ?? 0, at: step.now)
        else { return }
        applyState?.cursor = cursor
        if let job = applyState?.queue?.beginSnapshot(after: cursor.snapshotEnd) {
            return step.stateMachineJobs.append(job)
        }
        step.output.actions.snapshotJobs.append(.take(Applier(stateMachines[0], at: cursor)))
    }

    /// Compacts the log with a snapshot that the state machine has finished taking.
    ///
    /// The log is not compacted if the snapshot is too large to send, or if the state machine
    /// cannot restore it (`isRefused`). No other peer could use such a snapshot.
    /// The log is also kept if the snapshot was a trial that failed.
    mutating func handleFinishedSnapshot(
        _ snapshot: Snapshot, isRefused: Bool = false,
        _ step: inout ServerStep
    ) {
        snapshotSchedule.isLastSnapshotUnrestorable = isRefused
        if isRefused { step.log(.snapshotEmpty) }
        if applyState?.queue?.endSnapshot(with: snapshot.data) == .fullSnapshot { return }
        if var cursor = applyState?.cursor {
            let isKept = snapshotSchedule.decideWhetherToSaveSnapshot(
                snapshot, of: &cursor, before: node.log, at: step.now)
            applyState?.cursor = cursor
            guard isKept else { return }
        }
        let bytes = snapshot.data.count
        snapshotSchedule.oversizedSnapshotBytes = bytes > Limits.snapshotBytes ? bytes : 0
        guard !isSnapshotTooLarge else { return step.log(.snapshotTooLarge(bytes)) }
        if !isRefused { stepNode(.snapshotTaken(snapshot), &step) }
    }
}

/// The changes that one step of a ``RaftNode`` must save to disk before its replies may be sent.
///
/// The properties are listed in the order in which the disk saves them.
public struct DurableChange: Hashable, Sendable {
    /// The new term and vote, or `nil` if they did not change.
    public private(set) var state: DurableState?

    /// A new snapshot, which replaces all entries up to its last one.
    ///
    /// It is `nil` if there is no new snapshot.
    public private(set) var snapshot: Snapshot?

    /// The change to the log, or `nil` if the log did not change.
    public private(set) var log: LogChange?

    /// Whether the peer is now drained, which means that it avoids leading.
    ///
    /// It is `nil` if the setting did not change.
    public private(set) var isDrained: Bool?

    /// Whether the peer is now paused by `raftctl pause`.
    ///
    /// It is `nil` if the setting did not change.
    package private(set) var isPaused: Bool?

    /// Whether the operator has stopped the service during a pause, or `nil` if that did not change.
    package private(set) var isStoppedByOperator: Bool?

    /// The new maximum time for which this peer's acknowledgement of a heartbeat supports the
    /// leader's lease.
    ///
    /// It is `nil` if the duration did not change.
    ///
    /// The duration equals the peer's minimum election timeout. It is saved because the peer may
    /// restart with a shorter timeout, and must then still wait for the old lease to expire.
    package private(set) var promiseDuration: Duration?

    /// The serial number that the node gave to this change.
    ///
    /// It is `nil` if the change was not made by a step.
    var number: Int?

    /// Whether this change was saved without its snapshot and its log entries, because the disk was
    /// full.
    private(set) var isWithoutLog = false

    /// Creates a change from its parts, where `nil` stands for a part that did not change.
    public init(
        state: DurableState?, snapshot: Snapshot? = nil, log: LogChange?, isDrained: Bool? = nil
    ) {
        self.state = state
        self.snapshot = snapshot
        self.log = log
        self.isDrained = isDrained
    }

    /// Creates a change that only saves a new ``promiseDuration``.
    package init(promiseDuration duration: Duration) { promiseDuration = duration }

    package init(isPaused: Bool) { self.isPaused = isPaused }

    package init(isStoppedByOperator: Bool) { self.isStoppedByOperator = isStoppedByOperator }

    /// Whether this change affects the file `state`, which holds everything that a change can save
    /// except the snapshot and the log.
    ///
    /// `isStoppedByOperator` does not count, because no reply has to wait for it. A follower whose
    /// disk hangs would otherwise stop renewing the leader's lease.
    package var changesStateFile: Bool {
        state != nil || isDrained != nil || promiseDuration != nil || isPaused != nil
    }

    /// Whether the change consists only of log entries.
    package var changesOnlyLog: Bool {
        !changesStateFile && isStoppedByOperator == nil && snapshot == nil
    }

    /// Returns whether two changes have the same effect on the disk, ignoring their serial numbers.
    public static func == (one: DurableChange, other: DurableChange) -> Bool {
        one.state == other.state && one.snapshot == other.snapshot && one.log == other.log
            && one.isDrained == other.isDrained && one.promiseDuration == other.promiseDuration
            && one.isPaused == other.isPaused
            && one.isStoppedByOperator == other.isStoppedByOperator
    }

    /// Hashes the contents of the change, ignoring its serial number.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(state)
        hasher.combine(snapshot)
        hasher.combine(log)
        hasher.combine(isDrained)
        hasher.combine(promiseDuration)
    }

    /// The first log index that this change rewrites, which is 1 if a snapshot replaces the whole
    /// log.
    ///
    /// It is `nil` if the change writes no log entries and deletes none.
    var firstRewrittenIndex: LogIndex? { log.map { snapshot == nil ? $0.start : LogIndex(1) } }
}

/// A copy of the state machine's state, which replaces the log up to a certain entry (§7).
public struct Snapshot: Hashable, Sendable {
    /// The last log entry that the snapshot replaces, which Figure 13 calls "lastIncludedIndex" and
    /// "lastIncludedTerm".
    public let last: LogPosition

    /// The serialized state, which neither Raft nor the storage layer interprets.
    public let data: [UInt8]

    /// Creates a snapshot of the state that results from applying the log up to `last`.
    public init(last: LogPosition, data: [UInt8]) {
        self.last = last
        self.data = data
    }
}

/// A change that replaces the end of the log with new entries.
public struct LogChange: Hashable, Sendable {
    /// The index of the first entry to replace.
    ///
    /// All later entries are replaced as well.
    public let start: LogIndex

    /// The new entries, the first of which belongs at ``start``.
    public private(set) var entries: [LogEntry]

    /// Creates a change that replaces the log from `start` onward with `entries`.
    public init(start: LogIndex, entries: [LogEntry]) {
        self.start = start
        self.entries = entries
    }
}

extension Log {
    /// Returns the log that a disk holds after it has saved `change` on top of this log.
    package func applying(_ change: DurableChange) -> Log {
        var log = self
        if let base = change.snapshot?.last {
            // The entries that the change replaces may have a lower term than the snapshot's last
            // entry. Terms in a log must never decrease, so those entries are dropped first.
            let end = change.log?.start ?? last.index.next
            log = Log(Array(suffix(after: base.index).prefix { $0.index < end }), after: base)
        }
        if let change = change.log { log.apply(change) }
        return log
    }

    /// Replaces the end of the log with the entries of `change`.
    package mutating func apply(_ change: LogChange) {
        precondition(change.start > base.index, "a log has no gaps")
        precondition(change.start <= last.index.next, "a log has no gaps")
        removeAll(from: change.start)
        for entry in change.entries { append(entry) }
    }
}

// A full disk cannot append to the log. It can still save the term and the vote, because their
// space is already allocated.
extension DurableChange {
    /// The part of this change that can be saved even when the disk is full, which is everything
    /// except the snapshot and the log.
    ///
    /// Once that part is saved, pass it to the node in ``Event/persisted(_:)``.
    package var withoutLog: DurableChange {
        var change = self
        change.snapshot = nil
        change.log = nil
        change.isWithoutLog = true
        return change
    }

    /// The snapshot and the log entries, which remain to be saved after ``withoutLog`` has been
    /// saved.
    package var logOnly: DurableChange {
        var change = DurableChange(state: nil, snapshot: snapshot, log: log)
        change.number = number
        return change
    }
}

// Consecutive changes can be merged, so that the disk writes them together.
extension DurableChange {
    /// Returns a single change that has the effect of this change followed by `next`.
    ///
    /// The entries are appended in place, because the merged change grows with every step while a
    /// disk hangs.
    package consuming func followed(by next: DurableChange) -> DurableChange {
        if let last = next.snapshot?.last { log = log?.droppingEntries(through: last.index) }
        if let later = next.log { log = log.take()?.followed(by: later) ?? later }
        state = next.state ?? state
        snapshot = next.snapshot ?? snapshot
        isDrained = next.isDrained ?? isDrained
        number = next.number ?? number
        promiseDuration = next.promiseDuration ?? promiseDuration
        isPaused = next.isPaused ?? isPaused
        isStoppedByOperator = next.isStoppedByOperator ?? isStoppedByOperator
        return self
    }

    /// Returns a small stand-in for several unsaved `changes`, so that their entries do not have to
    /// be kept in memory.
    ///
    /// The stand-in records only the first log index that the changes rewrite.
    static func placeholderWithoutEntries(
        for changes: ArraySlice<DurableChange>, numbered number: Int?
    ) -> Self {
        let start = changes.compactMap(\.firstRewrittenIndex).min()
        var placeholder = DurableChange(
            state: nil, log: start.map { LogChange(start: $0, entries: []) })
        placeholder.number = number
        return placeholder
    }
}

extension LogChange {
    /// Returns this change without the entries up to `index`, which a snapshot has replaced.
    fileprivate func droppingEntries(through index: LogIndex) -> LogChange {
        guard start <= index else { return self }
        return LogChange(start: index.next, entries: Array(entries.drop { $0.index <= index }))
    }

    fileprivate consuming func followed(by next: LogChange) -> LogChange {
        guard start < next.start else { return next }
        while let last = entries.last, last.index >= next.start { entries.removeLast() }
        entries += next.entries
        return self
    }
}

/// Everything that a step must save before the messages that depend on it may leave, in the order
/// in which the disk saves it.
public struct DurableChange: Hashable, Sendable {
    /// The term and the vote, if they changed.
    public private(set) var state: DurableState?

    /// The newest snapshot, if there is a new one; it replaces all entries up to its last one.
    public private(set) var snapshot: Snapshot?

    /// The change of the log, if any.
    public private(set) var log: LogChange?

    /// Whether the peer is drained, if that changed.
    public private(set) var isDrained: Bool?

    /// Whether the peer is paused, if that changed.
    package private(set) var isPaused: Bool?

    /// The span for which the peer's acknowledgements bind it, if that changed.
    package private(set) var promiseSpan: Duration?

    /// The number of this change among those of the node; `nil` if a step did not make it.
    var number: Int?

    /// Whether the snapshot and the log are still to be saved, because the disk was full.
    private(set) var isWithoutLog = false

    /// A change of these parts.
    public init(
        state: DurableState?, snapshot: Snapshot? = nil, log: LogChange?, isDrained: Bool? = nil
    ) {
        self.state = state
        self.snapshot = snapshot
        self.log = log
        self.isDrained = isDrained
    }

    /// A change of the span for which the peer's acknowledgements bind it.
    package init(promiseSpan: Duration) { self.promiseSpan = promiseSpan }

    package init(isPaused: Bool) { self.isPaused = isPaused }

    /// Whether it changes anything other than the snapshot and the log.
    package var changesStateRecord: Bool {
        state != nil || isDrained != nil || promiseSpan != nil || isPaused != nil
    }

    /// Whether two changes have the same effect, whatever their numbers are.
    public static func == (one: DurableChange, other: DurableChange) -> Bool {
        one.state == other.state && one.snapshot == other.snapshot && one.log == other.log
            && one.isDrained == other.isDrained && one.promiseSpan == other.promiseSpan
            && one.isPaused == other.isPaused
    }

    /// Hashes the effect.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(state)
        hasher.combine(snapshot)
        hasher.combine(log)
        hasher.combine(isDrained)
        hasher.combine(promiseSpan)
    }

    /// The first index that the change rewrites: 1 if a snapshot replaces the whole log.
    var firstIndex: LogIndex? { log.map { snapshot == nil ? $0.start : LogIndex(1) } }
}

/// The state of the state machine after an entry (§7).
public struct Snapshot: Hashable, Sendable {
    /// The last entry that it replaces: "lastIncludedIndex" and "lastIncludedTerm" (Figure 13).
    public let last: LogPosition

    /// The state, opaque to Raft and to the disk.
    public let data: [UInt8]

    /// The state after this entry.
    public init(last: LogPosition, data: [UInt8]) {
        self.last = last
        self.data = data
    }
}

/// A change of the log: new entries replace its end.
public struct LogChange: Hashable, Sendable {
    /// The first index that the change replaces, with all later ones.
    public let start: LogIndex

    /// The new entries; the first of them is at ``start``.
    public private(set) var entries: [LogEntry]

    /// The change that puts these entries at this index.
    public init(start: LogIndex, entries: [LogEntry]) {
        self.start = start
        self.entries = entries
    }
}

extension Log {
    /// The log that is on a disk after the disk has saved a change.
    package func saving(_ change: DurableChange) -> Log {
        var log = self
        if let base = change.snapshot?.last {
            // The entries that the change replaces may have a lower term than the snapshot's last
            // entry. A log with such entries would be invalid, so they are dropped first.
            let end = change.log?.start ?? last.index.next
            log = Log(Array(suffix(after: base.index).prefix { $0.index < end }), after: base)
        }
        if let change = change.log { log.make(change) }
        return log
    }

    /// Replaces the end of the log by other entries.
    package mutating func make(_ change: LogChange) {
        precondition(
            change.start > base.index && change.start <= last.index.next, "a log has no gaps")
        removeAll(from: change.start)
        for entry in change.entries { append(entry) }
    }
}

// A full disk can still save the state, which has its place.
extension DurableChange {
    /// The part that a full disk has saved; hand it in as ``Event/persisted(_:)``.
    package var withoutLog: DurableChange {
        var change = self
        change.snapshot = nil
        change.log = nil
        change.isWithoutLog = true
        return change
    }

    /// The part that is left to save after ``withoutLog``.
    package var logOnly: DurableChange {
        var change = DurableChange(state: nil, snapshot: snapshot, log: log)
        change.number = number
        return change
    }
}

// Merges changes, so that a disk can write them together.
extension DurableChange {
    /// A single change with the effect of this one and then of `next`.
    ///
    /// It appends in place, because a change grows with every step while a disk hangs.
    package consuming func followed(by next: DurableChange) -> DurableChange {
        if let last = next.snapshot?.last { log = log?.cut(after: last.index) }
        if let later = next.log { log = log.take()?.followed(by: later) ?? later }
        state = next.state ?? state
        snapshot = next.snapshot ?? snapshot
        isDrained = next.isDrained ?? isDrained
        number = next.number ?? number
        promiseSpan = next.promiseSpan ?? promiseSpan
        isPaused = next.isPaused ?? isPaused
        return self
    }

    /// A change without entries, which only tells from where these changes rewrite the log.
    static func outline(of changes: ArraySlice<DurableChange>, numbered number: Int?) -> Self {
        let start = changes.compactMap(\.firstIndex).min()
        var outline = DurableChange(
            state: nil, log: start.map { LogChange(start: $0, entries: []) })
        outline.number = number
        return outline
    }
}

extension LogChange {
    /// The part of this change that remains after a snapshot that ends at `index`.
    fileprivate func cut(after index: LogIndex) -> LogChange {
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

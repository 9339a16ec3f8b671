/// "Command for state machine, and term when entry was received by leader" (Figure 2).
public struct LogEntry: Hashable, Sendable {
    /// The term in which a leader received the command.
    public let term: Term

    /// Where in the log it stands.
    public let index: LogIndex

    /// The command for the state machine; opaque to Raft.
    public let command: [UInt8]

    /// An entry of these parts.
    public init(term: Term, index: LogIndex, command: [UInt8]) {
        self.term = term
        self.index = index
        self.command = command
    }

    /// The approximate size in bytes.
    package var bytes: Int { command.count + 24 }

    /// The term and the index of the entry.
    public var position: LogPosition { LogPosition(term: term, index: index) }
}

/// The position of an entry, or the end of a log; the greater of two logs is more up to date.
///
/// "If the logs have last entries with different terms, then the log with the later term is more
/// up-to-date. If the logs end with the same term, then whichever log is longer is more
/// up-to-date" (§5.4.1).
public struct LogPosition: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The term of the last entry.
    public let term: Term

    /// The index of the last entry.
    public let index: LogIndex

    /// The end of an empty log.
    public static let zero = LogPosition(term: .zero, index: .zero)

    /// The position of an entry of this term at this index.
    public init(term: Term, index: LogIndex) {
        self.term = term
        self.index = index
    }

    /// Whether a log that ends here is less up to date (§5.4.1).
    public static func < (one: LogPosition, other: LogPosition) -> Bool {
        (one.term, one.index) < (other.term, other.index)
    }

    /// The index and the term.
    public var description: String { "entry \(index) of term \(term)" }
}

/// A log in memory: entries with consecutive indexes, beginning after its base.
public struct Log: Hashable, Sendable {
    /// The last entry that was removed because a snapshot has it; ``LogPosition/zero`` if none was.
    ///
    /// This is "lastIncludedIndex" and "lastIncludedTerm" (§7). All removed entries are committed.
    public private(set) var base: LogPosition

    /// All entries after the base, in order.
    public private(set) var entries: [LogEntry]

    /// The approximate size of all entries in bytes.
    package private(set) var bytes = 0

    /// A leader keeps this many bytes of entries for slow followers although a snapshot has them.
    static let longestTail = 1 << 24

    /// A log with these entries.
    ///
    /// - Precondition: the indexes continue from the base without a gap, and no term is lower than
    ///   the one before it.
    public init(_ entries: [LogEntry] = [], after base: LogPosition = .zero) {
        self.base = base
        self.entries = []
        for entry in entries { append(entry) }
    }

    /// The position of the last entry, or the base if there is none.
    public var last: LogPosition { entries.last?.position ?? base }

    /// The term of the entry at this index, or of the base; `nil` elsewhere.
    public func term(at index: LogIndex) -> Term? {
        index == base.index ? base.term : self[index]?.term
    }

    /// Whether the log has this entry, or had it before a snapshot replaced it.
    ///
    /// Entries before the base are committed, so every leader has the same ones.
    func contains(_ position: LogPosition) -> Bool {
        position.index < base.index || term(at: position.index) == position.term
    }

    /// Where a leader should continue if its entry at this index is not in this log (§5.3).
    ///
    /// That skips the conflicting term, and at least 256 entries: a round trip for each of many
    /// short terms takes longer than sending their entries. Committed entries are never skipped.
    func firstConflict(before index: LogIndex, committed: LogIndex) -> LogIndex {
        guard let term = self[index]?.term else { return last.index.next }
        var first = index
        while first.previous > committed,
            index.number - first.number < 256 || self.term(at: first.previous) == term
        {
            first = first.previous
        }
        return first
    }

    /// The entry at this index, if there is one.
    public subscript(index: LogIndex) -> LogEntry? {
        guard index > base.index, index <= last.index else { return nil }
        return entries[offset(after: index.previous)]
    }

    package func suffix(after index: LogIndex) -> ArraySlice<LogEntry> {
        index >= last.index ? [] : entries[offset(after: max(index, base.index))...]
    }

    private func offset(after index: LogIndex) -> Int { Int(index.number - base.index.number) }

    /// Adds an entry at the end.
    public mutating func append(_ entry: LogEntry) {
        precondition(entry.index == last.index.next, "indexes run without a gap")
        precondition(entry.term >= last.term, "terms in a log never go down")
        entries.append(entry)
        bytes += entry.bytes
    }

    /// Removes the entries up to this one, because a snapshot has them.
    mutating func removeAll(through index: LogIndex) {
        guard let last = self[index] else { return }
        let count = offset(after: index)
        bytes -= entries[..<count].reduce(0) { $0 + $1.bytes }
        entries.removeFirst(count)
        base = last.position
    }

    /// Deletes the entry at this index "and all that follow it" (Figure 2, AppendEntries 3).
    public mutating func removeAll(from index: LogIndex) {
        precondition(index > base.index, "what a snapshot has is never deleted")
        guard index <= last.index else { return }
        let start = offset(after: index.previous)
        bytes -= entries[start...].reduce(0) { $0 + $1.bytes }
        entries.removeSubrange(start...)
    }
}

/// How much of a log fits into one AppendEntries request, as its encoding allows.
public struct ReplicationLimits: Hashable, Sendable {
    /// The size of all entries of a request together, in bytes.
    public let requestBytes: Int

    /// The size of an entry without its command, in bytes.
    public let entryBytes: Int

    /// Limits for one encoding.
    public init(requestBytes: Int, entryBytes: Int) {
        self.requestBytes = requestBytes
        self.entryBytes = entryBytes
    }

    /// The size of the longest command, in bytes: its entry fills a request.
    public var commandBytes: Int { requestBytes - entryBytes }

    /// The first of these entries, as many as fit into one request.
    ///
    /// That is at least one, because no leader accepts a command that does not fit.
    package func fitting(_ entries: ArraySlice<LogEntry>) -> ArraySlice<LogEntry> {
        var room = requestBytes
        return entries.prefix { entry in
            room -= entryBytes + entry.command.count
            return room >= 0
        }
    }

    /// Whether these entries fill over half a request, which is then longer than a client's query.
    func areLong(_ entries: ArraySlice<LogEntry>) -> Bool {
        entries.reduce(0) { $0 + entryBytes + $1.command.count } * 2 > requestBytes
    }
}

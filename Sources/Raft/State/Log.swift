/// An entry in the replicated log, which "contains command for state machine, and term when entry
/// was received by leader" (Figure 2).
public struct LogEntry: Hashable, Sendable {
    /// The term in which a leader received the command.
    public let term: Term

    /// The index of the entry in the log.
    public let index: LogIndex

    /// The command for the state machine, which Raft does not interpret.
    public let command: [UInt8]

    /// Creates an entry that holds `command` at the given term and index.
    public init(term: Term, index: LogIndex, command: [UInt8]) {
        self.term = term
        self.index = index
        self.command = command
    }

    /// The approximate size of the entry in bytes, including its term and index.
    package var bytes: Int { command.count + 24 }

    /// The term and the index of the entry.
    public var position: LogPosition { LogPosition(term: term, index: index) }
}

/// The term and index of a log entry.
///
/// Comparing the positions of two logs' last entries shows which log is more up to date.
///
/// "If the logs have last entries with different terms, then the log with the later term is more
/// up-to-date. If the logs end with the same term, then whichever log is longer is more up-to-date"
/// (§5.4.1).
///
/// Suppose that peer 1 appended entries 6 to 9 in term 2 while it was cut off. Meanwhile, peers 2
/// and 3 committed a different entry 6 in term 3. Peer 1 has the longer log, but it must not win an
/// election, because it would overwrite the committed entry. Comparing the terms first makes peers
/// 2 and 3 refuse their votes.
public struct LogPosition: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The term of the entry.
    public let term: Term

    /// The index of the entry.
    public let index: LogIndex

    /// The position at which an empty log ends.
    public static let zero = LogPosition(term: .zero, index: .zero)

    /// Creates the position of the entry with the given term and index.
    public init(term: Term, index: LogIndex) {
        self.term = term
        self.index = index
    }

    /// Returns whether a log that ends at the first position is less up to date than a log that
    /// ends at the second (§5.4.1).
    public static func < (one: LogPosition, other: LogPosition) -> Bool {
        (one.term, one.index) < (other.term, other.index)
    }

    /// The position as a phrase, such as `entry 7 of term 3`.
    public var description: String { "entry \(index) of term \(term)" }
}

/// The in-memory copy of a peer's log.
///
/// Its entries have consecutive indexes, starting right after ``base``.
public struct Log: Hashable, Sendable {
    /// The last entry that was discarded because a snapshot covers it, or ``LogPosition/zero`` if
    /// no entry was discarded.
    ///
    /// The paper calls this "lastIncludedIndex" and "lastIncludedTerm" (§7). All discarded entries
    /// are committed.
    public private(set) var base: LogPosition

    /// The entries after ``base``, in order.
    public private(set) var entries: [LogEntry]

    /// The approximate size of all entries in bytes.
    package private(set) var bytes = 0

    /// The log size in bytes above which a leader stops keeping old entries for slow followers.
    ///
    /// Below this size, the leader keeps entries that a follower still needs, even if a snapshot
    /// covers them.
    static let maxRetainedBytes = 1 << 24

    /// Creates a log whose entries follow the position `base`.
    ///
    /// - Precondition: The indexes continue from `base` without a gap, and the terms never
    ///   decrease.
    public init(_ entries: [LogEntry] = [], after base: LogPosition = .zero) {
        self.base = base
        self.entries = []
        for entry in entries { append(entry) }
    }

    /// The position of the last entry, or ``base`` if the log has no entries.
    public var last: LogPosition { entries.last?.position ?? base }

    /// Returns the term of the entry at `index`, which may be the index of ``base``.
    ///
    /// The result is `nil` if the log has no such entry.
    public func term(at index: LogIndex) -> Term? {
        index == base.index ? base.term : self[index]?.term
    }

    /// Returns whether the log has the entry at `position`, or had it before a snapshot replaced
    /// it.
    ///
    /// An entry before the base always counts as present, because it is committed and every leader
    /// therefore has the same entry.
    func contains(_ position: LogPosition) -> Bool {
        position.index < base.index || term(at: position.index) == position.term
    }

    /// Returns the index from which the leader should resend entries, because its entry at `index`
    /// does not match this log (§5.3).
    ///
    /// The result goes back to the start of the conflicting term, and by at least 256 entries. The
    /// minimum helps if there are many short terms, where resending entries is faster than spending
    /// a round trip on each term. The result never goes back into the committed entries.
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

    /// The entry at `index`, or `nil` if that entry was discarded or does not exist yet.
    public subscript(index: LogIndex) -> LogEntry? {
        guard index > base.index, index <= last.index else { return nil }
        return entries[arrayOffset(after: index.previous)]
    }

    package func suffix(after index: LogIndex) -> ArraySlice<LogEntry> {
        index >= last.index ? [] : entries[arrayOffset(after: max(index, base.index))...]
    }

    private func arrayOffset(after index: LogIndex) -> Int { Int(index.number - base.index.number) }

    /// Adds an entry to the end of the log.
    public mutating func append(_ entry: LogEntry) {
        precondition(entry.index == last.index.next, "indexes run without a gap")
        precondition(entry.term >= last.term, "terms in a log never go down")
        entries.append(entry)
        bytes += entry.bytes
    }

    /// Discards the entries up to and including `index`, which a snapshot has replaced.
    mutating func removeAll(through index: LogIndex) {
        guard let last = self[index] else { return }
        let count = arrayOffset(after: index)
        bytes -= entries[..<count].reduce(0) { $0 + $1.bytes }
        entries.removeFirst(count)
        base = last.position
    }

    /// Deletes the entry at `index` "and all that follow it" (Figure 2, AppendEntries rule 3).
    public mutating func removeAll(from index: LogIndex) {
        precondition(index > base.index, "what a snapshot has is never deleted")
        guard index <= last.index else { return }
        let start = arrayOffset(after: index.previous)
        bytes -= entries[start...].reduce(0) { $0 + $1.bytes }
        entries.removeSubrange(start...)
    }
}

/// The limits on how much of the log fits into one AppendEntries request, which depend on the wire
/// format.
public struct ReplicationLimits: Hashable, Sendable {
    /// The maximum total size of the entries in one request, in bytes.
    public let requestBytes: Int

    /// The encoded size of an entry without its command, in bytes.
    public let entryBytes: Int

    /// Creates the limits for a wire format with the given sizes.
    public init(requestBytes: Int, entryBytes: Int) {
        self.requestBytes = requestBytes
        self.entryBytes = entryBytes
    }

    /// The size in bytes of the longest allowed command, whose entry fills a whole request.
    public var commandBytes: Int { requestBytes - entryBytes }

    /// Returns the longest prefix of `entries` that fits into one request.
    ///
    /// The first entry always fits, because a leader rejects commands that are too long for a
    /// request.
    package func entriesThatFit(_ entries: ArraySlice<LogEntry>) -> ArraySlice<LogEntry> {
        var room = requestBytes
        return entries.prefix { entry in
            room -= entryBytes + entry.command.count
            return room >= 0
        }
    }

    /// Returns whether `entries` fill more than half of an AppendEntries request.
    ///
    /// Some networks drop long datagrams. A request of this size is longer than a client's query,
    /// so it may be lost even though short messages get through.
    func entriesFillOverHalfOfRequest(_ entries: ArraySlice<LogEntry>) -> Bool {
        entries.reduce(0) { $0 + entryBytes + $1.command.count } * 2 > requestBytes
    }
}

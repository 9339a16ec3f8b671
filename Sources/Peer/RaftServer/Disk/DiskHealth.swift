internal import Raft
internal import RaftWire

/// What a shell has found out about the data directory.
@usableFromInline
package enum DiskNews: Hashable, Sendable {
    /// The disk is short of room; `nil` if it no longer is.
    case room(DiskRoom?)

    /// Nothing can be saved, for this reason; the write that is under way ends when that changes.
    case unwritable(String, isReadOnly: Bool)

    case writable

    /// These files were lost, and are written anew.
    case rewritten([String])
}

/// Whether the disk is full, hangs or has lost files; each change is worth one line in the log.
struct DiskHealth: Hashable, Sendable {
    /// When the write that is under way began.
    var writingSince: Instant?

    /// Whether the disk has no room for the log.
    private(set) var isFull = false

    /// Whether a write has been under way for longer than any candidate waits for a vote.
    private(set) var isHung = false

    /// Why nothing can be saved; `nil` if something can.
    private var obstacle: DiskFault?

    /// Until when the peer reports that it has written its files anew.
    private var rewrittenUntil: Instant?

    /// How long it reports that: long enough for an alert, and for a person to ask.
    private static let reportSpan = Duration.seconds(600)

    var isWritable: Bool { obstacle == nil }

    var fault: DiskFault? { obstacle ?? rewrittenUntil.map { _ in .rewritten } }

    /// Notes why the disk has no room; `nil` if it has.
    mutating func noteFull(_ reason: String?) -> LogRecord? {
        guard isFull != (reason != nil) else { return nil }
        isFull.toggle()
        return reason.map { .diskFull($0) } ?? .diskHasRoom
    }

    mutating func note(_ news: DiskNews, at now: Instant) -> LogRecord? {
        switch news {
        case .room: return nil
        case .unwritable(let reason, let isReadOnly):
            let old = obstacle
            (obstacle, isHung) = (isReadOnly ? .readOnly : .unwritable, false)
            return obstacle == old ? nil : .diskUnwritable(reason)
        case .writable:
            writingSince = writingSince.map { _ in now }
            return obstacle.take().map { _ in .diskWritable }
        case .rewritten(let files):
            rewrittenUntil = now + Self.reportSpan
            return .filesRewritten(files)
        }
    }

    mutating func advance(to now: Instant) -> LogRecord? {
        if let end = rewrittenUntil, now >= end { rewrittenUntil = nil }
        let isLate = now - (writingSince ?? now) >= Timing.longestTimeout
        guard isWritable, isHung != isLate else { return nil }
        isHung.toggle()
        return isHung ? .diskHung : .diskRecovered
    }
}

extension RaftServer {
    var diskFault: DiskFault? { repair == nil ? disk.fault : .damaged }

    /// Whether this peer can save a term or a vote.
    var canSave: Bool { repair == nil && disk.isWritable }

    /// Whether this peer is a member, has voting rights, and can save a vote.
    var mayVote: Bool { node.mayVote && canSave && isMember && !node.isBarred }

    mutating func take(_ news: DiskNews, _ turn: inout Turn) {
        if case .room(let room) = news { snapshots.room = room }
        turn.note(disk.note(news, at: turn.now))
    }

    /// Whether to drop a message, because it may lead to a term or a vote that cannot be saved.
    ///
    /// All later replies would wait for that save. This way the peer goes on in its term, so the
    /// store of a leader can still be exported.
    func mustIgnore(_ message: Message) -> Bool {
        guard !disk.isWritable else { return false }
        switch message {
        case .requestVote, .requestVoteReply, .timeoutNow: return true
        case .appendEntries, .appendEntriesReply, .probe, .probeReply, .timeoutNowReply:
            return message.term > node.durable.term
        }
    }
}
